package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// invariantChecker checks the safety invariants, which must hold at every event whatever fails.
type invariantChecker struct {
	sim                *Simulator
	violations         []string
	downBy             map[regions.ReplicaID]string // the cause of deletion of each replica that is down
	disruptionOrder    []regions.ReplicaID          // the serving replicas that runs took down
	lastExternalChange time.Time                    // the last disruption that no run caused
	allUpSince         time.Time                    // zero while a replica is down
	survivorsUpSince   time.Time                    // the same, without the replicas on lost nodes
	lastDisruptingRun  string
	maxDown            int // the most replicas that were down at once
	hasHealthCheck     bool
	batch              []regions.ReplicaID // the targets of the latest disruptive write's step
	released           []regions.ReplicaID // the replicas that the latest partition released, highest first
	skipsHealthCheck   map[string]bool     // by run: the user has confirmed that no replica can pass it
	restartingReader   struct {            // the read replica that a run took down last
		id  regions.ReplicaID
		run string
	}
}

// externalWriter is the lastWriter of a StatefulSet that was not written by a run.
const externalWriter = "somebody"

func newInvariantChecker(f *Simulator) invariantChecker {
	return invariantChecker{sim: f, downBy: map[regions.ReplicaID]string{}, hasHealthCheck: true, skipsHealthCheck: map[string]bool{}}
}

func (i *invariantChecker) reportViolation(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i.sim.logf("VIOLATION %s", text)
	i.violations = append(i.violations, text)
}

// trackHealth updates which replicas are down, and since when all have been up.
func (i *invariantChecker) trackHealth() {
	i.sim.recountDownReplicas()
	i.maxDown = max(i.maxDown, i.sim.downCount)
	i.sim.updateAvailability()
	for id := range i.downBy {
		if !slices.Contains(i.sim.clusters[id.Cluster].cachedDown, id) {
			delete(i.downBy, id)
		}
	}
	switch {
	case i.sim.downCount > 0:
		i.allUpSince = time.Time{}
	case i.allUpSince.IsZero():
		i.allUpSince = i.sim.now()
	}
	switch {
	case i.sim.downCount > 0 && i.isAnySurvivorDown():
		i.survivorsUpSince = time.Time{}
	case i.survivorsUpSince.IsZero():
		i.survivorsUpSince = i.sim.now()
	}
}

func (i *invariantChecker) isAnySurvivorDown() bool {
	for _, c := range i.sim.clusters {
		if slices.ContainsFunc(c.cachedDown, func(id regions.ReplicaID) bool { return !i.sim.isNodeLost(id) }) {
			return true
		}
	}
	return false
}

// checkPodTakedown checks the invariants of a disruption against the actual state.
func (i *invariantChecker) checkPodTakedown(p *fakePod, cause string) {
	if p.lastWriter == externalWriter {
		cause = "hand"
	}
	if cause == "hand" {
		i.lastExternalChange = i.sim.now()
	}
	if p.isReadReplica() {
		i.checkReadReplicaTakedown(p, cause)
		return
	}
	if i.downBy[p.id] == "" && p.isUp() {
		i.downBy[p.id] = cause
	}
	if cause == "hand" || !i.sim.database.initialised {
		return
	}
	i.checkVolumeLossApproved(p)
	// A sick pod need not wait for the others. applyKeepingQuorum judges it by whether it serves.
	if p.isSick() || i.skipsHealthCheck[p.lastWriter] {
		i.checkSickPodTakedown(p)
		return
	}
	i.checkDisruptionBudget(p)
	mates := slices.Concat(i.downInBatchOf(p.id), i.releasedBefore(p.id, cause))
	// An external disruption after the decision may delay the controller, but does not stop it.
	if i.lastExternalChange.Before(p.lastWritten.Add(-2 * time.Second)) {
		under := lists.Difference(slices.DeleteFunc(i.sim.database.underReplicatingAt(i.sim.now()), i.isLostOrEvacuated), mates)
		if i.hasHealthCheck && slices.ContainsFunc(under, i.sim.holdsVoters) && !i.isOnlyLaggingStandby(p.id, under) {
			i.reportViolation("%s was taken down while ranges were under-replicated", p.id)
		}
		i.checkOthersReachable(p.id)
	}
	i.checkNoMembershipChange(p)
	i.checkReschedulable(p)
	if len(mates) == 0 {
		i.checkSoakElapsed(p)
	}
	i.sim.fakeDB.checkDisruption(p)
	i.checkQuorumPreserved(p)
	i.disruptionOrder = append(i.disruptionOrder, p.id)
	i.lastDisruptingRun = p.lastWriter
}

