package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Restart selects the replicas that the user wants to restart.
type Restart struct {
	Cluster string            // empty for all clusters
	Replica regions.ReplicaID // zero for all replicas of the cluster
	// AbandonsPrevious abandons an unfinished restart with a different scope.
	AbandonsPrevious bool
}

// Scope returns the selection in the form that the state ConfigMaps record.
func (r Restart) Scope() string {
	if r.Replica != (regions.ReplicaID{}) {
		return r.Replica.String()
	}
	return r.Cluster
}

// Includes reports whether a replica is selected.
func (r Restart) Includes(id regions.ReplicaID) bool {
	return (r.Cluster == "" || r.Cluster == id.Cluster) && (r.Replica == (regions.ReplicaID{}) || r.Replica == id)
}

// ReplicasIn returns a cluster's selected replicas, in update order.
func (r Restart) ReplicasIn(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	c, _ := t.ClusterByName(state.Cluster)
	out := slices.DeleteFunc(ExpectedReplicas(state), func(id regions.ReplicaID) bool {
		known := slices.ContainsFunc(t.Pools(c), func(p regions.PoolSize) bool { return p.Name == id.Pool })
		return !known || !r.Includes(id)
	})
	slices.SortStableFunc(out, func(a, b regions.ReplicaID) int { return t.CompareUpdateOrder(c, a, b) })
	return out
}

