package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	gosync "sync"
	"time"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
)

// VerifiedClusters gives a long-running process outside the clusters access to those whose identity is verified. A cluster that was
// unreachable at startup is added once it responds and matches its recorded UID. Without this check, a wrong context would go unnoticed
// where clusters share a CA.
type VerifiedClusters struct {
	w       *Clusters
	pending map[string]*pendingCluster // the clusters that were unreachable at startup

	mu       gosync.Mutex // guards verified and the values of pending
	verified []planner.Observation
}

// pendingCluster is a cluster that was unreachable at startup.
type pendingCluster struct {
	err            error         // err it is not watched; nil once it is verified
	unreachable    bool          // at the last attempt
	reachableSince time.Time     // zero while it is unreachable
	verified       chan struct{} // closed once it is verified
}

// startupObserveTimeout is how long a long-running process waits for a cluster before starting without it. The process serves and
// publishes no DNS records until then, and a partitioned cluster may drop all packets.
const startupObserveTimeout = 5 * time.Second

// ObserveAndVerify observes the clusters for a long-running process, and fails if a context points to the wrong cluster. Unreachable
// clusters can be verified later.
func (w *Clusters) ObserveAndVerify(ctx context.Context) ([]planner.Observation, *VerifiedClusters, error) {
	w.Timeout = startupObserveTimeout
	IncludeRemovedClusters(w) // members keep their DNS records until they are removed
	KeepTombstonedClusters(w) // one cluster's tombstones must not delete the DNS records of the others
	observed, err := w.Observe(ctx, false)
	w.removedClusters.rediscover = false
	if err != nil {
		return nil, nil, err
	}
	for _, c := range planner.SeparateTombstonedClusters(w.PlanInput(observed)).ListedTombstones() {
		fmt.Fprintf(w.Narration, "warning: cluster %s is tombstoned, but the topology lists it, so its replicas get DNS records. Remove "+
			"it from the topology, and restart this command\n", c.ListedAs)
	}
	observed = w.markEmptyClustersUnreachable(observed) // a rebuilt cluster must not stop a DNS server
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return nil, nil, err
	}
	w.Timeout = 0 // later observations block nothing
	return observed, w.newVerifiedClusters(observed), nil
}

// newVerifiedClusters expects observations that have passed the identity check.
func (w *Clusters) newVerifiedClusters(observed []planner.Observation) *VerifiedClusters {
	r := &VerifiedClusters{w: w, pending: map[string]*pendingCluster{}}
	for _, o := range observed {
		if o.Unreachable == "" {
			r.verified = append(r.verified, o)
			continue
		}
		r.pending[o.Cluster] = &pendingCluster{err: errors.New(o.Unreachable), unreachable: true, verified: make(chan struct{})}
	}
	return r
}

// ConnectorFor returns a connector that succeeds once the cluster is verified.
func (r *VerifiedClusters) ConnectorFor(name string) dnsservers.ClusterConnector {
	return func() (dnsservers.ClusterClient, <-chan struct{}, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if a := r.pending[name]; a != nil && a.err != nil {
			return nil, a.verified, a.err
		}
		return r.w.ByName[name], nil, nil
	}
}

// RestrictDNSSources makes a DNS server watch only verified clusters.
func (r *VerifiedClusters) RestrictDNSSources(c *serve.Config) {
	for i, s := range c.Sources {
		c.Sources[i].Client, c.Sources[i].Connector = nil, r.ConnectorFor(s.Cluster)
	}
}

// VerifyPendingClusters polls each cluster that was unreachable until it is verified.
func (r *VerifiedClusters) VerifyPendingClusters(ctx context.Context) {
	var group gosync.WaitGroup
	for name := range r.pending {
		group.Go(func() { r.pollUntilVerified(ctx, name) })
	}
	group.Wait()
}