func (i *invariantChecker) checkSickPodTakedown(p *fakePod) {
	if p.isUp() {
		i.checkReschedulable(p)
		i.disruptionOrder, i.lastDisruptingRun = append(i.disruptionOrder, p.id), p.lastWriter
	}
	if i.sim.hasSuccessor() && !i.skipsHealthCheck[p.lastWriter] {
		i.sim.fakeDB.checkDisruption(p)
	}
}

// hasSuccessor reports whether a sick leader could transfer leadership to a healthy replica.
func (f *Simulator) hasSuccessor() bool {
	return slices.ContainsFunc(f.database.healthyReplicas(), func(id regions.ReplicaID) bool {
		other := f.clusters[id.Cluster].pods[id.Pod()]
		return other != nil && !other.isSick()
	})
}

// checkDisruptionBudget counts only the replicas that runs have taken down.
func (i *invariantChecker) checkDisruptionBudget(p *fakePod) {
	others := 0
	for id, by := range i.downBy {
		if id != p.id && by != "hand" {
			others++
		}
	}
	if budget := i.sim.topology.Spec.Rollout.MaxUnavailable; others+1 > budget {
		i.reportViolation("%s was taken down while a run had already taken down %d other replicas", p.id, others)
	}
}

func (i *invariantChecker) isLostOrEvacuated(id regions.ReplicaID) bool {
	return i.sim.isNodeLost(id) || i.sim.clusters[id.Cluster].stateConfigMap.Evacuations[id.Cluster].On
}

// checkQuorumPreserved checks that the remaining members form a quorum while some are unreachable, even if their pods are ready.
func (i *invariantChecker) checkQuorumPreserved(p *fakePod) {
	remaining := slices.DeleteFunc(i.sim.database.reachableReplicas(), func(id regions.ReplicaID) bool {
		return id == p.id || !i.sim.topology.IsVotingPool(id.Pool)
	})
	if (len(i.sim.database.partitioned) > 0 || i.sim.isAnyNodeLost()) && len(remaining) <= i.sim.fakeDB.voterCount()/2 {
		i.reportViolation("%s was taken down, and the remaining %d members do not form a quorum", p.id, len(remaining))
	}
}

// checkSoakElapsed checks that, within one run, all replicas have stayed up for the soak time since the last disruption.
func (i *invariantChecker) checkSoakElapsed(p *fakePod) {
	n := len(i.disruptionOrder)
	if n == 0 || i.lastDisruptingRun != p.lastWriter {
		return
	}
	soak := i.sim.topology.Spec.Rollout.SoakDuration()
	// disruptionOrder omits a removed member
	if n <= i.sim.topology.Spec.Rollout.Canary.Replicas && i.lastExternalChange.IsZero() && !p.discardApproved {
		soak = i.sim.topology.Spec.Rollout.Canary.SoakDuration()
	}
	if i.sim.since(i.lastExternalChange) < 2*time.Minute+soak {
		return // the check does not apply soon after an external disruption
	}
	if i.survivorsUpSince.IsZero() || i.sim.since(i.survivorsUpSince) < soak {
		i.reportViolation("%s was taken down before the soak time of %s had elapsed", p.id, soak)
	}
}

