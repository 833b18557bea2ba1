package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// Restart is what people named to be restarted.
type Restart struct {
	Cluster string            // empty: all clusters
	Replica regions.ReplicaID // its zero value: all of the cluster
	// Instead: restarts of something else that were begun and are not finished are given up.
	Instead bool
}

// Scope is what was named, as the clusters have it on record.
func (r Restart) Scope() string {
	if r.Replica != (regions.ReplicaID{}) {
		return r.Replica.String()
	}
	return r.Cluster
}

// Names tells whether a replica is among those that were named.
func (r Restart) Names(id regions.ReplicaID) bool {
	return (r.Cluster == "" || r.Cluster == id.Cluster) && (r.Replica == (regions.ReplicaID{}) || r.Replica == id)
}

// In are the replicas of a cluster that were named, in the order in which updates take them.
func (r Restart) In(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	c, _ := t.ClusterByName(state.Cluster)
	out := slices.DeleteFunc(Expected(state), func(id regions.ReplicaID) bool {
		known := slices.ContainsFunc(t.Pools(c), func(p regions.PoolSize) bool { return p.Name == id.Pool })
		return !known || !r.Names(id)
	})
	slices.SortStableFunc(out, func(a, b regions.ReplicaID) int { return t.CompareUpdates(c, a, b) })
	return out
}

// BuildRestart makes the plan that restarts replicas, one at a time and as carefully as an update. It changes no
// template. Which pods are to go is on record, so that the same command goes on where an earlier one ended.
func BuildRestart(in Input, r Restart) *Plan {
	p := write(newPicture(in), []operation{listClusters, refuseWrongClusters, refuseDroppedClusters, listsFirst, r.plan})
	p.Summary.Added = 0 // what the topology adds is for an apply
	return p
}

// round is how far restarts are that were begun, or are about to.
type round struct {
	Restart
	sites []*site // those of the scope that the plan does not leave alone
	// begun: some cluster has them on record, and ended: all replicas are restarted, and the record of it was about to go.
	begun, ended bool
	unrecorded   []*site // have them not on record yet
	done         int     // replicas that are restarted already
	down, up     []replica
	left         bool // some cannot be restarted by this plan
}

func (r Restart) plan(pic *picture, d *draft) {
	now := r.look(pic)
	now.refuse(pic, d)
	if len(d.plan.Refusals) > 0 {
		return
	}
	now.tell(d)
	if len(now.unrecorded) > 0 && !now.ended {
		d.link(now.begin())
	}
	now.mend(pic, d)
	for _, one := range now.up {
		step := pic.restartStep(one)
		if now.takes(d, one, step) {
			checkHealth(pic, d, step.ID)
			soak(d, step.ID, pic.soakDuration(now.done-1))
		}
	}
	if !now.left {
		d.link(now.end())
	}
}

// look finds out how far the restarts are.
func (r Restart) look(pic *picture) round {
	now := round{Restart: r}
	for _, s := range pic.sites {
		record := s.answer.State.Record.Restart
		mine := record != nil && record.Scope == r.Scope()
		now.begun = now.begun || mine
		now.ended = now.ended || mine && record.Ended
		switch {
		case r.Cluster != "" && r.Cluster != s.name:
			continue
		case s.away(): // the replicas of an evacuated region are made anew when it comes back
			now.left = now.left || s.absent != Evacuated
			continue
		case !mine:
			now.unrecorded = append(now.unrecorded, s)
		}
		now.sites = append(now.sites, s)
	}
	for _, s := range now.sites {
		now.count(pic, s, slices.Contains(now.unrecorded, s))
	}
	return now
}

// count goes through the replicas of a cluster, as updates take them. Of those that are down the lowest comes first, since
// some controllers make no pod before all below it are ready.
func (now *round) count(pic *picture, s *site, first bool) {
	var down []replica
	for _, id := range now.In(pic.Topology, s.state) {
		at := slices.IndexFunc(s.pools, func(p *pool) bool { return p.name == id.Pool })
		pod, one := FindPod(s.state, id), replica{s.pools[at], id.Ordinal}
		switch {
		case now.ended:
		case !first && (pod == nil || !s.state.Record.Restart.Owes(*pod)):
			now.done++ // or it is on its way
		case pod == nil || pod.Terminating:
		case pod.Up():
			now.up = append(now.up, one)
		default:
			down = append(down, one)
		}
	}
	slices.Reverse(down)
	now.down = append(now.down, down...)
}

