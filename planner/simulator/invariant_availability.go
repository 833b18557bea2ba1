package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// This file has the invariants that the judge decides.

// decisionWindow is how long before a write a failure may happen without the run noticing it.
const decisionWindow = 2 * time.Second

// applyKeepingQuorum applies a write, and checks that it does not make an available database unavailable. That includes the replicas
// that the StatefulSet controller is about to stop because of this write or an earlier one.
func (r *simulatedRun) applyKeepingQuorum(op string, apply func() error) error {
	f, d := r.sim, r.sim.database
	if !d.initialised || !f.hasQuorumModel() || cannotAffectPods(op) || op == "record" || r.acceptsOutage() {
		return apply()
	}
	wasAvailable, wasLive := f.isAvailableBeforeWrite(), make([]bool, len(d.members))
	wasCommitting := f.acceptsCommits() && f.hadStandbyAtDecision()
	for i, e := range d.members {
		wasLive[i] = e.wasLive
	}
	err := apply()
	f.updateAvailability()
	for i, e := range d.members[:min(len(wasLive), len(d.members))] {
		if wasLive[i] && !e.wasLive {
			e.stoppedByRunAt = f.now()
		}
	}
	if wasAvailable && !f.hadQuorumAtDecision() {
		f.reportViolation("the write %q of run %s made the database lose quorum", op, r.id)
	}
	if wasCommitting && !f.hadStandbyAtDecision() {
		f.reportViolation("the write %q of run %s left no standby to acknowledge commits", op, r.id)
	}
	return err
}

// isAvailableBeforeWrite is false if a failure has just cost the quorum, which the run may have seen.
func (f *Simulator) isAvailableBeforeWrite() bool { return f.hasQuorum() && f.hadQuorumAtDecision() }

// hadStandbyAtDecision is hadQuorumAtDecision for a database whose commits need a primary and a standby.
func (f *Simulator) hadStandbyAtDecision() bool {
	d := f.declaredDatabase()
	if d == nil || !d.needsAcknowledgements() {
		return true
	}
	live := d.liveVoters()
	return d.members.countCurrent(func(e *databaseMember) bool {
		return !f.isStopping(e) && (slices.Contains(live, e) || f.since(e.wentDownAt) <= decisionWindow)
	}) >= min(2, d.voterCount())
}

func (f *Simulator) isStopping(e *databaseMember) bool {
	return f.since(e.stoppedByRunAt) <= decisionWindow+f.opts.controllerLag
}

// expectStop records that a write makes the controller stop a replica.
func (r *simulatedRun) expectStop(id regions.ReplicaID) {
	if e := r.sim.database.members.byReplica(id); e != nil && e.wasLive {
		e.stoppedByRunAt = r.sim.now()
	}
}

// hadQuorumAtDecision counts a member as down if a run is stopping it, and as up if it has failed within decisionWindow.
func (f *Simulator) hadQuorumAtDecision() bool {
	voters, members, isStopping := f.currentVoters(), f.database.members, f.isStopping
	if voters.Margin() >= members.countCurrent(isStopping) {
		return true
	}
	return voters.MarginIf(func(i int) bool {
		e := members[i]
		return isStopping(e) || !e.wasLive && f.since(e.wentDownAt) > decisionWindow
	}) >= 0
}

// acceptsOutage reports whether the user asked for the current step although it stops the database.
func (r *simulatedRun) acceptsOutage() bool {
	for id := range r.openSteps {
		step, t := r.steps[id], r.steps[id].Traits()
		destroysOrCleansUp := t.Erases || t.Replicas == planner.EffectStops && (t.Destroys || t.KeepsTemplate)
		if destroysOrCleansUp || step.Payload.Fault == planner.FaultFullRestart || step.Payload.AcceptsOutage {
			return true
		}
	}
	return r.planAcceptsOutage || r.isRecovery()
}

// repairsSickPod reports whether a step restarts a pod that really is sick, or that the user lets it restart without a health check. Such
// a step need not wait for the other replicas, but must keep every quorum.
func (r *simulatedRun) repairsSickPod(step planner.Step, id regions.ReplicaID) bool {
	p := r.sim.clusters[id.Cluster].pods[id.Pod()]
	return (step.Payload.Repairs || step.Payload.Replaces) && (p == nil || p.isSick() || r.sim.skipsHealthCheck[r.id])
}

// checkGoalWhileUpdating checks that a restart meets survive.whileUpdating, or as much of it as its step claims.
func (r *simulatedRun) checkGoalWhileUpdating(step planner.Step, id regions.ReplicaID) {
	f, target := r.sim, r.sim.database.members.byReplica(id)
	if step.FaultTolerance == nil || target == nil || !target.wasLive || r.repairsSickPod(step, id) {
		return
	}
	goal := f.topology.Spec.Survive.WhileUpdating
	if !step.FaultTolerance.Survives[goal] {
		goal = step.FaultTolerance.LargestTolerated()
	}
	if goal == regions.FailureNone || !f.topology.Spec.Survive.WhileUpdating.Covers(goal) {
		return
	}
	isDown := func(i int) bool {
		e := f.database.members[i]
		return e == target || step.IsBatch() && f.isStopping(e) || !e.wasLive && f.since(e.wentDownAt) > decisionWindow
	}
	if !f.currentVoters().ToleratesLoss(domainOf(goal), isDown) {
		f.reportViolation("%s was restarted, although the database does not tolerate the loss of a %s without it", id, goal)
	}
}
