package planner

import (
	"slices"

	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

// This file plans the first backup of a generation, and the restore from an archive (docs/decisions/postgresql.md).

const (
	codeHasData  = "has-data"
	backupStepID = "backup"
)

func (ps *planState) archives() bool {
	return ps.Profile.Archive != nil && ps.Topology.Spec.Archive != nil
}

func (ps *planState) archiveEvidence() []evidence.Kind {
	return onlyIf(ps.archives() && ps.stage.IsInstalled() && !ps.Offline, evidence.Archive)
}

// takeFirstBackup comes last, because the replicas may first need a restart to mount the repository's Secret. A failed query counts as a
// missing backup.
func takeFirstBackup(ps *planState, b *planBuilder) {
	if !ps.archives() || !ps.appliesDatabaseSettings || ps.IsRollback || ps.stage == lifecycle.Unknown ||
		len(b.plan.Held) > 0 {
		return
	}
	if !ps.stage.IsInstalled() || ps.Archive.NeedBackup() || ps.Evidence[evidence.Archive].Status == evidence.Failed {
		addFirstBackupStep(b)
	} else if ps.Evidence[evidence.Archive].Status == evidence.Forbidden {
		b.addNote("not checked whether the repository has a usable backup, because the replicas may not be queried. If it has none, " +
			"`quorate apply` takes one")
	}
}

func archiveGapEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind { return ps.archiveEvidence() }

// refuseArchiveGap keeps the primary where it is unless archiving works. Another primary cannot archive the log that this one still holds.
func refuseArchiveGap(ps *planState, b *planBuilder, _ []Step) {
	primary, status := ps.Archive.Primary(""), ps.Evidence[evidence.Archive].Status
	message := "cannot determine whether archiving works"
	switch {
	case len(ps.archiveEvidence()) == 0, status != evidence.Known && status != evidence.Failed, primary != nil && !primary.Failing:
		return
	case b.running == nil && b.plan.TakesFirstBackup(): // it succeeds only if archiving works, and the engine checks again
		return
	case primary != nil:
		message = "archiving fails in " + primary.Replica.String()
	}
	b.addRefusal(Refusal{
		Code: checkArchiveGap, Message: message + ", so another primary could leave a gap in the archive", Hint: "repair archiving first",
	})
}

// noteArchiveGap only warns, because no commit is lost, and a restart may be what repairs archiving.
func noteArchiveGap(ps *planState, b *planBuilder) {
	if ps.Evidence[evidence.Archive].Status == evidence.NotQueried {
		return
	}
	const consequence = "another replica becomes the primary, no time from the start of that failure to the next backup can be restored"
	primary := ps.Archive.Primary("")
	mayMove := slices.ContainsFunc(b.plan.Steps, func(s Step) bool { return ps.mayMovePrimary(s, primary) })
	switch {
	case mayMove && primary == nil && b.plan.Recovery == nil:
		b.addNote("cannot determine whether archiving works. If it fails and " + consequence + ". Check `quorate status` afterwards")
	case mayMove && primary != nil && primary.Failing:
		b.addNote("archiving fails in " + primary.Replica.String() + ". If " + consequence +
			". Repair archiving first, or run `quorate backup create` afterwards")
	case ps.IsRollback && ps.Archive.NeedBackup():
		b.addNote("the repository may have no usable backup, and a rollback takes none. Run `quorate backup create` afterwards")
	}
}

// mayMovePrimary assumes that any replica is the primary if primary is nil.
func (ps *planState) mayMovePrimary(s Step, primary *archive.Report) bool {
	switch {
	case s.Traits().HistoryChange == regions.ChangeLeader:
		return true
	case primary == nil:
		return len(s.Disrupts) > 0
	default:
		return slices.Contains(s.Disrupts, primary.Replica)
	}
}

// TakesFirstBackup reports whether the plan takes a backup because the repository may have no usable one.
func (p *Plan) TakesFirstBackup() bool { return p.findStep(backupStepID) != nil }

func addFirstBackupStep(b *planBuilder) {
	b.chainStep(Step{
		ID: backupStepID, Kind: KindHook, Summary: "Take a backup, unless the repository has a usable one",
		Why:     "the archived log can be restored only from a backup",
		Payload: Payload{Hook: HookBackup, Archive: &archive.Request{Operation: archive.Backup, IfMissing: true}},
	})
}

// BuildArchiveRestore builds the plan that installs a deployment with data from its repository instead of an empty database.
func BuildArchiveRestore(in Input, source archive.Source) *Plan {
	return buildApplyRequest(in, applyRequest{Restore: &source}, true)
}

// RestoresArchive reports whether the plan initialises the database from its repository or may do so, or finishes a run that did.
func (p *Plan) RestoresArchive() bool {
	switch r := p.Request.(type) {
	case applyRequest:
		return r.Restore != nil
	case RecoveryRequest:
		return r.Archive.Prefer == archive.SideArchive
	}
	return false
}

// refuseRestoreOverData lets a restore continue on an existing database only if an unfinished run of the same request has created it.
func refuseRestoreOverData(ps *planState, b *planBuilder) {
	source, origin := ps.restoreSource, ps.Archive.Origin()
	switch {
	case source == nil:
	case !ps.stage.IsInstalled() && ps.mayBootstrap():
		b.addNote("the database is initialised with " + source.String() + " from the repository. It archives to a new generation, and " +
			"its subscriptions and scheduled jobs are disabled")
	case ps.hasUnavailableCluster():
		b.addRefusal(Refusal{
			Code: "silent-cluster", Message: "a restore needs every cluster, but " + b.plan.describeUnavailable(),
			Hint: "make the cluster available, or list other clusters in the topology",
		})
	case origin != nil && origin.Request != nil && *origin.Request == *source && ps.isInstallationUnfinished():
		b.addNote("an earlier run has already restored " + origin.String() + ". This plan finishes that run")
	default:
		message := "deployment " + b.plan.Deployment + " has a database or volumes, which a restore never overwrites"
		if origin != nil && origin.StoppedAtGap { // the run that restored it may have been killed before it could report that
			message += ". Its restore ended at a gap: " + origin.DescribeGap()
		}
		b.addRefusal(Refusal{
			Code: codeHasData, Message: message,
			Hint: archive.Hint(codeHasData) + ". To finish an interrupted restore, re-run it with exactly the same flags",
		})
	}
}

func (ps *planState) isInstallationUnfinished() bool {
	return ps.unverifiedRun() != "" || slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		runs, _ := s.Stored.Runs.List() // an unreadable history has no runs
		return s.MemberList.Bootstraps() ||
			!slices.ContainsFunc(runs, func(r regions.RunRecord) bool { return r.Outcome == regions.OutcomeDone })
	})
}
