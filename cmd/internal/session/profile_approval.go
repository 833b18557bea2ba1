package session

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// profileGuard keeps the commands of a directory profile from running in a cluster whose own state ConfigMap does not record the
// profile's digest (docs/decisions/security.md). It is the [kube.ExecGuard] of all clients of a deployment, so no caller has to check.
type profileGuard struct {
	topology  *regions.Topology
	readState func(ctx context.Context, cluster string) (regions.StateConfigMap, error)

	mu       sync.Mutex
	recorded map[string]bool // by cluster, as last read
	allowed  []string        // the clusters that the running plan approves
	denied   map[string]bool // the clusters in which a command did not run
}

func (w *Clusters) newProfileGuard() *profileGuard {
	return &profileGuard{
		topology: w.Topology, recorded: map[string]bool{}, denied: map[string]bool{},
		readState: func(ctx context.Context, cluster string) (regions.StateConfigMap, error) {
			c, scope := w.clientAndScope(cluster)
			if c == nil {
				return regions.StateConfigMap{}, nil // not a cluster of the deployment
			}
			return c.ReadState(ctx, scope.Namespace, w.Topology.Metadata.Name)
		},
	}
}

// isActive is false for a built-in profile.
func (g *profileGuard) isActive() bool { return g != nil && g.topology.ProfileSource != nil }

// AuthorizeExec returns an error unless commands may run in the cluster. It reads the state ConfigMap if no observation has.
func (g *profileGuard) AuthorizeExec(ctx context.Context, cluster string) error {
	if !g.isActive() {
		return nil
	}
	g.mu.Lock()
	_, isKnown := g.recorded[cluster]
	isAllowed := slices.Contains(g.allowed, cluster)
	g.mu.Unlock()
	if isAllowed {
		return nil
	}
	if !isKnown {
		state, err := g.readState(ctx, cluster)
		if err != nil {
			return fmt.Errorf("cannot check that profile %s is approved: %w", texts.SafeValue(g.topology.Spec.Profile), err)
		}
		g.observe(cluster, state)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.recorded[cluster] {
		return nil
	}
	g.denied[cluster] = true
	refused := failure.UnsafePlan(fmt.Errorf("cluster %s: did not run a command of profile %s", cluster,
		texts.SafeValue(g.topology.Spec.Profile)))
	return failure.WithHint(fmt.Errorf("%w: %w", refused, regions.ErrProfileNotApproved),
		"review and approve the profile with `quorate profile approve`, or restore its approved version")
}

// observe notes what a cluster's state ConfigMap records now.
func (g *profileGuard) observe(cluster string, state regions.StateConfigMap) {
	if !g.isActive() {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.recorded[cluster] = state.Profile.Approves(g.topology.ProfileSource); g.recorded[cluster] {
		delete(g.denied, cluster)
	}
}

// allowForRun allows commands in the clusters in which an approved plan records the profile. A new cluster needs that before it has a
// state ConfigMap.
func (g *profileGuard) allowForRun(plan *planner.Plan) {
	if !g.isActive() || len(plan.Refusals) > 0 || plan.ReadOnly {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.allowed = plan.ClustersApprovingProfile()
	for _, cluster := range g.allowed {
		delete(g.denied, cluster)
	}
}

// deniedClusters returns the clusters in which a command did not run, sorted.
func (g *profileGuard) deniedClusters() []string {
	if !g.isActive() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Keys(g.denied))
}

// ClustersWithoutProfileApproval returns the reachable clusters that have replicas, and in which the profile's commands may not run.
func (w *Clusters) ClustersWithoutProfileApproval(observed []planner.Observation) []string {
	var out []string
	for _, state := range planner.ReachableStates(observed) {
		if len(state.Pods) > 0 && !state.Stored.Profile.Approves(w.Topology.ProfileSource) {
			out = append(out, state.Cluster)
		}
	}
	return out
}
