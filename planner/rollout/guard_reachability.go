package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
	"quorate.dev/quorate/regions/replicas"
)

// A replica can be ready, and healthy over its outgoing connections, while its load balancer has not registered it yet. An accepted TCP
// connection proves nothing either, because a proxy accepts connections without a backend. So a replica counts as reachable only once it
// has reported its identity to another cluster, over a new connection.

// reachabilityProofs remembers which replicas the run has reached.
type reachabilityProofs struct {
	mu     sync.Mutex
	proofs map[regions.ReplicaID]reachabilityProof
	// rerouted has the replicas whose DNS target the run has changed, with the time at which the DNS servers first returned the new one.
	// Until a TTL later, a pod's resolver may return the previous target, and a connection would prove the wrong path.
	rerouted  map[regions.ReplicaID]time.Time
	notedSkip bool
}

type reachabilityProof struct {
	path     string // see describePath
	identity string // empty if the profile's command cannot report it
}

// describePath returns what a proof depends on: the replica's process and the load balancer that leads to it.
func describePath(state regions.ClusterState, pod regions.PodState) string {
	process := replicas.Of(state, pod.ID).Instance()
	if lb := state.LoadBalancerOf(pod.ID); lb != nil && lb.Published {
		return fmt.Sprint(process, " ", lb.UID, lb.IPs)
	}
	return fmt.Sprint(process)
}

func (p *reachabilityProofs) markRerouted(id regions.ReplicaID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rerouted == nil {
		p.rerouted = map[regions.ReplicaID]time.Time{}
	}
	p.rerouted[id] = time.Time{}
	delete(p.proofs, id)
}

// mayBeCached reports whether resolvers may still return a replica's previous target. Call it only while the DNS records are correct.
func (p *reachabilityProofs) mayBeCached(id regions.ReplicaID, now time.Time, ttl time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	since, rerouted := p.rerouted[id]
	if rerouted && since.IsZero() {
		since, p.rerouted[id] = now, now
	}
	return rerouted && now.Sub(since) <= ttl
}

func (p *reachabilityProofs) isProven(id regions.ReplicaID, path string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proofs[id].path == path
}

// addProof rejects a proof if another replica has reported the same identity, and returns that replica.
func (p *reachabilityProofs) addProof(id regions.ReplicaID, proof reachabilityProof) (duplicate regions.ReplicaID, added bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other, known := range p.proofs {
		if other != id && proof.identity != "" && known.identity == proof.identity {
			delete(p.proofs, other) // either one may be wrong
			return other, false
		}
	}
	if p.proofs == nil {
		p.proofs = map[regions.ReplicaID]reachabilityProof{}
	}
	p.proofs[id] = proof
	return regions.ReplicaID{}, true
}

func (p *reachabilityProofs) forgetProofs() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.proofs)
}

func (p *reachabilityProofs) isFirstSkip() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := !p.notedSkip
	p.notedSkip = true
	return first
}

// unreachableReplicas lists the other serving replicas that have not been reached from another cluster, if the step takes down or
// removes a serving replica. Installations, repairs and recoveries never wait for this.
func (g disruptionGuard) unreachableReplicas(ctx context.Context, v clusterSnapshot, targets []regions.ReplicaID) []string {
	if g.classify(v, targets).Skips(disruption.AwaitReachability) || !g.reachabilityChecker().isEnabled(v) {
		return nil
	}
	removes := g.step.Traits().Removes || g.step.Traits().PreparesRemoval
	if removes {
		targets = g.step.Payload.Targets
	}
	var others []regions.ReplicaID
	takesDown := false
	for _, id := range replicasInRolloutOrder(g.run.Topology, v) {
		switch {
		case !v.replica(id).IsUp(): // counts against maxUnavailable
		case slices.Contains(targets, id):
			takesDown = true
		case !removes || !g.run.expectedDown.containsReplica(id):
			others = append(others, id)
		}
	}
	if !takesDown {
		return nil
	}
	return g.reachabilityChecker().describeUnreached(ctx, v, others)
}

// reachabilityChecker connects to replicas from other clusters, by their DNS names.
type reachabilityChecker struct{ stepBase }

func (b stepBase) reachabilityChecker() reachabilityChecker { return reachabilityChecker{b} }

// isEnabled reports whether the deployment has load balancers, or should have.
func (r reachabilityChecker) isEnabled(v clusterSnapshot) bool {
	return r.run.Topology.MayHaveLoadBalancers() && slices.ContainsFunc(v.sortedStates(), func(s regions.ClusterState) bool {
		return len(s.LoadBalancers) > 0 || s.Stored.LoadBalancers != nil
	})
}

