package planner

import (
	"fmt"
	"iter"
	"slices"

	"quorate.dev/quorate/regions"
)

// scaleUp adds replicas to an initialised database, one at a time across all clusters. Each is ready, has DNS records and is a member
// before the next starts.
func scaleUp(ps *planState, b *planBuilder) {
	if ps.Topology.HasDynamicMembership() {
		joinNewMembers(ps, b)
		return
	}
	scalesDownAfter := len(ps.replicasToRemove()) > 0 && ps.chooseScaleDownPhase() == scaleDownLast
	for r := range replicasToAdd(ps, b, ps.expandingRegions) {
		step := startReplica(b, r, "Add", fmt.Sprintf("replicas %d → %d", r.ordinal, r.ordinal+1), false)
		if scalesDownAfter || ps.expandingRegions {
			b.applyMembershipChange(ps, []regions.ReplicaID{r.id()}, nil)
		}
		addHealthCheck(ps, b, step)
		addSoak(b, step, ps.Topology.Spec.Rollout.SoakDuration())
	}
}

// replicasToAdd yields the new replicas cluster by cluster. If evenly is set, the region with the fewest members gets the next one, so
// that no region holds a majority of votes for longer than necessary.
func replicasToAdd(ps *planState, b *planBuilder, evenly bool) iter.Seq[replica] {
	var queues [][]replica
	for _, s := range ps.clusters {
		if queue := ps.replicasBetween(s, ps.replicasToStartFirst, func(p *pool) int { return p.want }); !s.isUnavailable() &&
			len(queue) > 0 {
			queues = append(queues, queue)
		}
	}
	return func(yield func(replica) bool) {
		for len(queues) > 0 {
			at := 0
			for i, queue := range queues {
				if evenly &&
					b.countMembersInRegion(queue[0].pool.cluster.region) < b.countMembersInRegion(queues[at][0].pool.cluster.region) {
					at = i
				}
			}
			r := queues[at][0]
			if queues[at] = queues[at][1:]; len(queues[at]) == 0 {
				queues = slices.Delete(queues, at, at+1)
			}
			if !yield(r) {
				return
			}
		}
	}
}

// replicasBetween returns a cluster's replicas between two counts per pool, in start order.
func (ps *planState) replicasBetween(s *targetCluster, from, to func(*pool) int) []replica {
	var out []replica
	for _, p := range ps.poolsIn(s) {
		for ordinal := from(p); ordinal < to(p); ordinal++ {
			out = append(out, replica{p, ordinal})
		}
	}
	slices.SortStableFunc(out, func(a, b replica) int { return ps.Topology.CompareScaleUpOrder(s.spec, a.id(), b.id()) })
	return out
}

// startReplica starts the pool's next replica and returns the step's ID. The partition determines its template, which is the previous one
// during an update. member is true if the database already expects the replica.
func startReplica(b *planBuilder, r replica, what, why string, member bool) string {
	id, replicas := r.id(), r.ordinal+1
	step := id.Cluster + "/scale/" + id.Pod()
	b.chainStep(Step{
		ID: step, Kind: KindScale, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: what + " " + id.String(), Why: why,
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Condition: ConditionReady, Targets: []regions.ReplicaID{id}, Missing: member},
	})
	return step
}

// relaxScaleUpHealthChecks lets the health checks between added replicas ignore under-replicated data, which may need the next replica.
// After an update, and after the last added replica, all data must be fully replicated.
func relaxScaleUpHealthChecks(_ *planState, b *planBuilder) {
	adds := func(s Step) bool { return s.Traits().Replicas == EffectAdds && !s.Payload.Missing }
	steps := b.plan.Steps
	for i := range steps {
		if !steps[i].Traits().IsHealthCheck {
			continue
		}
		before, after := lastReplicaChangeStep(steps[:i]), slices.IndexFunc(steps[i:], Step.ChangesReplicas)
		steps[i].Payload.PrecedesScaleUp = after >= 0 && adds(steps[i+after]) && (before == nil || !before.Disruptive())
	}
}

func lastReplicaChangeStep(steps []Step) *Step {
	for i := len(steps) - 1; i >= 0; i-- {
		if steps[i].ChangesReplicas() {
			return &steps[i]
		}
	}
	return nil
}
