package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Build builds the plan for an apply. It never fails: a forbidden change becomes a refusal, and a cluster that could not be read is
// marked unreachable. The same input gives the same plan, regardless of the order of its observations.
func Build(in Input) *Plan {
	pic := newPicture(in)
	steps := installation()
	if pic.initialised {
		steps = operations()
	}
	if in.LoseDisk != (regions.ReplicaID{}) {
		return write(pic, []operation{listClusters, refuseWrongClusters, loseDisk})
	}
	first, last := []operation{listsFirst, takeOutLeavers}, []operation{listNames}
	return write(pic.withMoves(), slices.Concat(review(), first, forStaying(steps...), last),
		summariseRemoval, requireRemovalApproval, recordScaleInState)
}

// operation is one part of planning: it reads the planState and adds steps, notes or refusals to the planBuilder.
type operation func(*picture, *draft)

// review returns the operations that diff the objects and refuse unsafe changes before any step is added.
func review() []operation {
	staying := forStaying(compareObjects, checkVolumes, noteKeptVolumes, noteReadOnly, noteForced)
	return append([]operation{listClusters, refuseUnsafe, checkManifests}, staying...)
}

// installation returns the operations that install a new database, in step order.
func installation() []operation {
	return []operation{
		applyObjects,
		noteOrdered,
		notePitfalls,
		startNameServers,
		certify,
		install,
		hold,
		retire,
	}
}

// operations returns the operations for an initialised database, in step order. Replicas that are down are repaired before any healthy
// replica is restarted. To add an operation, put it in its own file and list it here.
func operations() []operation {
	return []operation{
		leaveAt(leaveFirst),
		applyObjects,
		noteSets,
		startNameServers,
		certify,
		checkUpgrade,
		refuseFinalized,
		checkQuota,
		identify,
		readmit,
		grow,
		proveNamesEarly,
		repair,
		disarmEarly,
		leaveAt(leaveRepaired),
		closeFounding,
		refuseOwnCertificates,
		refuseMissingSecrets,
		reloadOwn,
		proveNames,
		renew,
		raiseVoters,
		placeEarly,
		keepVersion,
		offerDynamic,
		update,
		refuseHalfRenamed,
		hold,
		disarmLate,
		handOnLate,
		remount,
		remake,
		scaleOut,
		growing,
		raiseVotersFirst,
		placeLate,
		leaveAt(leaveLast),
		raiseVotersLate,
		placeLate,
		noteRules,
		noteTheWay,
		finalize,
		identifyLate,
		retire,
	}
}

// write builds a plan from the operations. The final operations see all steps, and run even if the others stopped early.
func write(pic *picture, ops []operation, final ...operation) *Plan {
	d := pic.newPlanBuilder()
	for _, plan := range ops {
		if plan(pic, d); len(d.waits) > 0 {
			break // no healthy replica is restarted while another replica is down
		}
	}
	dropIdle(pic, d)
	refuseFailedPrechecks(pic, d)
	for _, op := range final {
		op(pic, d)
	}
	refuseDestructiveStarts(pic, d)
	keepDisks(pic, d)
	refuseWithoutBackup(pic, d)
	refuseFailedRemovalCheck(pic, d)
	awaitNodes(pic, d)
	listSettings(pic, d)
	markDeclaredLost(pic, d)
	summarise(pic, d)
	foresee(pic, d)
	return d.plan
}

// listClusters adds the clusters to the plan, with a note for each that is skipped.
func listClusters(pic *picture, d *draft) {
	for _, s := range pic.sites {
		d.plan.Clusters = append(d.plan.Clusters, s.view())
		switch {
		case s.namespaceGoes():
			d.note(s.goesText())
		case s.absent == Silent && !s.leaves:
			d.note("cluster " + s.name + " is unreachable: its replicas count as down, and the plan skips it")
		}
	}
	noteEvacuated(pic, d)
	listLeavers(pic, d)
}

func (s *site) view() ClusterView {
	state, trouble := s.answer.State, s.answer.Unreachable
	if s.namespaceGoes() {
		trouble = "namespace " + state.Namespace + " is being deleted"
	}
	return ClusterView{
		Name: s.name, Region: s.region, Reachable: trouble == "", Error: trouble, Evacuated: s.absent == Evacuated,
		NamespaceGoes: s.namespaceGoes(), Version: state.ServerVersion, Sandbox: state.Sandbox,
	}
}
