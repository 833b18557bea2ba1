package planner

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// An upgrade restart is one that only a new version of quorate calls for. The user has not asked for it, so it is deferred unless the
// database is in steady state.

// upgradeRestartCondition is the DeferredStep.Until of an upgrade restart.
const upgradeRestartCondition = "the database is in steady state"

// hasUpgradeRestart reports whether an upgrade restart is due, even if it is deferred.
func (ps *planState) hasUpgradeRestart() bool {
	return len(ps.membersLackingFixes())+len(ps.pendingPodDefaults()) > 0
}

// upgradeRestartEvidence returns the queries of upgradeRestartObstacle and memberToRestartInstead.
func (ps *planState) upgradeRestartEvidence() []evidence.Kind {
	if !ps.stage.IsInstalled() || ps.Offline || !ps.hasUpgradeRestart() {
		return nil
	}
	return slices.Concat(onlyIf(ps.Profile.Hooks.HealthCheck != nil, evidence.Health), ps.archiveEvidence(),
		onlyIf(ps.Profile.Import != nil, evidence.Imports), backupEvidence(ps, nil, Step{}),
		onlyIf(len(ps.Configuration.Restarts()) > 0 && ps.Profile.Hooks.LeadershipTransfer != nil, evidence.Leadership),
		onlyIf(ps.enablesDataChecks(), evidence.Hashes))
}

// The conditions of steps that a failed comparison defers.
const (
	leaderQueryCondition  = "the leader can be queried"
	replicaQueryCondition = "the running replicas can be queried"
)

// FailedQueriesOfDeferredSteps returns the failed queries for which the plan may have deferred a step, apart from those in Plan.Unknown.
func FailedQueriesOfDeferredSteps(in Input, plan *Plan) []evidence.Kind {
	queriesOf := map[string][]evidence.Kind{
		upgradeRestartCondition: {evidence.Health, evidence.Archive, evidence.Imports, evidence.Configuration, evidence.Hashes},
		leaderQueryCondition:    {evidence.Accounts},
		replicaQueryCondition:   {evidence.Configuration},
	}
	queries := lists.FlatMap(plan.Held, func(h DeferredStep) []evidence.Kind { return queriesOf[h.Until] })
	return lists.Filter(queries, func(kind evidence.Kind) bool { return in.Evidence[kind].Status == evidence.Failed })
}

// upgradeRestartObstacle returns why an upgrade restart must be deferred, or "". A query that has not run, or that the plan's role may not
// run, is left to the engine, which plans again under the lock.
func (ps *planState) upgradeRestartObstacle() string {
	return texts.SafeLine(cmp.Or(ps.describeDownMember(), ps.describeFailingArchive(), ps.describeUnfinishedImport(),
		ps.describeRequiredBackup()))
}

func (ps *planState) describeDownMember() string {
	for _, s := range ps.clusters {
		switch s.unavailable {
		case "":
		case ReasonEvacuated:
			return "region " + s.region + " is evacuated"
		default:
			return "cluster " + s.name + " is unavailable"
		}
	}
	members := lists.FlatMap(ps.inScope(memberPools).allPools(), func(p *pool) []regions.ReplicaID { return p.firstReplicas(p.members) })
	down := lists.Filter(members, func(id regions.ReplicaID) bool { return !ps.isReady(id) || slices.Contains(ps.Health.Unhealthy, id) })
	switch {
	case len(down) == 1 && ps.isRestartingForInterruptedRun(down[0]):
		return ""
	case len(down) > 0:
		return joinIDs(down) + " " + isOrAre(len(down)) + " down or unhealthy"
	case ps.Health.FailsEverywhere:
		return "the health check fails: " + ps.Health.Problem
	}
	return ps.describeFailedQuery(evidence.Health)
}

// isRestartingForInterruptedRun reports whether a run has stopped before its final health check, and the member's pod is being recreated
// or has only just started. The plan waits for such a member before it restarts another.
func (ps *planState) isRestartingForInterruptedRun(id regions.ReplicaID) bool {
	p, r := ps.findPool(id), ps.observe(id)
	if ps.unverifiedRun() == "" || id.Ordinal >= p.liveReplicas() || r.IsFailing() || p.isOnFailedNode(id.Ordinal) {
		return false
	}
	return !r.IsRunning() || ps.Now.Sub(r.ReadinessChanged()) < replicas.StartupGrace
}

func (ps *planState) describeFailingArchive() string {
	switch primary := ps.Archive.Primary(""); {
	case !ps.archives():
		return ""
	case primary != nil && primary.Failing:
		return "archiving fails in " + primary.Replica.String()
	case primary == nil && ps.Evidence.IsKnown(evidence.Archive):
		return "cannot determine whether archiving works"
	}
	return ps.describeFailedQuery(evidence.Archive)
}

func (ps *planState) describeUnfinishedImport() string {
	if len(ps.UnfinishedImports) > 0 {
		return "the import of " + joinWithAnd(ps.UnfinishedImports) + " is unfinished"
	}
	return ps.describeFailedQuery(evidence.Imports)
}

func (ps *planState) describeRequiredBackup() string {
	maxAge, isAssumed := ps.Topology.Spec.Rollout.MaxBackupAge(), ps.Backup.Problem != "" && slices.Contains(ps.AssumeSafe, checkBackup)
	if maxAge == 0 || !ps.Backup.WasQueried || isAssumed {
		return ""
	}
	if message, _ := describeMissingBackup(ps, maxAge); message != "" {
		return "rollout.requireBackup is not met: " + message
	}
	return ""
}

func (ps *planState) describeFailedQuery(kind evidence.Kind) string {
	result := ps.Evidence[kind]
	if result.Status == evidence.Failed || result.Status == evidence.Forbidden && len(ps.QueriesSkippedIn) > 0 {
		return "cannot read " + kind.Description() + ": " + result.Cause
	}
	return ""
}
