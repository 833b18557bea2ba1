// Package webhook is the HTTPS server of `quorate eviction-webhook`. Package evictions decides when to answer, and the engine what.
package webhook

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

const (
	probeDenial = "this name only shows that the webhook is called"
	// A probe that has failed is repeated sooner.
	probeInterval, probeRetryInterval = time.Minute, 3 * time.Second
	// answerWithin leaves five of the admission timeout's 25 seconds for the network, and for an admission that has begun.
	answerWithin = 20 * time.Second
	readTimeout  = 5 * time.Second
	// idleTimeout is longer than the API server's 90 seconds, so that the client closes an idle connection. A request on a connection that
	// the server is closing fails, and the API server does not repeat it.
	idleTimeout     = 10 * time.Minute
	maxRequestBytes = 1 << 20
)

// Cluster is the part of [kube.Cluster] that the server uses.
type Cluster interface {
	Name() string
	ReadPodMetadata(ctx context.Context, namespace, name string) (*metav1.ObjectMeta, error)
	UpdateWebhookReport(ctx context.Context, scope kube.Scope, edit func(*regions.EvictionWebhookReport)) error
	ProbeWebhook(ctx context.Context, scope kube.Scope, denial string) bool
}

// Server answers the API server's admission requests for the evictions of replicas.
type Server struct {
	Cluster Cluster
	Scope   kube.Scope
	// Credentials is the mounted Secret, which can change at any time.
	Credentials fs.FS
	Queue       *evictions.Queue
	// SelfTest returns what would keep the webhook from judging an eviction.
	SelfTest func(context.Context) error
	// CheckBlock returns what would keep a denial from surviving a lost connection.
	CheckBlock func(context.Context) error
	Now        func() time.Time
	Log        *slog.Logger
}

// Serve returns once ctx is cancelled, and the queue has released the deployment lock.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler: s, ReadTimeout: readTimeout, IdleTimeout: idleTimeout, ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelWarn),
		TLSConfig: &tls.Config{
			MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.certificate() },
		},
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() { cancel(server.ServeTLS(listener, "", "")) }()
	go s.probeUntilDone(ctx)
	go s.Queue.Block.Run(ctx)
	s.Queue.Publish = s.publish
	s.Queue.Run(ctx)
	err := context.Cause(ctx)
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), 2*readTimeout) // an unanswered request would be admitted
	defer stop()
	return errors.Join(err, server.Shutdown(ctx))
}

func (s *Server) certificate() (*tls.Certificate, error) {
	certificate, _ := fs.ReadFile(s.Credentials, corev1.TLSCertKey)
	key, _ := fs.ReadFile(s.Credentials, corev1.TLSPrivateKeyKey)
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil || s.Now().After(pair.Leaf.NotAfter) {
		return nil, errors.New("the certificate is missing or has expired; run `quorate apply`")
	}
	return &pair, nil
}

// ServeHTTP answers every admission request with a decision, because the API server treats an error by the failure policy.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/readyz" { // the handshake has shown that there is a certificate
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
	defer cancel()
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "the request is not an AdmissionReview", http.StatusBadRequest)
		return
	}
	denial := tooManyRequests("the webhook has not loaded its credentials yet")
	if path, _ := fs.ReadFile(s.Credentials, kube.WebhookPathKey); subtle.ConstantTimeCompare(path, []byte(r.URL.Path)) == 1 {
		denial = s.review(ctx, review.Request)
	}
	review.Request, review.Response = nil, &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: denial == nil, Result: denial}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(review); err != nil {
		s.Log.WarnContext(r.Context(), "failed to answer the API server", "error", err)
	}
}

func tooManyRequests(reason string) *metav1.Status {
	return &metav1.Status{Code: http.StatusTooManyRequests, Reason: metav1.StatusReasonTooManyRequests, Message: reason}
}

// review returns nil to admit the eviction.
func (s *Server) review(ctx context.Context, r *admissionv1.AdmissionRequest) *metav1.Status {
	if r.Name == drains.ProbeName(s.Scope.Deployment) {
		return &metav1.Status{Code: http.StatusForbidden, Message: probeDenial}
	}
	id, isReplica := s.replicaOf(r)
	if !isReplica {
		return nil
	}
	readCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout) // a request counts even if its connection is lost
	defer cancel()
	switch pod, err := s.Cluster.ReadPodMetadata(readCtx, r.Namespace, r.Name); {
	case err != nil:
		return tooManyRequests("cannot read the pod: " + texts.SafeLine(err.Error()))
	case pod == nil: // if it were admitted, the eviction could hit the next pod of this name
		return &metav1.Status{Code: http.StatusNotFound, Reason: metav1.StatusReasonNotFound, Message: "the pod does not exist"}
	case pod.DeletionTimestamp != nil:
		return nil
	case pod.Annotations[drains.AllowAnnotation] == "true":
		s.Log.WarnContext(ctx, "admitted an eviction without checks, because of the pod's annotation", "pod", r.Name)
		if !isDryRun(r) {
			s.liftBlock(readCtx, id, string(pod.UID))
		}
		return nil
	default:
		return s.decide(ctx, id, string(pod.UID), isDryRun(r))
	}
}

