package planner

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Undo describes how to revert a plan.
type Undo struct {
	// Command reverts the plan. It is empty if that is impossible or unnecessary.
	Command string `json:"command,omitempty"`
	// Within is the rollback window from the topology, such as 72h. If it is empty, the command works until something else changes.
	Within string `json:"within,omitempty"`
	// First is what the user must do before running the command.
	First string `json:"first,omitempty"`
	// Final lists the irreversible effects, with their reasons.
	Final []string `json:"final,omitempty"`
}

// The commands that revert steps. {names} stands for the regions or clusters of those steps.
const (
	undoInstall          = "quorate destroy --delete-data {names}" // {names} is the deployment
	undoReinstall        = "quorate destroy"
	undoRegionRestore    = "quorate region evacuate {names}"
	undoEvacuate         = "quorate region restore {names}"
	undoUpdate           = "quorate rollback"
	undoPartitionRelease = "quorate release --undo {names}"
	undoPartitionPin     = "quorate release {names}"
	undoTakeOwnership    = "quorate release"
	undoDestroy          = "quorate apply"
	undoTopologyChange   = "quorate apply" + needsTopologyRevertMarker
)

// needsTopologyRevertMarker marks a command that works only after the user has reverted the topology.
const needsTopologyRevertMarker = " #"

// undoCommandsByPriority lists first the commands that also revert the effects of later ones.
func undoCommandsByPriority() []string {
	return []string{
		undoRegionRestore, undoEvacuate, undoUpdate, undoPartitionRelease, undoPartitionPin, undoTakeOwnership, undoDestroy,
		undoTopologyChange,
	}
}

func (ps *planState) undoInstructions(p *Plan) Undo {
	if r, is := p.Request.(Import); is && len(p.Steps) > 0 {
		return r.undo()
	}
	return ps.undoOfSteps(p)
}

func (ps *planState) undoOfSteps(p *Plan) Undo {
	final := p.IrreversibleEffects()
	if ps.Rotation == RotateFinish {
		final = append(final, "once the CA rotation is finished, client certificates from the old CA are rejected")
	}
	if at := slices.IndexFunc(p.Steps, Step.isScaleUp); at >= 0 && !ps.canRemoveMembers() {
		final = append(final, "step \""+p.Steps[at].Summary+"\" is irreversible, because quorate cannot decommission members of this "+
			"database")
	}
	if len(final) > 0 {
		return Undo{Final: final}
	}
	names := map[string][]string{}
	for _, s := range p.Steps {
		if command := s.Traits().Undo; command != "" {
			names[command] = append(names[command], s.undoArgument(command))
		}
	}
	_, evacuates := names[undoEvacuate]
	_, restores := names[undoRegionRestore]
	switch {
	case evacuates && restores, p.HasStep(func(t Traits) bool { return t.RestoresReplicas && t.LeavesReady }):
		return Undo{} // a drill reverts itself
	case !p.Destroys && (p.Lifecycle().IsNew() || ps.hasNoStatefulSets()):
		return ps.undoInstallation(p)
	}
	for _, command := range undoCommandsByPriority() {
		if _, due := names[command]; due {
			return ps.undoWithCommand(p, fillNamesPlaceholder(command, names[command]))
		}
	}
	return Undo{}
}

func (ps *planState) hasNoStatefulSets() bool {
	return !slices.ContainsFunc(ps.allPools(), func(p *pool) bool { return p.live != nil })
}

// undoInstallation suggests deleting the data only if there was certainly none before: no PVC and no unavailable cluster.
func (ps *planState) undoInstallation(p *Plan) Undo {
	hasPVCs := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return len(s.PVCs) > 0 })
	if !p.Lifecycle().IsNew() || hasPVCs || ps.hasUnavailableCluster() {
		return Undo{Command: undoReinstall}
	}
	return Undo{Command: fillNamesPlaceholder(undoInstall, []string{p.Deployment})}
}

// undoArgument returns the step's value for {names} in the command.
func (s Step) undoArgument(command string) string {
	if strings.HasPrefix(command, "quorate region ") {
		return s.Region
	}
	return s.Cluster
}

func fillNamesPlaceholder(command string, names []string) string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	slices.Sort(names)
	return strings.ReplaceAll(command, "{names}", strings.Join(slices.Compact(names), " "))
}

// undoWithCommand returns the command with its preconditions. A rollback needs a recorded successful run with different pod templates or
// replica counts.
func (ps *planState) undoWithCommand(p *Plan, command string) Undo {
	revert, synced := Undo{Command: "quorate apply", First: "restore the previous values in the topology"}, ps.rollsOutSyncedChange()
	if synced {
		revert = Undo{Command: "quorate apply --wait-for-sync", First: "revert the commit"}
	}
	if strings.HasSuffix(command, needsTopologyRevertMarker) {
		if len(p.Objects) > 0 && !slices.ContainsFunc(p.Objects, func(o ObjectChange) bool { return !ps.recreatesDeletedObject(p, o) }) {
			return Undo{} // the plan only recreates objects that were deleted outside quorate
		}
		return revert
	}
	if command != undoUpdate {
		return Undo{Command: command}
	}
	if ps.IsRollback {
		return Undo{Command: "quorate apply --reapply"}
	}
	if why := ps.irreversibleUpgradeReason(); why != "" {
		return Undo{Final: []string{why}}
	}
	votes := regions.NewStateQuorum(ps.Topology, ps.unavailableClusters())
	if synced || !votes.HasRollbackTarget(ps.clusterStates, ps.Topology, RollbackDigest(ps.Topology, ps.Desired), ps.Now,
		load.ParseRecorded) {
		return revert
	}
	out := Undo{Command: command}
	if p.runsHook(HookStartRollbackWindow) {
		out.Within = ps.Topology.Spec.Rollout.FinalizeAfter
	}
	return out
}

// irreversibleUpgradeReason explains why a completed update cannot be rolled back: the profile warns about minor upgrades, and the
// database has no finalization to delay. It is empty for all other updates.
func (ps *planState) irreversibleUpgradeReason() string {
	if rules := ps.Profile.Upgrade; rules.MinorUpgradeAdvice == "" || rules.Finalization != nil {
		return ""
	}
	for _, u := range ps.imageChanges() {
		before, after := semver.MajorMinor(profiles.ImageVersion(u.from)), semver.MajorMinor(profiles.ImageVersion(u.to))
		if before != "" && semver.Compare(before, after) < 0 {
			return ps.Profile.Name + " cannot be downgraded to " + before + " once all replicas run " + after
		}
	}
	return ""
}

// recreatesDeletedObject reports whether the object existed before and was deleted, possibly with its cluster's state ConfigMap.
func (ps *planState) recreatesDeletedObject(p *Plan, o ObjectChange) bool {
	return o.Action == ActionCreate && (slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.Cluster == o.Cluster && s.Payload.Missing
	}) || slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return s.Cluster == o.Cluster && slices.Contains(s.Stored.Inventory, o.Object)
	}))
}

// isScaleUp reports whether a step adds new members, as opposed to installing or recovering replicas.
func (p Payload) isScaleUp() bool {
	return p.Wave > 0 || p.Condition == ConditionReady && !p.Missing && !p.Together
}

func (s Step) isScaleUp() bool {
	return s.Traits().Replicas == EffectAdds && s.Traits().Undo == undoUpdate
}
