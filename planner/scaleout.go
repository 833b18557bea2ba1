package planner

import (
	"fmt"
	"iter"
	"slices"

	"quorate.dev/quorate/regions"
)

// scaleOut adds replicas to an initialised database, one at a time across all clusters. Each is ready, has DNS records and is a member
// before the next starts.
func scaleOut(pic *picture, d *draft) {
	if pic.Topology.RunsListMembers() {
		joinAll(pic, d)
		return
	}
	leaveAfter := len(pic.departing()) > 0 && pic.turnToLeave() == leaveLast
	for r := range toAdd(pic, d, pic.spreading) {
		step := start(d, r, "Add", fmt.Sprintf("replicas %d → %d", r.ordinal, r.ordinal+1), false)
		if leaveAfter || pic.spreading {
			d.regroup(pic, []regions.ReplicaID{r.id()}, nil)
		}
		checkHealth(pic, d, step)
		soak(d, step, pic.Topology.Spec.Rollout.SoakDuration())
	}
}

// toAdd yields the new replicas cluster by cluster. If evenly is set, the region with the fewest members gets the next one, so that no
// region holds a majority of votes for longer than necessary.
func toAdd(pic *picture, d *draft, evenly bool) iter.Seq[replica] {
	var queues [][]replica
	for _, s := range pic.sites {
		if queue := pic.replicasBetween(s, pic.begun, func(p *pool) int { return p.want }); !s.away() && len(queue) > 0 {
			queues = append(queues, queue)
		}
	}
	return func(yield func(replica) bool) {
		for len(queues) > 0 {
			at := 0
			for i, queue := range queues {
				if evenly && d.inRegion(queue[0].pool.site.region) < d.inRegion(queues[at][0].pool.site.region) {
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
func (pic *picture) replicasBetween(s *site, from, to func(*pool) int) []replica {
	var out []replica
	for _, p := range s.pools {
		for ordinal := from(p); ordinal < to(p); ordinal++ {
			out = append(out, replica{p, ordinal})
		}
	}
	slices.SortStableFunc(out, func(a, b replica) int { return pic.Topology.CompareGrowth(s.cluster, a.id(), b.id()) })
	return out
}

// start starts the pool's next replica and returns the step's ID. The partition determines its template, which is the previous one during
// an update. member is true if the database already expects the replica.
func start(d *draft, r replica, what, why string, member bool) string {
	id, replicas := r.id(), r.ordinal+1
	step := id.Cluster + "/scale/" + id.Pod()
	d.link(Step{
		ID: step, Kind: KindScale, Cluster: id.Cluster, Region: r.pool.site.region,
		Summary: what + " " + id.String(), Why: why,
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Condition: ConditionReady, Targets: []regions.ReplicaID{id}, Missing: member},
	})
	return step
}

// growing lets the health checks between added replicas ignore under-replicated data, which may need the next replica. After an update,
// and after the last added replica, all data must be fully replicated.
func growing(_ *picture, d *draft) {
	adds := func(s Step) bool { return s.Traits().Replicas == Adds && !s.Payload.Missing }
	steps := d.plan.Steps
	for i := range steps {
		if !steps[i].Traits().Gate {
			continue
		}
		before, after := lastChange(steps[:i]), slices.IndexFunc(steps[i:], Step.ChangesReplicas)
		steps[i].Payload.Growing = after >= 0 && adds(steps[i+after]) && (before == nil || !before.Disruptive())
	}
}

func lastChange(steps []Step) *Step {
	for i := len(steps) - 1; i >= 0; i-- {
		if steps[i].ChangesReplicas() {
			return &steps[i]
		}
	}
	return nil
}