// liftBlock only logs a failure, because the annotation must work regardless. The client then retries until the holds expire.
func (s *Server) liftBlock(ctx context.Context, id regions.ReplicaID, uid string) {
	if err := s.Queue.Block.Lift(ctx, id, uid, drains.HolderWebhook); err != nil {
		s.Log.WarnContext(ctx, "failed to lift the block on evictions", "pod", id.Pod(), "error", err)
	}
}

func (s *Server) decide(ctx context.Context, id regions.ReplicaID, uid string, isDryRun bool) *metav1.Status {
	reason := s.Queue.Review(ctx, id, uid, isDryRun)
	s.Log.InfoContext(ctx, "answered an eviction", "pod", id.Pod(), "admitted", reason == "", "dry_run", isDryRun, "reason", reason)
	if reason == "" {
		return nil
	}
	return tooManyRequests(fmt.Sprintf("%s cannot be evicted yet: %s", id, reason))
}

func (s *Server) replicaOf(r *admissionv1.AdmissionRequest) (regions.ReplicaID, bool) {
	at := strings.LastIndexByte(r.Name, '-')
	ordinal, err := strconv.Atoi(r.Name[at+1:])
	id := regions.ReplicaID{Cluster: s.Cluster.Name(), Pool: r.Name[:max(at, 0)], Ordinal: ordinal}
	return id, err == nil && id.Pod() == r.Name && r.Namespace == s.Scope.Namespace && r.SubResource == "eviction"
}

// isDryRun also reads the Eviction, because `kubectl drain --dry-run=server` sets the flag only there.
func isDryRun(r *admissionv1.AdmissionRequest) bool {
	var eviction policyv1.Eviction
	return r.DryRun != nil && *r.DryRun ||
		json.Unmarshal(r.Object.Raw, &eviction) == nil && eviction.DeleteOptions != nil && len(eviction.DeleteOptions.DryRun) > 0
}

// publish keeps the time of the first request, which the other pod may have received.
func (s *Server) publish(ctx context.Context, e regions.WaitingEviction) error {
	return s.Cluster.UpdateWebhookReport(ctx, s.Scope, func(r *regions.EvictionWebhookReport) {
		r.Waiting = slices.DeleteFunc(r.Waiting, func(other regions.WaitingEviction) bool {
			isOld := s.Now().Sub(other.Requested) > drains.RetryWindow
			if !isOld && other.UID == e.UID && other.Since.Before(e.Since) {
				e.Since = other.Since
			}
			return isOld || other.Pod == e.Pod
		})
		r.Waiting = append(r.Waiting, e)
	})
}

// probeUntilDone publishes whether the API server calls the webhook. With the failure policy Ignore, nothing else would show a firewall.
func (s *Server) probeUntilDone(ctx context.Context) {
	for pause, failures := time.Duration(0), 0; s.Queue.Clock.Wait(ctx, nil, pause); {
		reached, problem := s.Cluster.ProbeWebhook(ctx, s.Scope, probeDenial), ""
		if err := s.SelfTest(ctx); err != nil {
			problem = texts.SafeLine(err.Error())
		}
		blockProblem := ""
		if err := cmp.Or(s.CheckBlock(ctx), s.Queue.Block.Problem()); err != nil {
			blockProblem = "it cannot block evictions after a lost connection: " + texts.SafeLine(err.Error())
		}
		err := s.Cluster.UpdateWebhookReport(ctx, s.Scope, func(r *regions.EvictionWebhookReport) {
			r.Probed, r.Reached, r.Problem, r.BlockProblem = s.Now().UTC().Truncate(time.Second), reached, problem, blockProblem
			if pair, err := s.certificate(); err == nil {
				r.CertificateExpires = pair.Leaf.NotAfter
			}
		})
		if pause = probeInterval; err != nil || !reached || problem+blockProblem != "" {
			s.Log.InfoContext(ctx, "the self-test has failed", "called_by_api_server", reached, "problem", cmp.Or(problem, blockProblem),
				"report_error", err)
			failures++
			pause = min(time.Duration(failures)*probeRetryInterval, probeInterval)
		} else {
			failures = 0
		}
	}
}
