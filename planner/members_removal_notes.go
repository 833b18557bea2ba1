package planner

import (
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// StopsOnPause reports whether the step starts to remove or replace a member. A paused run that has such a step left exits and releases
// the lock instead of waiting for `quorate resume`.
func (s Step) StopsOnPause() bool {
	return s.Traits().Final != "" && (s.Payload.Replaces || removesMember(s))
}

// removesMember reports whether the step removes members from the database, including the old member of a replaced replica.
func removesMember(s Step) bool {
	return s.Traits().Replicas == EffectChangesMembership && s.Traits().ChangesMemberCount
}

// noteRemovalEffects adds notes on how a removal interacts with a pause and with node maintenance.
func noteRemovalEffects(ps *planState, b *planBuilder) {
	if by := regions.ActivePause(ps.clusterStates); by != nil && slices.ContainsFunc(b.plan.Steps, Step.StopsOnPause) {
		b.addNote(texts.SafeLine(by.Reason()) + ". Run `quorate resume` first. Otherwise, this run will stop before it removes or " +
			"replaces a member")
	}
	drains := slices.ContainsFunc(b.plan.Steps, func(s Step) bool { return s.Traits().PreparesRemoval && s.Payload.MovesData })
	if drains || ps.removalMovesData() && slices.ContainsFunc(b.plan.Steps, removesMember) {
		b.addNote("pod evictions are blocked until the data has moved, which can take hours. Suspend managed node upgrades until this " +
			"run " +
			"has finished: EKS fails an upgrade after 15 minutes, and GKE evicts the pods after an hour")
	}
}

func (ps *planState) removalMovesData() bool {
	return ps.Profile.Members.List != nil && ps.Profile.Members.List.DataCopies != ""
}
