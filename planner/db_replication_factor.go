package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// setInitialReplicationFactor raises a new database's replication factor to survive.voters, if its default is lower.
func setInitialReplicationFactor(ps *planState, b *planBuilder) {
	cfg, want := ps.Profile.Hooks.Replication, ps.Topology.Spec.Survive.Voters
	if cfg != nil && want > cfg.InitialVoters && len(ps.desiredReplicas()) >= want {
		b.chainStep(replicationFactorStep(want, cfg.InitialVoters))
	}
}

func replicationFactorStep(want, current int) Step {
	return Step{
		ID: "replication", Kind: KindHook, Summary: fmt.Sprintf("Set replication factor to %d", want),
		Why:     fmt.Sprintf("the survival goal needs %d voters, but the database is configured with %d", want, current),
		Payload: Payload{Hook: HookReplication, Voters: want},
	}
}

// isReplicationFactorTooLow reports whether the database's default rule has fewer voters than survive.voters.
func (ps *planState) isReplicationFactorTooLow() bool {
	cfg := ps.Profile.Hooks.Replication
	return cfg != nil && len(ps.Replication) > 0 && regions.VotersOfRule(ps.Replication, cfg.Default) < ps.Topology.Spec.Survive.Voters
}

// raiseReplicationBeforeUpdate raises the replication factor before any replica goes down. If the plan has nothing else to do it only
// adds a note, because the change copies data.
func raiseReplicationBeforeUpdate(ps *planState, b *planBuilder) {
	want := ps.Topology.Spec.Survive.Voters
	updates := len(ps.outdatedReplicas().update) > 0
	switch {
	case !ps.isReplicationFactorTooLow(), ps.expandingRegions:
	case (updates || ps.mayFinishScaleUp()) && deferIfClusterUnavailable(ps, b, replicationFactorStep(want,
		regions.VotersOfRule(ps.Replication, ps.Profile.Hooks.Replication.Default))):
	case updates && len(b.members.Layout.Members) >= want:
		raiseReplicationFactor(ps, b)
		assumeRaisedReplication(ps, b)
	case !updates && !ps.mayFinishScaleUp():
		b.addNote(fmt.Sprintf("the database keeps %d voting replicas of %s, but survive.voters is %d. The next update or scale-up raises "+
			"the replication factor", regions.VotersOfRule(ps.Replication,
			ps.Profile.Hooks.Replication.Default), ps.Profile.Hooks.Replication.Default, want))
	}
}

// raiseReplicationForNewRegions raises it during a multi-region expansion, after the new regions are added and before surplus replicas
// are removed.
func raiseReplicationForNewRegions(ps *planState, b *planBuilder) {
	if ps.expandingRegions && ps.isReplicationFactorTooLow() && len(ps.desiredReplicas()) >= ps.Topology.Spec.Survive.Voters &&
		!deferIfClusterUnavailable(ps, b, replicationFactorStep(ps.Topology.Spec.Survive.Voters,
			regions.VotersOfRule(ps.Replication, ps.Profile.Hooks.Replication.Default))) {
		raiseReplicationFactor(ps, b)
	}
}

// raiseReplicationAfterScaling raises it once the plan has added enough replicas.
func raiseReplicationAfterScaling(ps *planState, b *planBuilder) {
	early := b.plan.runsHook(HookReplication)
	if ps.isReplicationFactorTooLow() && !ps.hasUnavailableCluster() && !early && ps.mayFinishScaleUp() &&
		len(ps.desiredReplicas()) >= ps.Topology.Spec.Survive.Voters {
		raiseReplicationFactor(ps, b)
	}
}

// mayFinishScaleUp is also true after an interrupted run, which may have been an installation or a scale-up that started its last replica.
func (ps *planState) mayFinishScaleUp() bool { return ps.addsReplicas() || ps.unverifiedRun() != "" }

func (ps *planState) addsReplicas() bool {
	return slices.ContainsFunc(ps.allPools(), func(p *pool) bool { return !p.cluster.isUnavailable() && p.want > p.members })
}

func raiseReplicationFactor(ps *planState, b *planBuilder) {
	step := replicationFactorStep(ps.Topology.Spec.Survive.Voters, regions.VotersOfRule(ps.Replication,
		ps.Profile.Hooks.Replication.Default))
	b.chainStep(step)
	addHealthCheck(ps, b, step.ID)
}

// assumeRaisedReplication computes the fault tolerance of all disruptive steps with the raised replication factor. A factor that is
// raised late counts only for the next plan, because a run applies the same rules to all its steps.
func assumeRaisedReplication(ps *planState, b *planBuilder) {
	b.members.Layout.Replication = ps.raisedReplicationRules()
	b.plan.Goal.Replication = b.members.Layout.Replication
	b.lowerGoalToAchievable()
}

func (ps *planState) raisedReplicationRules() []regions.ReplicationRule {
	return regions.DistinctRules(lists.Map(ps.Replication, ps.withRaisedVoters))
}

// withRaisedVoters returns a rule as it is once the default rule, from which it may inherit, has at least survive.voters.
func (ps *planState) withRaisedVoters(rule regions.ReplicationRule) regions.ReplicationRule {
	if cmp.Or(rule.VotersFrom, rule.Of) == ps.Profile.Hooks.Replication.Default {
		rule.Voters = max(rule.Voters, ps.Topology.Spec.Survive.Voters)
	}
	return rule
}
