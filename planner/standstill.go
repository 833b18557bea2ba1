package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// restart starts the missing replicas if too few are ready for a quorum, and returns their number. It does not wait for each, because
// none can become ready alone. They start in parallel only if the database is certainly not serving; otherwise one at a time, with a
// fresh read of all clusters before each.
func restart(pic *picture, d *draft) int {
	pools := pic.incompletePools()
	if d.serves() || len(pools) == 0 {
		return 0
	}
	doubt, started := pic.mayServe(), 0
	if doubt != "" {
		d.note("the missing replicas are started one at a time, and no other replica is changed until all are ready. Fewer than a " +
			"quorum of replicas are ready, but the database may still be serving: " + doubt)
	}
	before, together := d.before(), []string{}
	for _, p := range pools {
		started += p.members - p.replicas()
		step := p.parallelStartStep(p.replicas(), p.members, "the database has no quorum, so starting the replicas together is safe")
		step.Payload.Missing = true
		if doubt == "" {
			together = append(together, d.add(step, before...))
			continue
		}
		step.Summary += ", one at a time"
		step.Why, step.Payload.Together, step.Payload.Condition = "disrupts no running replica, and may be needed to regain quorum",
			false, ""
		d.link(step)
	}
	if doubt == "" {
		d.last = together
	}
	return started
}

// awaitRestarted waits for all replicas that are down, once none is missing.
func awaitRestarted(pic *picture, d *draft) {
	var down []regions.ReplicaID
	for _, p := range pic.pools() {
		for _, id := range p.firstReplicas(p.members) {
			if d.members.Down[id] && !d.waits[id] && !slices.Contains(slices.Concat(p.joins, p.recalls), id.Ordinal) {
				down = append(down, id)
			}
		}
	}
	d.link(Step{
		ID: "restarted", Kind: KindWait, Summary: "Wait for the database to recover",
		Why:     "no replica can become ready until a majority is running",
		Payload: Payload{Condition: ConditionReady, Targets: down},
	})
	d.recovered(down...)
}

func (pic *picture) incompletePools() []*pool {
	return slices.DeleteFunc(pic.pools(), func(p *pool) bool { return p.replicas() >= p.members })
}

// serves reports whether the database has a quorum at this point of the plan.
func (d *draft) serves() bool { return HasQuorum(d.members) }

// HasQuorum reports whether enough replicas are ready for the database to serve. If the quorum model is unknown, it requires a majority.
func HasQuorum(members regions.Membership) bool {
	if members.Layout.Model == regions.ModelNone {
		return 2*len(members.Down) < len(members.Layout.Members)
	}
	return members.Exposure().Available()
}

// parallelStartStep scales a pool from one count to another without waiting for any other replica.
func (p *pool) parallelStartStep(from, to int, why string) Step {
	var targets []regions.ReplicaID
	for ordinal := from; ordinal < to; ordinal++ {
		targets = append(targets, p.id(ordinal))
	}
	return Step{
		ID: p.site.name + "/restart/" + p.name, Kind: KindScale, Cluster: p.site.name, Region: p.site.region,
		Summary: fmt.Sprintf("Start %s in %s again", replicaCount(len(targets)), p.site.name), Why: why,
		Payload: Payload{Pool: p.name, Replicas: &to, Condition: ConditionRunning, Targets: targets, Together: true},
	}
}