// BuildRestart builds the plan that restarts replicas one at a time, with the same checks as an update, and changes no template. The pods
// to restart are recorded, so that re-running the command resumes an interrupted restart.
func BuildRestart(in Input, r Restart) *Plan {
	p := runPlanningPasses(newPlanState(in), r, []planningPass{checkPreconditions(effectTakesDown), ensureMemberListsFirst, r.addSteps})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

// restartProgress is the progress of a new or interrupted rolling restart.
type restartProgress struct {
	Restart
	clusters []*targetCluster // the available clusters in scope
	// started is set if some cluster has recorded the restart. finished is set if all replicas were restarted, and only the marker remains.
	started, finished bool
	unrecorded        []*targetCluster // clusters that have not recorded the restart yet
	done              int              // replicas that are already restarted
	down, up          []replica
	omitted           []replica // read replicas that would keep a restart of the members from finishing
	incomplete        bool      // this plan cannot restart every replica
}

func (r Restart) addSteps(ps *planState, b *planBuilder) {
	progress := r.readProgress(ps)
	progress.refuseIfUnsafe(ps, b)
	if len(b.plan.Refusals) > 0 {
		return
	}
	progress.noteResumption(b)
	if len(progress.unrecorded) > 0 && !progress.finished {
		b.chainStep(progress.recordStartStep())
	}
	progress.restartDownReplicas(ps, b)
	isRead := func(r replica) bool { return r.pool.isRead }
	readers, done := lists.Filter(progress.up, isRead), progress.done
	for _, r := range progress.omitted {
		b.addNote(r.id().String() + " is left out, because it is down or its StatefulSet has an unfinished update")
	}
	for i, target := range slices.Concat(readers, slices.DeleteFunc(progress.up, isRead)) {
		if i == len(readers) {
			progress.done = done // the members have canaries of their own
		}
		step := ps.restartStep(target)
		if progress.addRestartStep(b, target, step) {
			addHealthCheck(ps, b, step.ID)
			addSoak(b, step.ID, ps.soakDuration(progress.done-1))
		}
	}
	if !progress.incomplete {
		b.chainStep(progress.recordCompletionStep())
	}
}

func (r Restart) readProgress(ps *planState) restartProgress {
	progress := restartProgress{Restart: r}
	for _, s := range ps.clusters {
		record := s.observation.State.Stored.Restart
		sameScope := record != nil && record.Scope == r.Scope()
		progress.started = progress.started || sameScope
		progress.finished = progress.finished || sameScope && record.Ended
		switch {
		case r.Cluster != "" && r.Cluster != s.name:
			continue
		case s.isUnavailable(): // an evacuated region gets new pods when it is restored
			progress.incomplete = progress.incomplete || s.unavailable != ReasonEvacuated && !s.spec.HasOnlyReadReplicas()
			continue
		case !sameScope:
			progress.unrecorded = append(progress.unrecorded, s)
		}
		progress.clusters = append(progress.clusters, s)
	}
	for _, s := range progress.clusters {
		progress.classifyReplicas(ps, s, slices.Contains(progress.unrecorded, s))
	}
	return progress
}

// classifyReplicas visits a cluster's replicas in update order. Replicas that are down are ordered lowest first, because with
// OrderedReady no pod is created until all lower ordinals are ready.
func (progress *restartProgress) classifyReplicas(ps *planState, s *targetCluster, unrecorded bool) {
	var down []replica
	for _, id := range progress.ReplicasIn(ps.Topology, s.state) {
		at := slices.IndexFunc(s.pools, func(p *pool) bool { return p.name == id.Pool })
		pod, r := FindPod(s.state, id), replica{s.pools[at], id.Ordinal}
		switch {
		case progress.finished:
		case !unrecorded && (pod == nil || !s.state.Stored.Restart.NeedsRestart(*pod)):
			progress.done++ // or is restarting now
		case !r.pool.observe(r.ordinal).IsLive():
		case progress.omits(r, *pod):
			progress.omitted = append(progress.omitted, r)
		case r.pool.isRead, pod.IsUp() && !ps.isSick(id):
			progress.up = append(progress.up, r)
		default:
			down = append(down, r)
		}
	}
	slices.Reverse(down)
	progress.down = append(progress.down, down...)
}

func (progress *restartProgress) omits(r replica, pod regions.PodState) bool {
	return r.pool.isRead && progress.Replica != pod.ID && (!pod.IsUp() || RevisionChangeOnRestart(r.pool.cluster.state, pod.ID) != "")
}

func (progress *restartProgress) noteResumption(b *planBuilder) {
	switch what, remaining := restartCommand(progress.Scope()), len(progress.down)+len(progress.up); {
	case progress.finished, progress.started && remaining == 0 && !progress.incomplete:
		b.addNote("no replica will be restarted: an earlier `" + what + "` restarted all of them, but was not recorded as complete. This " +
			"run only records its completion. For another rolling restart, run the command again once this run has finished")
	case progress.started:
		b.addNote(fmt.Sprintf("resuming an interrupted `%s`: %s %s already restarted, %d remaining", what,
			formatReplicaCount(progress.done),
			isOrAre(progress.done), remaining))
	}
}

func restartCommand(scope string) string {
	if scope == "" {
		return "quorate restart"
	}
	return "quorate restart " + ShellQuote(texts.SafeValue(scope))
}

// recordStartStep records which pods to restart, before the first one is deleted.
func (progress *restartProgress) recordStartStep() Step {
	return Step{
		ID: "restart", Kind: KindHook, Cluster: progress.Cluster, Summary: "Record the replicas to restart",
		Why: "lets the command resume after an interruption", Payload: Payload{Hook: HookRestart, Targets: progress.namedReplica()},
	}
}

func (progress *restartProgress) recordCompletionStep() Step {
	return Step{
		ID: "restarted", Kind: KindHook, Cluster: progress.Cluster, Summary: "Mark the restart as complete",
		Why: "the next `quorate restart` starts from the beginning", Payload: Payload{
			Hook:    HookRestarted,
			Targets: progress.namedReplica(),
		},
	}
}

// namedReplica returns the single selected replica, if any.
func (progress *restartProgress) namedReplica() []regions.ReplicaID {
	if progress.Replica == (regions.ReplicaID{}) {
		return nil
	}
	return []regions.ReplicaID{progress.Replica}
}

// restartDownReplicas restarts the selected replicas that are down or sick, waits for all others, and checks database health before any
// healthy replica is restarted. It also makes the health check that an interrupted run skipped.
func (progress *restartProgress) restartDownReplicas(ps *planState, b *planBuilder) {
	restarted := 0
	sortByNeed(ps, progress.down, func(r replica) replica { return r })
	for _, r := range progress.down {
		soakBeforeRepair(ps, b, r, restarted)
		step := ps.asRepair(ps.restartStep(r))
		if !b.canBecomeReady(ps, step) {
			step.Payload.Condition = ConditionRunning
		}
		if progress.addRestartStep(b, r, step) {
			restarted++
		} else {
			b.blocked[r.id()] = true
		}
	}
	waited, unverified := awaitOtherDownReplicas(ps, b), ps.unverifiedRun()
	if len(b.blocked) > 0 || restarted+waited+len(progress.up) == 0 && unverified == "" {
		return
	}
	addHealthCheck(ps, b, "before")
	if unverified != "" {
		b.addNote("an earlier run (" + unverified + ") stopped before its final health check; this plan performs that check first")
	}
	if restarted+waited > 0 || unverified != "" {
		addSoak(b, "before", ps.soakDuration(progress.done-1))
	}
}

// addRestartStep adds the step that restarts a replica, and returns false if the step is deferred.
func (progress *restartProgress) addRestartStep(b *planBuilder, r replica, step Step) bool {
	step = b.withFaultTolerance(step)
	switch {
	case b.deferIfVolumeAtRisk(r.pool, step):
	case len(b.blocked) > 0:
		b.deferStep(step, reasonVolumeAtRisk)
	case b.checkSurvivalGoal(step):
		progress.done++
		if step.Payload.Condition == ConditionReady {
			b.chainDisruption(step)
		} else {
			b.chainStep(step)
			b.members.Down[r.id()] = true // until step "recovered"
		}
		return true
	}
	progress.incomplete = true
	return false
}

func (ps *planState) restartStep(r replica) Step {
	id, why, until := r.id(), "", ConditionReady
	switch {
	case !r.pool.isReady(r.ordinal):
		// Its readiness may depend on other replicas that are also stuck.
		why, until = "the replica is not ready", ConditionRunning
	case ps.Profile.Hooks.LeadershipTransfer.CanTransfer():
		why = "transfers leadership first if it is the leader"
	}
	return Step{
		ID: id.Cluster + "/restart/" + id.Pod(), Kind: KindRestart, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Restart " + id.String(), Why: why, Disrupts: []regions.ReplicaID{id},
		Payload: Payload{Targets: []regions.ReplicaID{id}, Condition: until},
	}
}