// tell says what goes on, and what is given up.
func (now *round) tell(d *draft) {
	switch what, left := restartCommand(now.Scope()), len(now.down)+len(now.up); {
	case now.ended, now.begun && left == 0 && !now.left:
		d.note("no replica will be restarted: an earlier `" + what + "` restarted all of them, but was not recorded as complete. This " +
			"run only records its completion. For another rolling restart, run the command again once this run has finished")
	case now.begun:
		d.note(fmt.Sprintf("resuming an interrupted `%s`: %s %s already restarted, %d remaining", what, replicaCount(now.done),
			isAre(now.done), left))
	}
}

// restartCommand is the command that restarts a scope.
func restartCommand(scope string) string {
	if scope == "" {
		return "quorate restart"
	}
	return "quorate restart " + ShellWord(regions.InLine(scope))
}

// begin puts on record which pods are to go, before the first of them does.
func (now *round) begin() Step {
	return Step{
		ID: "restart", Kind: KindHook, Cluster: now.Cluster, Summary: "Record the replicas to restart",
		Why: "lets the command resume after an interruption", Payload: Payload{Hook: HookRestart, Targets: now.named()},
	}
}

func (now *round) end() Step {
	return Step{
		ID: "restarted", Kind: KindHook, Cluster: now.Cluster, Summary: "Mark the restart as complete",
		Why: "the next `quorate restart` starts from the beginning", Payload: Payload{Hook: HookRestarted, Targets: now.named()},
	}
}

// named is the one replica that was named, if one was.
func (now *round) named() []regions.ReplicaID {
	if now.Replica == (regions.ReplicaID{}) {
		return nil
	}
	return []regions.ReplicaID{now.Replica}
}

// mend restarts those that are down, which costs nothing, waits for all others, and makes sure of the database before a
// healthy one is touched. A run that ended too early owes that look too.
func (now *round) mend(pic *picture, d *draft) {
	mended := 0
	for _, one := range now.down {
		if now.takes(d, one, pic.restartStep(one)) {
			mended++
		} else {
			d.waits[one.id()] = true
		}
	}
	waited, unverified := waitForOthers(pic, d), pic.unverifiedRun()
	if len(d.waits) > 0 || mended+waited+len(now.up) == 0 && unverified == "" {
		return
	}
	checkHealth(pic, d, "before")
	if unverified != "" {
		d.note("an earlier run (" + unverified + ") stopped before its final health check; this plan performs that check first")
	}
	if mended+waited > 0 || unverified != "" {
		soak(d, "before", pic.soakDuration(now.done-1))
	}
}

// takes adds the step that restarts a replica, unless that has to wait.
func (now *round) takes(d *draft, one replica, step Step) bool {
	step = d.exposed(step)
	switch {
	case d.putOffForDisk(one.pool, step):
	case len(d.waits) > 0:
		d.putOff(step, waitsForDisk)
	case d.keepsPromise(step):
		now.done++
		if step.Payload.Condition == ConditionReady {
			d.takeDown(step)
		} else {
			d.link(step) // it is down until `recovered`
		}
		return true
	}
	now.left = true
	return false
}

func (pic *picture) restartStep(one replica) Step {
	id, why, until := one.id(), "", ConditionReady
	switch {
	case !one.pool.serves(one.ordinal):
		// It may need others that hang too before it is ready.
		why, until = "the replica is already down, so a restart does not reduce availability", ConditionRunning
	case pic.Profile.Hooks.Handover != nil:
		why = "transfers leadership first if it is the leader"
	}
	return Step{
		ID: id.Cluster + "/restart/" + id.Pod(), Kind: KindRestart, Cluster: id.Cluster, Region: one.pool.site.region,
		Summary: "Restart " + id.String(), Why: why, Disrupts: []regions.ReplicaID{id},
		Payload: Payload{Targets: []regions.ReplicaID{id}, Condition: until},
	}
}
