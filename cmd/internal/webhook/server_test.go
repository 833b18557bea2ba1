package webhook

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

type fakeCluster struct{ Cluster }

func (fakeCluster) Name() string { return "use1" }

func (fakeCluster) ReadPodMetadata(_ context.Context, _, name string) (*metav1.ObjectMeta, error) {
	if name == "unreadable-0" {
		return nil, errors.New("timeout")
	}
	return map[string]*metav1.ObjectMeta{
		"safe-0": {UID: "1"}, "unsafe-0": {UID: "2"}, "slow-0": {UID: "3"}, "dry-0": {UID: "4"}, "buggy-0": {UID: "5"},
		"terminating-0": {DeletionTimestamp: new(metav1.Now())},
		"allowed-0":     {Annotations: map[string]string{drains.AllowAnnotation: "true"}},
	}[name], nil
}

// attempt admits safe-0 at once, slow-0 after half a minute, and dry-0 only as a dry run.
func attempt(ctx context.Context, e *evictions.Eviction) error {
	if _, isDryRun := e.Target(); e.Replica.Pool == "unsafe" || e.Replica.Pool == "dry" && !isDryRun {
		return errors.New("unsafe")
	}
	if e.Replica.Pool == "buggy" {
		panic("bug")
	}
	if e.Replica.Pool == "slow" {
		time.Sleep(30 * time.Second)
	}
	return e.AdmitUnchecked(ctx)
}

func (fakeCluster) ProbeWebhook(context.Context, kube.Scope, string) bool { return true }

func (fakeCluster) UpdateWebhookReport(context.Context, kube.Scope, func(*regions.EvictionWebhookReport)) error {
	return nil
}

type noBudget struct{}

func (noBudget) Block(context.Context, string) error                              { return nil }
func (noBudget) Release(context.Context) error                                    { return nil }
func (noBudget) Lift(context.Context, regions.ReplicaID, string, ...string) error { return nil }

func newQueue() *evictions.Queue {
	return &evictions.Queue{Attempt: attempt, Block: &evictions.Block{
		Budget: noBudget{}, ReadLocal: func(context.Context) (drains.Local, error) { return drains.Local{}, nil },
		Assess: func(context.Context) (map[regions.ReplicaID]string, error) {
			return map[regions.ReplicaID]string{}, nil
		},
	}, Publish: func(context.Context, regions.WaitingEviction) error { return nil }}
}

// pipeListener accepts connections without a network, so that a synctest bubble can skip time.
type pipeListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l pipeListener) Close() error { close(l.accepted); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, isOpen := <-l.accepted; isOpen {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// The API server keeps an idle connection for 90 seconds, and fails open if the webhook closes it just as a request is sent.
func TestIdleConnectionOutlastsItsClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate, key, err := cert.GenerateSelfSignedCertKey("webhook", nil, nil)
		assert.NilError(t, err)
		passes := func(context.Context) error { return nil }
		s := &Server{
			Cluster: fakeCluster{}, Log: slog.New(slog.DiscardHandler), Queue: newQueue(), Now: time.Now,
			SelfTest: passes, CheckBlock: passes,
			Credentials: fstest.MapFS{"tls.crt": {Data: certificate}, "tls.key": {Data: key}},
		}
		listener, roots := pipeListener{accepted: make(chan net.Conn, 1)}, x509.NewCertPool()
		roots.AppendCertsFromPEM(certificate)
		go func() { _ = s.Serve(t.Context(), listener) }()
		server, client := net.Pipe()
		defer func() { _ = client.Close() }()
		listener.accepted <- server
		conn := tls.Client(client, &tls.Config{ServerName: "webhook", RootCAs: roots, MinVersion: tls.VersionTLS12})
		for range 2 {
			_, err = io.WriteString(conn, "GET /readyz HTTP/1.1\r\nHost: webhook\r\n\r\n")
			assert.NilError(t, err)
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			assert.NilError(t, err)
			assert.NilError(t, response.Body.Close())
			time.Sleep(2 * time.Minute)
		}
	})
}

// evict returns the code of the denial, or 0.
func evict(t *testing.T, s *Server, path, name, options string) int {
	t.Helper()
	body := fmt.Sprintf(`{"request": {"uid": "u", "name": %q, "namespace": "bank", "subResource": "eviction", "dryRun": false,
		"object": {"deleteOptions": {%s}}}}`, name, options)
	answer, began := httptest.NewRecorder(), time.Now()
	s.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(body)))
	var review admissionv1.AdmissionReview
	assert.NilError(t, json.Unmarshal(answer.Body.Bytes(), &review))
	assert.Assert(t, review.Response.UID == "u" && time.Since(began) < 25*time.Second)
	if review.Response.Allowed {
		return 0
	}
	return int(review.Response.Result.Code)
}

func TestAdmissionAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &Server{
			Cluster: fakeCluster{}, Scope: kube.Scope{Deployment: "bank", Namespace: "bank"}, Log: slog.New(slog.DiscardHandler),
			Credentials: fstest.MapFS{kube.WebhookPathKey: {Data: []byte("/secret")}},
			Queue:       newQueue(),
		}
		go s.Queue.Run(t.Context())
		for name, want := range map[string]int{
			"safe-0": 0, "terminating-0": 0, "allowed-0": 0, "other": 0, "unsafe-0": 429, "unreadable-0": 429, "dry-0": 429, "gone-0": 404,
			"buggy-0": 429, drains.ProbeName("bank"): 403,
		} {
			assert.Equal(t, evict(t, s, "/secret", name, ""), want, name)
			time.Sleep(2 * time.Minute)
		}
		assert.Equal(t, evict(t, s, "/secret", "dry-0", `"dryRun": ["All"]`), 0)
		assert.Equal(t, evict(t, s, "/guessed", "safe-0", ""), 429)
		for _, want := range []int{429, 0} { // the checks continue between the retries
			assert.Equal(t, evict(t, s, "/secret", "slow-0", ""), want)
			time.Sleep(5 * time.Second)
		}
	})
}
