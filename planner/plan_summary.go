package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// summarisePlan completes a plan with its counts and its digest.
func summarisePlan(ps *planState, b *planBuilder) {
	noteUnmetSurvivalGoal(ps, b)
	summariseLoadBalancers(ps, b)
	sum := &b.plan.Summary
	for _, o := range b.plan.Objects {
		switch o.Action {
		case ActionCreate:
			sum.Create++
		case ActionUpdate:
			sum.Update++
		case ActionDelete:
			sum.Delete++
		}
	}
	for _, s := range b.plan.Steps {
		if !s.Traits().PreparesRemoval { // counted as removed
			sum.Disruptive += len(s.restartedReplicas())
		}
	}
	for _, p := range ps.everyPool() {
		if !p.cluster.isUnavailable() && !b.plan.Destroys && !b.plan.Discards && len(b.plan.EvacuatedReplicas()) == 0 {
			sum.Added += max(0, p.want-p.liveReplicas()-p.countAwaitingReplacement())
		}
	}
	sum.Removed = len(ps.replicasToRemove()) + len(ps.membersToForceRemoveIn(b.plan)) +
		len(lists.Filter(b.plan.Steps, Step.removesReadReplica))
	if ps.ChangesTombstones() || len(ps.ListedTombstones()) > 0 {
		sum.Added, sum.Removed = 0, 0 // the topology is not applied
	}
	if len(b.plan.Steps) > 0 {
		b.plan.Preamble = ps.describeLockAcquisition()
	}
	b.plan.Digest = planDigest(ps.Input, b.plan)
}

// describeLockAcquisition returns the plan's preamble: what a run does before its first step.
func (ps *planState) describeLockAcquisition() []string {
	clusters := map[string][]string{} // namespace → clusters
	for _, s := range ps.clusters {
		if s.isUnavailable() {
			continue
		}
		clusters[s.spec.Namespace] = append(clusters[s.spec.Namespace], s.name)
	}
	var out []string
	for _, namespace := range slices.Sorted(maps.Keys(clusters)) {
		out = append(out, fmt.Sprintf("Acquire the deployment lock (Lease %s/%s) in %s", namespace,
			regions.StateConfigMapName(ps.Topology.Metadata.Name), strings.Join(clusters[namespace], ", ")))
	}
	return out
}
