package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// installVoters raises a new database's replication factor to survive.voters, if its default is lower.
func installVoters(pic *picture, d *draft) {
	how, want := pic.Profile.Hooks.Replication, pic.Topology.Spec.Survive.Voters
	if how != nil && want > how.Fresh && len(pic.wanted()) >= want {
		d.link(votersStep(want, how.Fresh))
	}
}

func votersStep(want, now int) Step {
	return Step{
		ID: "replication", Kind: KindHook, Summary: fmt.Sprintf("Set replication factor to %d", want),
		Why:     fmt.Sprintf("the survival goal needs %d voters, but the database is configured with %d", want, now),
		Payload: Payload{Hook: HookReplication, Voters: want},
	}
}

// isReplicationFactorTooLow reports whether the database's default rule has fewer voters than survive.voters.
func (pic *picture) isReplicationFactorTooLow() bool {
	how := pic.Profile.Hooks.Replication
	return how != nil && len(pic.Replication) > 0 && regions.VotersOf(pic.Replication, how.Default) < pic.Topology.Spec.Survive.Voters
}

// raiseVoters raises the replication factor before any replica goes down. If the plan has nothing else to do it only adds a note, because
// the change copies data.
func raiseVoters(pic *picture, d *draft) {
	want := pic.Topology.Spec.Survive.Voters
	updates := len(pic.outdatedReplicas().update) > 0
	switch {
	case !pic.isReplicationFactorTooLow(), pic.spreading:
	case (updates || pic.addsReplicas()) && putOffWhileSilent(pic, d, votersStep(want,
		regions.VotersOf(pic.Replication, pic.Profile.Hooks.Replication.Default))):
	case updates && len(d.members.Layout.Members) >= want:
		addVoters(pic, d)
		countRaised(pic, d)
	case !updates && !pic.addsReplicas():
		d.note(fmt.Sprintf("the database keeps %d voting replicas of %s, but survive.voters is %d. The next update or scale-up raises "+
			"the replication factor", regions.VotersOf(pic.Replication,
			pic.Profile.Hooks.Replication.Default), pic.Profile.Hooks.Replication.Default, want))
	}
}

// raiseVotersFirst raises it during a multi-region expansion, after the new regions are added and before surplus replicas are removed.
func raiseVotersFirst(pic *picture, d *draft) {
	if pic.spreading && pic.isReplicationFactorTooLow() && len(pic.wanted()) >= pic.Topology.Spec.Survive.Voters &&
		!putOffWhileSilent(pic, d, votersStep(pic.Topology.Spec.Survive.Voters,
			regions.VotersOf(pic.Replication, pic.Profile.Hooks.Replication.Default))) {
		addVoters(pic, d)
	}
}

// raiseVotersLate raises it once the plan has added enough replicas.
func raiseVotersLate(pic *picture, d *draft) {
	early := d.plan.runs(HookReplication)
	if pic.isReplicationFactorTooLow() && !pic.incomplete() && !early && pic.addsReplicas() &&
		len(pic.wanted()) >= pic.Topology.Spec.Survive.Voters {
		addVoters(pic, d)
	}
}

func (pic *picture) addsReplicas() bool {
	return slices.ContainsFunc(pic.pools(), func(p *pool) bool { return !p.site.away() && p.want > p.members })
}

func addVoters(pic *picture, d *draft) {
	step := votersStep(pic.Topology.Spec.Survive.Voters, regions.VotersOf(pic.Replication, pic.Profile.Hooks.Replication.Default))
	d.link(step)
	checkHealth(pic, d, step.ID)
}

// countRaised computes the fault tolerance of all disruptive steps with the raised replication factor. A factor that is raised late
// counts only for the next plan, because a run applies the same rules to all its steps.
func countRaised(pic *picture, d *draft) {
	d.members.Layout.Replication = pic.raisedReplicationRules()
	d.plan.Promise.Replication = d.members.Layout.Replication
}

func (pic *picture) raisedReplicationRules() []regions.Replication {
	rules := slices.Clone(pic.Replication)
	for i := range rules {
		if rules[i].Of == pic.Profile.Hooks.Replication.Default {
			rules[i].Voters = pic.Topology.Spec.Survive.Voters
		}
	}
	return regions.Kinds(rules)
}