// checkLockAndIntent checks that a write is made under the lock and was journaled first.
func (r *simulatedRun) checkLockAndIntent(cluster, op string) {
	r.checkHoldsLock(cluster, op)
	for _, e := range r.openSteps {
		if e.Cluster == cluster || e.Cluster == "" || r.steps[e.Step].Traits().Everywhere {
			return
		}
	}
	r.sim.reportViolation("%s in %s was not written to the journal first", op, cluster)
}

// checkDisruptionDecision checks a disruptive write against the reads that it was based on. They must be fresh, cover every cluster, and
// leave room within maxUnavailable.
func (r *simulatedRun) checkDisruptionDecision(cluster, op string, targets []regions.ReplicaID) {
	if !r.mustRestartInTurn(targets) {
		return
	}
	intent, found := r.lastIntent(cluster)
	if !found {
		r.sim.reportViolation("%s was not written to the journal first", op)
		return
	}
	r.checkBatch(r.steps[intent.Step], op, targets)
	for _, id := range targets {
		r.expectStop(id)
	}
	r.checkGoalWhileUpdating(r.steps[intent.Step], targets[0])
	others, repairing := 0, true // the target and all other down replicas fail to start
	named := false               // the user named the target, which is down
	for _, name := range r.activeClusters() {
		seen, ok := r.decisionSnapshot(intent, name, op)
		if !ok {
			continue
		}
		down, failing := seen.countOthersDown(targets[0])
		others, repairing = others+down, repairing && failing
		if name == targets[0].Cluster {
			named = restartsDownReplica(r.steps[intent.Step], slices.Contains(seen.down, targets[0]))
			repairing = repairing && seen.failing[targets[0]]
		}
	}
	if !repairing && !named && !r.repairsSickPod(r.steps[intent.Step], targets[0]) &&
		others+len(targets) > r.sim.topology.Spec.Rollout.MaxUnavailable {
		r.sim.reportViolation("%s was allowed although %d other replicas were observed to be down", op, others)
	}
}

// mustRestartInTurn is false for read replicas, before the initialisation, and if the user lets an installation restart all replicas.
func (r *simulatedRun) mustRestartInTurn(targets []regions.ReplicaID) bool {
	return r.sim.database.initialised && len(targets) > 0 && !r.sim.topology.IsReadPool(targets[0].Pool) &&
		(!r.isInstallation || !r.acceptsOutage())
}

// restartsDownReplica reports whether a step may restart its target while other replicas are down, because the target is down too.
func restartsDownReplica(step planner.Step, seenDown bool) bool {
	// A snapshot omits the replicas of a deleted StatefulSet, so the plan determines whether the target was down.
	wasDown := step.Traits().Orphans && step.Payload.Condition == planner.ConditionRunning
	// Cancelling a removal restarts drained members, which hold no data.
	cancels := step.Traits().HistoryChange == regions.ChangeRemovalCancelled
	return (step.Traits().HasNamedTargets || cancels) && (wasDown || seenDown)
}

// countOthersDown returns how many replicas other than target are down, and whether all down replicas fail to start.
func (p healthSnapshot) countOthersDown(target regions.ReplicaID) (down int, failing bool) {
	failing = true
	for _, id := range p.down {
		failing = failing && p.failing[id]
		if id != target {
			down++
		}
	}
	return down, failing
}

// decisionSnapshot returns the snapshot of a cluster that a write was based on, and reports a violation if it is missing or stale.
func (r *simulatedRun) decisionSnapshot(intent journal.Entry, cluster, op string) (healthSnapshot, bool) {
	version, err := strconv.Atoi(intent.Seen[cluster]["pods"])
	if err != nil {
		r.sim.reportViolation("%s was allowed without reading cluster %s", op, cluster)
		return healthSnapshot{}, false
	}
	if version < r.minResourceVersion[cluster] {
		r.sim.reportViolation("%s was allowed based on a stale read of cluster %s (resourceVersion %d < %d)", op, cluster, version,
			r.minResourceVersion[cluster])
	}
	return r.sim.clusters[cluster].snapshots[version], true
}

