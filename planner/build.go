package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Build makes the plan. It never fails: what is not allowed becomes a refusal, and a cluster that could not be read is marked
// as unreachable; everything else is in the plan as well. The same input gives the same plan, in whatever order its
// observations come.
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

// operation is one thing that a plan does: it reads the picture and adds its steps to the draft.
type operation func(*picture, *draft)

// review returns what comes before the steps of every plan: what would change, and what must not be done.
func review() []operation {
	staying := forStaying(compareObjects, checkVolumes, noteKeptVolumes, noteReadOnly, noteForced)
	return append([]operation{listClusters, refuseUnsafe, checkManifests}, staying...)
}

// installation returns the operations that bring up a database that has no data yet, in the order of their steps.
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

// operations returns the operations on a database that has data, in the order of their steps: replicas that are down are
// repaired before a healthy one is touched. For a new operation, write a file of its own and add a line here.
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

// write runs the operations, which write the plan. The final ones see all steps, and run even if the others stopped early.
func write(pic *picture, ops []operation, final ...operation) *Plan {
	d := pic.newPlanBuilder()
	for _, plan := range ops {
		if plan(pic, d); len(d.waits) > 0 {
			break // no healthy replica is touched while another one is down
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

// listClusters lists the clusters, and notes which of them the plan leaves alone.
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

// view returns the cluster as the plan shows it.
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