// describeUnreached checks the replicas in parallel, and returns what to wait for. v must be a fresh read of all clusters.
func (r reachabilityChecker) describeUnreached(ctx context.Context, v clusterSnapshot, ids []regions.ReplicaID) []string {
	missing, required := make([]string, len(ids)), loadbalancer.AreRequired(r.run.Topology, v.sortedStates())
	group := r.run.Clock.Group()
	group.SetLimit(maxParallelWrites)
	for i, id := range ids {
		group.Go(func() error { missing[i] = r.checkReplica(ctx, v, id, required); return nil })
	}
	_ = group.Wait() // the goroutines return no errors
	return lists.Filter(missing, func(text string) bool { return text != "" })
}

func (r reachabilityChecker) checkReplica(ctx context.Context, v clusterSnapshot, id regions.ReplicaID, required bool) string {
	state := v.states[id.Cluster]
	pod := planner.FindPod(state, id)
	if pod == nil || !pod.IsUp() {
		return planner.ReadinessBlocker(state, id, planner.ConditionReady)
	}
	if problem := describeUnusableLoadBalancer(state.LoadBalancerOf(id), required); problem != "" {
		return fmt.Sprintf("the load balancer of %s, which %s (`quorate apply` repairs it)", id, problem)
	}
	path := describePath(state, *pod)
	if r.run.reachability.isProven(id, path) {
		return ""
	}
	if r.run.isDrain { // the webhook has no access to the DNS servers, but the proof resolves the name in another replica
		return r.proveReachable(ctx, v, id, path)
	}
	if mismatch := r.dnsChecker().describeRecordMismatch(ctx, state, *pod); mismatch != "" {
		return mismatch
	}
	if ttl := time.Duration(dns.TTL(r.run.Topology)) * time.Second; r.run.reachability.mayBeCached(id, r.run.Now(), ttl) {
		return fmt.Sprintf("cached DNS records of %s to expire (TTL %s)", id, ttl)
	}
	return r.proveReachable(ctx, v, id, path)
}

// describeUnusableLoadBalancer returns "" if the replica's load balancer works, or if its pod IP is in use instead.
func describeUnusableLoadBalancer(lb *regions.LoadBalancerState, required bool) string {
	published := lb != nil && lb.Published
	switch {
	case !published && !required:
		return ""
	case !published && loadbalancer.IsServing(lb):
		return "is not published in DNS"
	}
	return loadbalancer.Problem(lb)
}

// proveReachable tries one replica of each other cluster until one reaches the target.
func (r reachabilityChecker) proveReachable(ctx context.Context, v clusterSnapshot, id regions.ReplicaID, path string) string {
	sources := probeSources(v, id.Cluster)
	if len(sources) == 0 || r.run.Profile.Hooks.MemberIdentity == nil { // without the hook, plans only allow a switch back to mode flat
		r.noteSkippedCheck(len(sources) == 0)
		return ""
	}
	want, err := r.queryOwnIdentity(ctx, v, id)
	if err != nil && !errors.Is(err, errEndpointOverridden) {
		return fmt.Sprintf("%s to report its member ID (retrying after an error: %v)", id, err)
	}
	var failure string
	for _, from := range sources {
		probe := dialProbe{from, id, r.databaseClient().declaredHost(id)}
		if failure = connectivityCheckStep(r).expectIdentity(ctx, probe, want); failure != "" {
			continue
		}
		if other, added := r.run.reachability.addProof(id, reachabilityProof{path, want}); !added {
			return fmt.Sprintf("%s and %s to report different identities (check their load balancers and hooks.memberIdentity)", id, other)
		}
		return ""
	}
	return failure
}

func (r reachabilityChecker) noteSkippedCheck(noSource bool) {
	reason := "the profile has no hooks.memberIdentity"
	if noSource {
		reason = "no other cluster has a running replica"
	}
	if r.run.reachability.isFirstSkip() {
		r.emitNote("skipping the reachability check from another cluster, because " + reason)
	}
}

// queryOwnIdentity asks a replica who it is. With a shared DNS server, its own name leads through the load balancer that is being
// checked, so the loopback address is tried first.
func (r reachabilityChecker) queryOwnIdentity(ctx context.Context, v clusterSnapshot, id regions.ReplicaID) (string, error) {
	client := connectivityCheckStep(r)
	if r.run.Topology.InClusterDNSServer() == nil {
		if identity, err := client.queryIdentityAt(ctx, id, "127.0.0.1"); err == nil {
			return identity, nil
		}
	}
	return client.queryIdentityAt(ctx, id, planner.CurrentHostname(r.run.Topology, v.states[id.Cluster], id))
}

// probeSources returns one running replica of each cluster except the given one, preferably a ready one.
func probeSources(v clusterSnapshot, except string) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range v.sortedStates() {
		pods := state.MemberPods()
		at := slices.IndexFunc(pods, regions.PodState.IsUp)
		if at < 0 {
			at = slices.IndexFunc(pods, regions.PodState.Running)
		}
		if at >= 0 && state.Cluster != except {
			out = append(out, pods[at].ID)
		}
	}
	return out
}
