package session

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/tokens"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

type webhookPort struct{ w *Clusters }

// IssueWebhookCredentials stores the tokens that it has got, even if a peer has failed.
func (p webhookPort) IssueWebhookCredentials(ctx context.Context, cluster string, peers []string) (err error) {
	c, scope := p.w.clientAndScope(cluster)
	var grants []kube.TokenGrant
	for _, peer := range peers {
		grant, failed := p.w.ByName[peer].IssuePeerToken(ctx, p.w.Scopes[peer], "", cluster, scope.Webhook.Watches[peer])
		if err = errors.Join(err, failed); failed == nil {
			grants = append(grants, grant)
		}
	}
	return errors.Join(err, c.StoreWebhookCredentials(ctx, scope, grants))
}

func (p webhookPort) IssueScheduleTokens(ctx context.Context, cluster string, tasks, peers []string) error {
	var group errgroup.Group
	for _, task := range tasks {
		group.Go(func() error {
			_, err := p.w.issuePeerTokens(ctx, tokens.OfTask(task), cluster, peers)
			return err
		})
	}
	return group.Wait()
}

// Evictor connects the judge of one cluster's evictions with the clusters. It must be the [kube.ExecGuard] of its clients.
type Evictor struct {
	Session *Session
	Local   *kube.Cluster
	Scope   kube.Scope // only the deployment and the namespace
	Peers   *kube.MountedCredentials
	// Profile has the profile.yaml of a profile from a directory. It runs only in clusters that have approved its digest.
	Profile fs.FS

	guard atomic.Pointer[profileGuard]
	// recorded has the clients for the topology that this cluster has recorded. It is nil until that has been read.
	recorded atomic.Pointer[Clusters]
	// watchErrors has, by cluster, why the block cannot watch its members.
	watchErrors sync.Map
}

// AuthorizeExec applies the approvals that the current attempt has read.
func (e *Evictor) AuthorizeExec(ctx context.Context, cluster string) error {
	return e.guard.Load().AuthorizeExec(ctx, cluster)
}

// Judge returns the judge. Local must be set.
func (e *Evictor) Judge() evictions.Judge {
	return evictions.Judge{
		Cluster: e.Local.Name(), Observe: e.observe, NewRunID: e.Session.NewRunID,
		ReadRecord: func(ctx context.Context) (regions.StateConfigMap, error) {
			return e.Local.ReadState(ctx, e.Scope.Namespace, e.Scope.Deployment)
		},
	}
}

func (e *Evictor) observe(ctx context.Context, text string, isLocal bool) (seen evictions.Observation, _ error) {
	w, err := e.openClusters(text)
	if err != nil {
		return seen, err
	}
	if isLocal {
		e.recorded.Store(w)
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return seen, err
	}
	seen.Input, seen.Unreachable = w.PlanInput(observed), UnreachableError(observed)
	if clusters := w.ClustersWithoutProfileApproval(observed); len(clusters) > 0 {
		seen.Unapproved = errors.New("its copy of the profile is not approved in " + strings.Join(clusters, ", "))
	}
	seen.Connect = func(_ string, eviction *evictions.Eviction, live map[string][]map[string]any) (rollout.Ports, func()) {
		w.Desired = live
		return e.attemptPorts(ctx, w, observed, eviction.Replica), w.CloseTunnels
	}
	return seen, nil
}

func (e *Evictor) attemptPorts(ctx context.Context, w *Clusters, observed []planner.Observation, id regions.ReplicaID) rollout.Ports {
	EnableVoterQuery(w) // for the plan that is built again under the lock
	e.guard.Store(w.profileGuard)
	ports := w.enginePorts(dnsservers.Client{}, leaseOptions{
		holderInfo: "the eviction of " + id.String() + " by " + e.Session.leaseHolderInfo(), ttl: drains.LeaseDuration,
		hasFinished: e.Session.newRunFinishedCheck(w.Topology, observed), isDrain: true,
	})
	checks := evidencePort{w: w, observed: observed}
	ports.Planner, ports.ConfigMaps, ports.Evictions = checks, checks, drainEvictionsPort{w, id}
	ports.Emit = func(event rollout.Event) {
		if event.Type == rollout.EventNote {
			w.Log.InfoContext(ctx, event.Message, "replica", id.String())
		}
	}
	return ports
}

func (e *Evictor) openClusters(text string) (*Clusters, error) {
	t, err := parseRecorded(text, e.Profile, "spec.evictionWebhook.image")
	if err != nil {
		return nil, err
	}
	profile, err := kustomize.ProfileOf(t)
	if err != nil {
		return nil, err
	}
	s := *e.Session
	s.connect = func(contexts map[string]string, options kube.Options) (map[string]*kube.Cluster, error) {
		return connectFromPod(e.Local, e.Peers, contexts, options)
	}
	w, err := s.createClusterClients(&Deployment{Topology: t, Profile: profile})
	if err != nil {
		return nil, err
	}
	for name, scope := range w.Scopes {
		scope.Proxies = false
		if name == e.Local.Name() && scope.Certificates == kube.CertificatesPublic && !scope.CertificatesProvided {
			scope.Certificates = kube.CertificatesMounted // for the check certificate-secret
		}
		w.Scopes[name] = scope
	}
	return w, nil
}
