package planner

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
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
	undoInstall  = "quorate destroy --delete-data {names}" // {names} is the deployment
	undoReturn   = "quorate destroy"
	undoRestore  = "quorate region evacuate {names}"
	undoEvacuate = "quorate region restore {names}"
	undoUpdate   = "quorate rollback"
	undoRelease  = "quorate release --undo {names}"
	undoHold     = "quorate release {names}"
	undoTakeOver = "quorate release"
	undoDestroy  = "quorate apply"
	undoChange   = "quorate apply" + formerValues
)

// formerValues marks a command that works only after the user has reverted the topology.
const formerValues = " #"

// undoings lists first the commands that also revert the effects of later ones.
func undoings() []string {
	return []string{undoRestore, undoEvacuate, undoUpdate, undoRelease, undoHold, undoTakeOver, undoDestroy, undoChange}
}

func (pic *picture) undoInstructions(p *Plan) Undo {
	final := p.Final()
	if pic.Rotation == RotateFinish {
		final = append(final, "once the CA rotation is finished, client certificates from the old CA are rejected")
	}
	if at := slices.IndexFunc(p.Steps, Step.grows); at >= 0 && !pic.canMove() {
		final = append(final, "step \""+p.Steps[at].Summary+"\" is irreversible, because quorate cannot decommission members of this "+
			"database")
	}
	if len(final) > 0 {
		return Undo{Final: final}
	}
	names := map[string][]string{}
	for _, s := range p.Steps {
		if command := s.Traits().Undo; command != "" {
			names[command] = append(names[command], s.place(command))
		}
	}
	_, leaves := names[undoEvacuate]
	_, returns := names[undoRestore]
	switch {
	case leaves && returns, p.Has(func(t Traits) bool { return t.BringsBack && t.Whole }):
		return Undo{} // a drill reverts itself
	case !p.Destroys && (!p.Promise.InForce || pic.nowhere()):
		return pic.undoInstallation(p)
	}
	for _, command := range undoings() {
		if _, due := names[command]; due {
			return pic.undoBy(p, fill(command, names[command]))
		}
	}
	return Undo{}
}

func (pic *picture) nowhere() bool {
	return !slices.ContainsFunc(pic.pools(), func(p *pool) bool { return p.live != nil })
}

// undoInstallation suggests deleting the data only if there was certainly none before: no PVC and no unavailable cluster.
func (pic *picture) undoInstallation(p *Plan) Undo {
	disks := slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool { return len(s.Claims) > 0 })
	if p.Promise.InForce || disks || pic.incomplete() {
		return Undo{Command: undoReturn}
	}
	return Undo{Command: fill(undoInstall, []string{p.Deployment})}
}

// place returns the step's value for {names} in the command.
func (s Step) place(command string) string {
	if strings.HasPrefix(command, "quorate region ") {
		return s.Region
	}
	return s.Cluster
}

func fill(command string, names []string) string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	slices.Sort(names)
	return strings.ReplaceAll(command, "{names}", strings.Join(slices.Compact(names), " "))
}

// undoBy returns the command with its preconditions. A rollback needs a recorded successful run with different pod templates or replica
// counts.
func (pic *picture) undoBy(p *Plan, command string) Undo {
	const putBack = "restore the previous values in the topology"
	if change, byHand := strings.CutSuffix(command, formerValues); byHand {
		if len(p.Objects) > 0 && !slices.ContainsFunc(p.Objects, func(o ObjectChange) bool { return !pic.remade(p, o) }) {
			return Undo{} // the plan only recreates objects that were deleted outside quorate
		}
		return Undo{Command: change, First: putBack}
	}
	if command != undoUpdate {
		return Undo{Command: command}
	}
	if pic.GoesBack {
		return Undo{Command: "quorate apply --reapply"}
	}
	if why := pic.irreversibleUpgradeReason(); why != "" {
		return Undo{Final: []string{why}}
	}
	votes := regions.VotesOf(pic.Topology, pic.away())
	if !votes.HasWayBack(pic.answers, pic.Topology, SetsDigest(pic.Desired), pic.Now) {
		return Undo{Command: "quorate apply", First: putBack}
	}
	out := Undo{Command: command}
	if p.runs(HookUpdated) {
		out.Within = pic.Topology.Spec.Rollout.FinalizeAfter
	}
	return out
}

// irreversibleUpgradeReason explains why a completed update cannot be rolled back: the profile warns about minor upgrades, and the
// database has no finalization to delay. It is empty for all other updates.
func (pic *picture) irreversibleUpgradeReason() string {
	if rules := pic.Profile.Upgrade; rules.Minor == "" || rules.Finalization != nil {
		return ""
	}
	for _, u := range pic.imageChanges() {
		before, after := semver.MajorMinor(kustomize.VersionOf(u.from)), semver.MajorMinor(kustomize.VersionOf(u.to))
		if before != "" && semver.Compare(before, after) < 0 {
			return pic.Profile.Name + " cannot be downgraded to " + before + " once all replicas run " + after
		}
	}
	return ""
}

// remade reports whether the object existed before and was deleted, possibly with its cluster's state ConfigMap.
func (pic *picture) remade(p *Plan, o ObjectChange) bool {
	return o.Action == ActionCreate && (slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.Cluster == o.Cluster && s.Payload.Missing
	}) || slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool {
		return s.Cluster == o.Cluster && slices.Contains(s.Record.Inventory, o.Object)
	}))
}

// grows reports whether a step adds new members, as opposed to installing or recovering replicas.
func (p Payload) grows() bool { return p.Condition == ConditionReady && !p.Missing && !p.Together }

func (s Step) grows() bool { return s.Traits().Replicas == Adds && s.Traits().Undo == undoUpdate }