// statefulSetToSettle returns the StatefulSet whose update must be complete when a step finishes, or nil.
func (r *simulatedRun) statefulSetToSettle(step planner.Step) *fakeStatefulSet {
	if step.Payload.Condition != planner.ConditionRolledOut {
		return nil
	}
	return r.sim.clusters[step.Cluster].statefulSets[step.Payload.Pool]
}

// checkScaleUpDecision checks that a replica is added only if none was observed to be down, unless the step recreates a missing one. A
// member counts from the moment it is registered with the database.
func (r *simulatedRun) checkScaleUpDecision(cluster, op string) {
	intent, found := r.lastIntent(cluster)
	step := r.steps[intent.Step]
	if !r.sim.database.initialised || !found || r.isInstallation || r.mayStartManyReplicas(intent) || step.Payload.Missing ||
		step.Payload.Replaces || r.sim.topology.IsReadPool(step.Payload.Pool) || step.Payload.Wave > 1 {
		return
	}
	for _, name := range r.activeClusters() {
		version, _ := strconv.Atoi(intent.Seen[name]["pods"])
		down := slices.DeleteFunc(slices.Clone(r.sim.clusters[name].snapshots[version].down), func(id regions.ReplicaID) bool {
			return step.Traits().ChangesMemberCount && slices.Contains(step.Payload.Targets, id) || slices.Contains(r.removedReplicas, id)
		})
		if version == 0 || len(down) > 0 {
			r.sim.reportViolation("%s was allowed although %v was observed to be down in cluster %s", op, down, name)
		}
	}
}

// mayStartManyReplicas reports whether the database was down when the run began, the step reverts a drill, or the step recreates the
// StatefulSet.
func (r *simulatedRun) mayStartManyReplicas(intent journal.Entry) bool {
	step := r.steps[intent.Step]
	return (r.startedWithoutQuorum || r.revertsDrill) && step.Payload.Together || step.Traits().Orphans
}

// checkStepOutcome checks that a replica serves when the step that updated or added it finishes.
func (r *simulatedRun) checkStepOutcome(e journal.Entry) {
	step := r.steps[e.Step]
	if e.Event == journal.StepFailed || !r.sim.database.initialised || r.sim.since(r.sim.lastExternalChange) < time.Minute {
		return
	}
	if set := r.statefulSetToSettle(step); set != nil && set.currentRevision != set.updateRevision {
		r.sim.reportViolation("%s of %s while %s is the current revision, not %s", e.Event, e.Step, set.currentRevision, set.updateRevision)
	}
	if t := step.Traits(); step.Payload.Condition != planner.ConditionReady || t.Replicas != planner.EffectAdds && !t.UsesLatestTemplate {
		return
	}
	for _, id := range step.Payload.Targets {
		p := r.sim.clusters[id.Cluster].pods[id.Pod()]
		if p == nil || !p.meetsStepPostcondition(step) {
			r.sim.reportViolation("%s of %s while %s is not serving at the latest revision", e.Event, e.Step, id)
		}
	}
}

// meetsStepPostcondition reports whether the pod serves, has its DNS record and runs the newest template. A replica that was restored
// unchanged, or had to join before an update, may run an older one.
func (p *fakePod) meetsStepPostcondition(step planner.Step) bool {
	return p.isUp() && (p.revision == p.updateRevision || step.Payload.Missing || step.Traits().ChangesMemberCount) &&
		(p.sim.database.dnsRecords[p.dnsName()] == p.ip || p.sim.network.resolvesOnlyToLoadBalancer(p.id))
}

func (r *simulatedRun) lastIntent(cluster string) (journal.Entry, bool) {
	e, found := r.lastIntents[cluster]
	return e, found
}

// isOnlyLaggingStandby reports whether the replica alone fails the health check, which makes its restart a repair.
func (i *invariantChecker) isOnlyLaggingStandby(id regions.ReplicaID, catchingUp []regions.ReplicaID) bool {
	d := i.sim.declaredDatabase()
	return d != nil && d.needsAcknowledgements() && slices.Equal(catchingUp, []regions.ReplicaID{id})
}
