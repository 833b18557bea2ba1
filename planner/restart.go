package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// Restart selects the replicas that the user wants to restart.
type Restart struct {
	Cluster string            // empty for all clusters
	Replica regions.ReplicaID // zero for all replicas of the cluster
	// Instead abandons an unfinished restart with a different scope.
	Instead bool
}

// Scope returns the selection in the form that the state ConfigMaps record.
func (r Restart) Scope() string {
	if r.Replica != (regions.ReplicaID{}) {
		return r.Replica.String()
	}
	return r.Cluster
}

// Names reports whether a replica is selected.
func (r Restart) Names(id regions.ReplicaID) bool {
	return (r.Cluster == "" || r.Cluster == id.Cluster) && (r.Replica == (regions.ReplicaID{}) || r.Replica == id)
}

// In returns a cluster's selected replicas, in update order.
func (r Restart) In(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	c, _ := t.ClusterByName(state.Cluster)
	out := slices.DeleteFunc(Expected(state), func(id regions.ReplicaID) bool {
		known := slices.ContainsFunc(t.Pools(c), func(p regions.PoolSize) bool { return p.Name == id.Pool })
		return !known || !r.Names(id)
	})
	slices.SortStableFunc(out, func(a, b regions.ReplicaID) int { return t.CompareUpdates(c, a, b) })
	return out
}

// BuildRestart builds the plan that restarts replicas one at a time, with the same checks as an update, and changes no template. The pods
// to restart are recorded, so that re-running the command resumes an interrupted restart.
func BuildRestart(in Input, r Restart) *Plan {
	p := write(newPicture(in), []operation{listClusters, refuseWrongClusters, refuseDroppedClusters, listsFirst, r.plan})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

// round is the progress of a new or interrupted rolling restart.
type round struct {
	Restart
	sites []*site // the available clusters in scope
	// begun is set if some cluster has recorded the restart. finished is set if all replicas were restarted, and only the marker remains.
	begun, ended bool
	unrecorded   []*site // clusters that have not recorded the restart yet
	done         int     // replicas that are already restarted
	down, up     []replica
	left         bool // this plan cannot restart every replica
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
		case s.away(): // an evacuated region gets new pods when it is restored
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

// count visits a cluster's replicas in update order. Replicas that are down are ordered lowest first, because with OrderedReady no pod is
// created until all lower ordinals are ready.
func (now *round) count(pic *picture, s *site, first bool) {
	var down []replica
	for _, id := range now.In(pic.Topology, s.state) {
		at := slices.IndexFunc(s.pools, func(p *pool) bool { return p.name == id.Pool })
		pod, one := FindPod(s.state, id), replica{s.pools[at], id.Ordinal}
		switch {
		case now.ended:
		case !first && (pod == nil || !s.state.Record.Restart.Owes(*pod)):
			now.done++ // or is restarting now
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

func restartCommand(scope string) string {
	if scope == "" {
		return "quorate restart"
	}
	return "quorate restart " + ShellWord(regions.InLine(scope))
}

// begin records which pods to restart, before the first one is deleted.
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

// named returns the single selected replica, if any.
func (now *round) named() []regions.ReplicaID {
	if now.Replica == (regions.ReplicaID{}) {
		return nil
	}
	return []regions.ReplicaID{now.Replica}
}

// mend restarts the selected replicas that are down, waits for all others, and checks database health before any healthy replica is
// restarted. It also makes the health check that an interrupted run skipped.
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

// takes adds the step that restarts a replica, and returns false if the step is deferred.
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
			d.link(step) // the replica counts as down until step "recovered"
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
		// Its readiness may depend on other replicas that are also stuck.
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