func (r *VerifiedClusters) pollUntilVerified(ctx context.Context, name string) {
	lastLogged := ""
	for timers.Sleep(ctx, verifyRetryInterval) {
		o := r.w.ObserveCluster(ctx, name, false)
		err := r.verifyIdentity(o)
		if err == nil {
			return
		}
		if o.Unreachable != "" {
			continue
		}
		if err.Error() != lastLogged {
			lastLogged = err.Error()
			r.w.Log.Warn("cluster is reachable again, but quorate cannot resume watching it yet and will retry", "cluster", name,
				"error", err)
		}
		r.refreshStateConfigMaps(ctx)
	}
}

// unreachableClusterTimeout limits requests to a cluster that may be unreachable.
const unreachableClusterTimeout = 3 * time.Second

const verifyRetryInterval = 2 * time.Second

// stateConfigMapGracePeriod is how long a cluster that returns without a state ConfigMap waits for another cluster to provide one.
const stateConfigMapGracePeriod = startupObserveTimeout + verifyRetryInterval

// verifyIdentity marks a cluster as verified, or returns why it is not. A cluster that contradicts the verified ones is rejected. If no
// state ConfigMap has been read, it allows a grace period for an unreachable cluster that may have one. No cluster has one if quorate did
// not apply the overlays.
func (r *VerifiedClusters) verifyIdentity(o planner.Observation) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.pending[o.Cluster]
	a.unreachable = o.Unreachable != ""
	if a.unreachable {
		a.err, a.reachableSince = errors.New(o.Unreachable), time.Time{}
		return a.err
	}
	if a.reachableSince.IsZero() {
		a.reachableSince = r.w.Now()
	}
	known := append(slices.Clone(r.verified), o)
	if a.err = r.w.VerifyClusterIdentities(known); a.err != nil {
		return a.err
	}
	if evacuated := known[len(known)-1].Unreachable; evacuated != "" {
		a.err = errors.New(evacuated)
		return a.err
	}
	if err := dnsservers.CheckSeedsKnown(known, r.unreachableError()); err != nil &&
		r.w.Now().Sub(a.reachableSince) < stateConfigMapGracePeriod {
		a.err = fmt.Errorf("waiting up to %s to verify this cluster's UID against another cluster's state ConfigMap. If none can be "+
			"read in that time, the cluster is accepted unverified. Cause: %w", stateConfigMapGracePeriod, err)
		return a.err
	}
	r.verified = known
	close(a.verified)
	return nil
}

// unreachableError names the clusters that are still unreachable. The caller must hold mu.
func (r *VerifiedClusters) unreachableError() error {
	var unreachable []planner.Observation
	for name, a := range r.pending {
		if a.unreachable {
			unreachable = append(unreachable, planner.Observation{Cluster: name, Unreachable: a.err.Error()})
		}
	}
	slices.SortFunc(unreachable, func(a, b planner.Observation) int { return strings.Compare(a.Cluster, b.Cluster) })
	return UnreachableError(unreachable)
}

// refreshStateConfigMaps re-reads the state of the verified clusters, a majority of which must record that the user confirmed a rebuilt
// cluster.
func (r *VerifiedClusters) refreshStateConfigMaps(ctx context.Context) {
	r.mu.Lock()
	known := slices.Clone(r.verified)
	r.mu.Unlock()
	var group gosync.WaitGroup
	for _, o := range known {
		if cluster := r.w.ByName[o.Cluster]; o.State.Stored.Exists && cluster != nil {
			group.Go(func() { r.refreshStateConfigMap(ctx, o.Cluster, cluster) })
		}
	}
	group.Wait()
}

func (r *VerifiedClusters) refreshStateConfigMap(ctx context.Context, name string, cluster dnsservers.ClusterClient) {
	ctx, cancel := context.WithTimeout(ctx, unreachableClusterTimeout)
	defer cancel()
	record, err := cluster.ReadState(ctx, r.w.Scopes[name].Namespace, r.w.Topology.Metadata.Name)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if at := slices.IndexFunc(r.verified, func(k planner.Observation) bool { return k.Cluster == name }); at >= 0 {
		r.verified = slices.Clone(r.verified)
		r.verified[at].State.Stored = record
	}
}
