package serve

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// clusterWatcher combines the watches on one Source: its EndpointSlices and, if needed, its load balancer Services.
type clusterWatcher struct {
	source Source
	pods   *endpointSliceWatcher

	mu                sync.Mutex
	balancers         *loadBalancerWatcher // nil if no answer depends on the cluster's load balancers
	balancersReplaced chan struct{}        // closed when balancers changes
}

// configureLoadBalancerWatches starts or stops the Service watches to match the topology. An in-cluster server needs none for its own
// cluster. The caller holds mu, or is New.
func (s *Server) configureLoadBalancerWatches() {
	for _, c := range s.watchers {
		needed := s.topology.MayHaveLoadBalancers() && c.source.Cluster != s.localCluster
		c.mu.Lock()
		if needed != (c.balancers != nil) {
			c.balancers = nil
			if needed {
				c.balancers = s.newLoadBalancerWatcher(c.source)
			}
			close(c.balancersReplaced)
			c.balancersReplaced = make(chan struct{})
		}
		c.mu.Unlock()
	}
}

func (c *clusterWatcher) loadBalancerWatcher() (w *loadBalancerWatcher, replaced <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.balancers, c.balancersReplaced
}

// run watches until ctx is done.
func (c *clusterWatcher) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.pods.runReflectors(ctx, c.pods, &discoveryv1.EndpointSlice{}) })
	for ctx.Err() == nil {
		w, replaced := c.loadBalancerWatcher()
		runUntilClosed(ctx, replaced, func(ctx context.Context) {
			if w != nil {
				running.Go(func() { w.resolveHostnamesLoop(ctx) })
				w.runReflectors(ctx, w, &corev1.Service{})
			}
		})
	}
}

// isSynced requires both watches, because the EndpointSlices alone would give pod IPs in place of load balancer addresses.
func (c *clusterWatcher) isSynced() bool {
	w, _ := c.loadBalancerWatcher()
	return c.pods.isSynced() && (w == nil || isClosed(w.resolved))
}

// waitUntilSynced returns when the cluster has synced or ctx is done. If orFailed is set, it does not wait for a watch that has failed.
func (c *clusterWatcher) waitUntilSynced(ctx context.Context, orFailed bool) {
	wait := func(synced, failed, replaced <-chan struct{}) {
		if !orFailed {
			failed = nil
		}
		select {
		case <-synced:
		case <-failed:
		case <-replaced:
		case <-ctx.Done():
		}
	}
	wait(c.pods.synced, c.pods.failed, nil)
	for {
		w, replaced := c.loadBalancerWatcher()
		if w == nil {
			return
		}
		if wait(w.resolved, w.failed, replaced); !isClosed(replaced) {
			return
		}
	}
}

// lastKnownEndpoints returns the replicas' addresses as the viewer must resolve them, and the timestamp of the older watch. The timestamp
// is zero, and there are no endpoints, unless the data of both watches is known.
func (c *clusterWatcher) lastKnownEndpoints(t *regions.Topology, viewer string) ([]dns.Endpoint, time.Time) {
	pods, at := c.pods.lastKnownItems()
	w, _ := c.loadBalancerWatcher()
	if w == nil {
		return pods, at
	}
	balancers, balancersAt := w.lastKnownLoadBalancers()
	if at = earlierTime(at, balancersAt); at.IsZero() {
		return nil, at
	}
	return applyLoadBalancers(t, pods, balancers, viewer), at
}

// applyLoadBalancers replaces pod IPs according to [loadbalancer.Addresses], and adds the load balancers whose pod does not exist.
func applyLoadBalancers(t *regions.Topology, pods []dns.Endpoint, balancers []regions.LoadBalancerState, viewer string) []dns.Endpoint {
	byReplica, hasPod := map[regions.ReplicaID]*regions.LoadBalancerState{}, map[regions.ReplicaID]bool{}
	for i := range balancers {
		byReplica[balancers[i].Replica] = &balancers[i]
	}
	out := slices.Clone(pods)
	for _, pod := range pods {
		hasPod[pod.Replica] = true
	}
	for _, lb := range balancers {
		if !hasPod[lb.Replica] && loadbalancer.IsTarget(t, lb.Replica, &lb, viewer) {
			out = append(out, dns.Endpoint{Replica: lb.Replica, PodMissing: true})
		}
	}
	for i, e := range out {
		lb := byReplica[e.Replica]
		out[i].IPs = loadbalancer.Addresses(t, e.Replica, e.IPs, lb, viewer)
		out[i].FromHostname = loadbalancer.IsTarget(t, e.Replica, lb, viewer) && len(lb.Hostnames) > 0
	}
	return out
}

func earlierTime(a, b time.Time) time.Time {
	return slices.MinFunc([]time.Time{a, b}, time.Time.Compare)
}
