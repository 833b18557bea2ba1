package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// scaleUp adds replicas to an initialised database. Each is ready, has DNS records and is a member before the next starts, unless they can
// join together.
func scaleUp(ps *planState, b *planBuilder) {
	if ps.Topology.HasDynamicMembership() {
		joinNewMembers(ps, b)
		return
	}
	scalesDownAfter := len(ps.replicasToRemove()) > 0 && ps.chooseScaleDownPhase() == scaleDownLast
	for queue, layout := replicasToAdd(ps, b), b.members.Layout; len(queue) > 0; {
		r, wave := queue[0], ps.nextWave(layout, queue)
		var step string
		if len(wave) > 1 {
			step = startWave(b, wave)
		} else {
			step = startReplica(b, r, "Add", fmt.Sprintf("replicas %d → %d", r.ordinal, r.ordinal+1), false)
		}
		if scalesDownAfter || ps.expandingRegions {
			b.applyMembershipChange(ps, replicaIDs(wave), nil)
		}
		addHealthCheck(ps, b, step)
		addSoak(b, step, ps.Topology.Spec.Rollout.SoakDuration())
		queue = lists.Difference(queue, wave)
		for _, added := range lists.Filter(wave, func(r replica) bool { return ps.Topology.IsVotingPool(r.pool.name) }) {
			layout.Members = append(slices.Clip(layout.Members), regions.Member{ID: added.id(), Region: added.pool.cluster.region})
		}
	}
}

// nextWave returns the first replica of the queue, and those that join with it because none of them changes a quorum. They are in one
// region, whose members they at most double.
//
// A replica that does not start cannot be told from a member that has failed. Future voters therefore join together only if the database
// tolerates the loss of their region, so that a failed wave can be removed again.
func (ps *planState) nextWave(layout regions.Layout, queue []replica) []replica {
	voters := max(layout.Voters, layout.SystemVoters)
	for _, rule := range layout.Replication {
		voters = max(voters, rule.Voters)
	}
	placesVotersLater := layout.Model == regions.ModelRanges && ps.Profile.Hooks.Groups != nil && len(layout.Members) >= voters &&
		!ps.expandingRegions && layout.FaultTolerance(nil).Survives[regions.FailureRegion]
	region := queue[0].pool.cluster.region
	members := len(lists.Filter(layout.Members, func(m regions.Member) bool { return m.Region == region }))
	inRegion := lists.Filter(queue, func(r replica) bool { return r.pool.cluster.region == region })
	wave := lists.TakeWhile(inRegion[:min(len(inRegion), members)], func(r replica) bool {
		return (placesVotersLater || !ps.Topology.IsVotingPool(r.pool.name)) && r.pool.live != nil && r.pool.live.Parallel
	})
	return inRegion[:max(1, len(wave))]
}

// startWave scales each StatefulSet without waiting, and returns the ID of the step that then waits for all new replicas.
func startWave(b *planBuilder, wave []replica) string {
	var pools []*pool
	for _, r := range wave {
		if !slices.Contains(pools, r.pool) {
			pools = append(pools, r.pool)
		}
	}
	var step string
	for i, p := range pools {
		ids := replicaIDs(lists.Filter(wave, func(r replica) bool { return r.pool == p }))
		last := ids[len(ids)-1]
		step = last.Cluster + "/scale/" + last.Pod()
		b.chainStep(Step{
			ID: step, Kind: KindScale, Cluster: last.Cluster, Region: p.cluster.region, Summary: "Add " + JoinOrdinals(ids),
			Why:     fmt.Sprintf("replicas %d → %d", ids[0].Ordinal, last.Ordinal+1),
			Payload: Payload{Pool: p.name, Replicas: new(last.Ordinal + 1), Targets: ids, Wave: i + 1},
		})
	}
	b.chainStep(Step{
		ID: step + "/ready", Kind: KindWait, Summary: fmt.Sprintf("Wait for the %d new replicas to be ready", len(wave)),
		Payload: Payload{Targets: replicaIDs(wave), Condition: ConditionReady},
	})
	return step + "/ready"
}

// replicasToAdd returns the new replicas. The region with the fewest members gets the next one, so that the regions grow in turn.
func replicasToAdd(ps *planState, b *planBuilder) (out []replica) {
	var queues [][]replica
	members := map[string]int{}
	for _, s := range ps.clusters {
		if queue := ps.replicasBetween(s, ps.replicasToStartFirst, func(p *pool) int { return p.want }); !s.isUnavailable() &&
			len(queue) > 0 {
			queues, members[s.region] = append(queues, queue), b.countMembersInRegion(s.region)
		}
	}
	for len(queues) > 0 {
		at := 0
		for i, queue := range queues {
			own, best := queue[0].pool.cluster.region, queues[at][0].pool.cluster.region
			if members[own] < members[best] || own == best && len(queue) > len(queues[at]) { // a region's clusters take turns too
				at = i
			}
		}
		out = append(out, queues[at][0])
		members[queues[at][0].pool.cluster.region]++
		if queues[at] = queues[at][1:]; len(queues[at]) == 0 {
			queues = slices.Delete(queues, at, at+1)
		}
	}
	return out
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
