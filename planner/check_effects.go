package planner

import (
	"slices"

	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
)

// effects is a set of things that a step does. Safety checks attach to effects, and effects follow from Traits, so a new step kind or
// operation gets its checks without naming them.
type effects uint32

const (
	effectTakesDown            effects = 1 << iota // stops or restarts replicas, or may cut them off
	effectPlannedOutage                            // takes replicas down on purpose, up to a whole region
	effectStartsPods                               // creates a pod that runs the database
	effectChangesTemplate                          // moves a replica to another pod template
	effectRemovesMember                            // removes a member, or commits the run to that
	effectReleasesVolume                           // deletes a volume, or takes it from its replica
	effectIrreversible                             // cannot be undone
	effectFinalizes                                // raises the data version
	effectAppliesTopology                          // applies an overlay
	effectResizesVolume                            // expands a PVC, or changes the size of new ones
	effectRecreatesStatefulSet                     // deletes a StatefulSet whose pods keep running
	effectDeletesObjects                           // deletes objects
	effectReleasesPartition                        // lets the StatefulSet controller restart pods, or ends that
	effectRemovesPartition                         // switches a StatefulSet to OnDelete for a moment
	effectNeedsBackup                              // rollout.requireBackup applies
	effectBeginsRecovery                           // starts to continue without lost clusters, or to replace all data
	effectCleansUp                                 // cleans up a tombstoned cluster, or drops its tombstone
	effectMovesLeader                              // transfers leadership, and does nothing else
	effectImports                                  // begins an import or its cutover
	effectAwaitsReplicas                           // waits for replicas to be ready or healthy
	everyPlan                                      // matches every step, and a plan without steps
)

func (s Step) effects() effects { return effectsOf(s, s.Traits()) }

func effectsOf(s Step, t Traits) effects {
	p := s.Payload
	var out effects
	for _, e := range [...]struct {
		effect effects
		has    bool
	}{
		{effectTakesDown, s.Disruptive() || t.Replicas == EffectRestarts || t.Replicas == EffectStops || t.Reroutes},
		{effectPlannedOutage, t.IsPlannedOutage && s.Disruptive()},
		{effectStartsPods, t.Replicas == EffectRestarts || t.Replicas == EffectAdds},
		{effectChangesTemplate, t.UsesLatestTemplate && t.Replicas == EffectRestarts},
		{effectRemovesMember, removesMember(s) || t.PreparesRemoval || s.StopsOnPause()},
		{effectReleasesVolume, t.RetainsVolumes || t.Destroys || t.MovesVolumes},
		{effectIrreversible, t.Final != ""},
		{effectFinalizes, t.HistoryChange == regions.ChangeFinalized},
		{effectAppliesTopology, t.Overlay},
		{effectResizesVolume, t.Resizes},
		{effectRecreatesStatefulSet, t.Orphans},
		{effectRemovesPartition, p.OutOfOrder},
		{effectDeletesObjects, t.DeletesObjects},
		{effectReleasesPartition, p.Release || p.Undo},
		{effectNeedsBackup, t.Backup},
		{effectBeginsRecovery, p.Phase == regions.RestoreSwitching},
		{effectMovesLeader, t.MovesLeader},
		{effectCleansUp, p.isCleanUp()},
		{effectAwaitsReplicas, t.awaitsReplicas()},
		{effectImports, p.Import != nil && !p.Import.Continues},
	} {
		if e.has {
			out |= e.effect
		}
	}
	return out
}

// IsCheckedAgainByReplanning reports whether the step starts a change that cannot be undone while the database serves. The engine builds
// the plan again before it, so that all checks are repeated.
func (p *Plan) IsCheckedAgainByReplanning(s Step) bool {
	begins := s.StopsOnPause() || s.Traits().PreparesRemoval || s.effects()&effectFinalizes != 0
	return begins && p.Recovery == nil && !s.Payload.Stopped
}

// IsRecheckedUnderLock reports whether the engine builds the plan again once it holds the lock. A first installation that restarts no
// pod endangers no data, and its steps stop if the database was initialised meanwhile.
func (p *Plan) IsRecheckedUnderLock() bool {
	return p.Request != nil &&
		(!p.Lifecycle().IsNew() || p.Destroys || p.Discards || p.Recovery != nil || slices.ContainsFunc(p.Steps, Step.Disruptive))
}

// stepToCheck returns the step that s commits the run to. Once a region is marked as evacuated, no plan restarts its replicas, so the
// mark has the checks of the step that stops them.
func (p *Plan) stepToCheck(s Step) Step {
	if s.Traits().HistoryChange != regions.ChangeEvacuated {
		return s
	}
	if at := slices.IndexFunc(p.Steps, func(next Step) bool { return slices.Contains(next.Needs, s.ID) }); at >= 0 {
		return p.Steps[at]
	}
	return s
}

// restoresService reports whether the database may need the step in order to answer queries, or whether the step finishes a change that
// cannot be abandoned. Unknown evidence never defers such a step.
func (ps *planState) restoresService(s Step) bool {
	t := s.Traits()
	startsMissing := t.RestoresReplicas || s.Payload.Missing || s.Payload.Together && t.Replicas == EffectAdds
	return disruption.Facts{
		Sick: s.Payload.Repairs && ps.running == nil, Down: ps.repairsDownReplicas(s),
		Recovers: ps.restoring || startsMissing || len(s.Payload.RemovedClusters) > 0 || ps.finishesMembershipChange(s) ||
			t.HistoryChange == regions.ChangeCertificates && ps.hasExpiredCertificates(),
	}.Class().IsRepair()
}

func (ps *planState) finishesMembershipChange(s Step) bool {
	t := s.Traits()
	return (t.ChangesMemberCount || t.Removes || t.PreparesRemoval || s.Payload.Replaces) &&
		slices.ContainsFunc(s.Payload.Targets, func(id regions.ReplicaID) bool {
			p := ps.findPool(id)
			return p != nil && p.pendingMembershipChange(id.Ordinal) != nil
		})
}

func (ps *planState) repairsDownReplicas(s Step) bool {
	t, targets := s.Traits(), s.Payload.Targets
	repairs := t.Replicas == EffectRestarts || s.Payload.Replaces || t.LeavesReady || t.Resizes
	return repairs && len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool {
		p := ps.findPool(id)
		return p == nil || id.Ordinal >= p.members || p.isReady(id.Ordinal)
	})
}

func (t Traits) awaitsReplicas() bool { return t.IsHealthCheck || t.LeavesReady && !t.RestoresReplicas }
