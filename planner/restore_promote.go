package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file has the parts of `quorate recover` that differ for a profile with an archive. The survivors bootstrap as in an installation,
// and one of them initialises the database from a copy of its previous volume (docs/decisions/postgresql.md).

const hintRestoreArchive = "restore the archive into a new deployment with `quorate backup restore`"

// promotesSurvivor reports whether a recovery works that way.
func (ps *planState) promotesSurvivor() bool { return ps.Profile.Archive != nil }

// compareSurvivorWithArchive shows what the recovery will keep, and refuses if the user has to choose.
func (r *recoveryPlanner) compareSurvivorWithArchive(op *restoreOperation, b *planBuilder) {
	ps := op.planState
	b.addNote("acknowledged commits may be lost: a commit needs only one standby, which may have been in a lost region")
	if op.isStaged() {
		return // a running replica now belongs to the recovered database
	}
	id, _ := PreviousDatabaseID(ps.clusterStates) // checked by refuseRebuildWithoutSource
	reports := r.readableSurvivors(ps)
	if refusePossibleFailover(ps, reports, b) {
		return
	}
	best := reports.MostRecent(id)
	if best == nil {
		b.addNote("no running survivor reported its position. The run reads the volumes, and stops if they have diverged from the archive")
		return
	}
	text := fmt.Sprintf("the survivor %s is at %s", best.Replica, best.Position)
	switch {
	case best.RepositoryError != "":
		b.addRefusal(Refusal{
			Code: "repository-unreachable", Message: "cannot read the archive: " + texts.SafeLine(best.RepositoryError),
			Hint: "restore access to the repository, which may have later commits. To recover without them, pass --skip-archive",
		})
	case best.Archive == nil:
		b.addNote(text + ". No archived log is replayed")
	case best.Diverged:
		r.chooseDivergedSide(best, text, b)
	default:
		b.addNote(fmt.Sprintf("%s, and the archive ends by %s. Any newer archived log is replayed", text, best.Archive))
	}
}

// chooseDivergedSide refuses unless the user has chosen a side that can be restored. text describes the survivor.
func (r *recoveryPlanner) chooseDivergedSide(best *archive.Report, text string, b *planBuilder) {
	restoresArchive := r.Archive.Prefer == archive.SideArchive
	switch {
	case r.Archive.Prefer == "":
		b.addRefusal(Refusal{
			Code: "diverged", Hint: archive.Hint("diverged"),
			Message: fmt.Sprintf("%s, but the archive has diverged from it, and ends by %s", text, best.Archive),
		})
	case restoresArchive && !best.Restorable:
		b.addRefusal(Refusal{
			Code: "no-backup", Message: "the end of the archive cannot be restored, because it has no backup without a later gap",
			Hint: "re-run the command with --prefer survivor",
		})
	case restoresArchive && best.OnlyDamaged && !r.Archive.AllowDamaged:
		b.addRefusal(Refusal{
			Code: archive.CodeDamagedBackup, Message: "every backup that reaches the end of the archive has corrupt pages",
			Hint: "re-run the command with --prefer survivor, or accept the corrupt pages with --allow-damaged-backup",
		})
	default:
		b.addNote(fmt.Sprintf("%s, and the archive ends by %s. The %s is kept", text, best.Archive, r.Archive.Prefer))
	}
}

func (r RecoveryRequest) readableSurvivors(ps *planState) archive.Reports {
	return lists.Filter(ps.Survivors, func(s archive.Report) bool { return !slices.Contains(r.SkipVolumes, s.Replica) })
}

// refusePossibleFailover refuses, and returns true, if the database may still promote a survivor without losing a commit.
func refusePossibleFailover(ps *planState, reports archive.Reports, b *planBuilder) bool {
	defer b.attributeTo(checkLostClusters)()
	if at := slices.IndexFunc(reports, func(s archive.Report) bool { return s.FailsOver }); at >= 0 {
		b.addRefusal(Refusal{
			Code: codeHasQuorum, Cluster: reports[at].Replica.Cluster,
			Message: reports[at].Replica.String() + " has every acknowledged commit and a quorum, so the database promotes it by itself",
			Hint:    "wait a minute for the failover. If there is still no primary, run `quorate status`",
		})
		return true
	}
	for _, answered := range ps.survivorReports() {
		if !answered.Unqueried && !slices.ContainsFunc(ps.Survivors, func(s archive.Report) bool { return s.Replica == answered.Replica }) {
			b.addRefusal(Refusal{
				Code: codeQuorumUnknown, Cluster: answered.Replica.Cluster,
				Message: fmt.Sprintf("cannot check whether the database promotes %s by itself: %s", answered.Replica,
					texts.SafeLine(cmp.Or(ps.Evidence[evidence.Survivors].Cause, "its query failed"))),
				Hint: "re-run the command. If the query waits for the repository, pass --skip-archive",
			})
			return true
		}
	}
	return false
}

func (r RecoveryRequest) archiveEvidence(ps *planState) []evidence.Kind {
	return append(onlyIf(ps.promotesSurvivor() && r.Operation == OperationRecover, evidence.Survivors),
		onlyIf(ps.promotesSurvivor() && ps.stage.IsInstalled(), evidence.Archive)...)
}

// addBootstrapSteps lets the stopped survivors start with new volumes for their sidecars.
func (op *restoreOperation) addBootstrapSteps(b *planBuilder) {
	if !op.switches() {
		return // an earlier run did, and the list may be closed again
	}
	b.addParallel(lists.Map(op.clusters, func(s *targetCluster) Step {
		return Step{
			ID: s.name + "/open", Kind: KindMemberList, Cluster: s.name, Region: s.region,
			Summary: "Enable database bootstrap in " + s.name, Why: "a new group rejects the lost members",
			Payload: Payload{Bootstraps: true, Recovers: op.id},
		}
	}))
}

// addPromotionSteps run between the start of the survivors and the end of their bootstrap.
func (r *recoveryPlanner) addPromotionSteps(op *restoreOperation, b *planBuilder) {
	b.chainStep(Step{
		ID: "restore/promote", Kind: KindHook, Summary: "Replay the log, and promote the most recent survivor",
		Why:     "the database continues as a new generation, with new credentials for its members",
		Payload: Payload{Hook: HookPromote, Archive: &archive.Request{Operation: archive.Recover, RecoveryOptions: r.Archive}},
	})
	op.addReadySteps(b)
	b.addParallel(lists.Map(op.clusters, func(s *targetCluster) Step {
		step := disableBootstrapStep(s, "close")
		step.Payload.Reported = true
		return step
	}))
	switch {
	case r.Archive.AllowSingleCopy:
		b.addNote("until a standby has caught up, commits are acknowledged with a single copy, because you passed --allow-single-copy")
	case len(op.members) == 1:
		b.addNote("commits wait until you have added a standby. To acknowledge them with a single copy meanwhile, pass --allow-single-copy")
	}
}

// finishPromotion follows the end of the recovery, so that a repository that is down does not keep a standby from being added. It also
// lets the user accept a single copy later.
func (r *recoveryPlanner) finishPromotion(ps *planState, b *planBuilder) {
	if ps.promotesSurvivor() && !b.plan.Recovery.ReplacesData && len(b.plan.Recovery.Stopped) == 0 && ps.unverifiedRun() != "" {
		addHealthCheck(ps, b, "") // an earlier run was killed just before its end
	}
	primary := ps.Archive.Primary(ps.databaseID())
	if r.Archive.AllowSingleCopy && !b.plan.Recovery.ReplacesData && primary != nil && primary.SingleCopy == archive.CommitsBlocked {
		b.chainStep(Step{
			ID: "single-copy", Kind: KindHook, Summary: "Acknowledge commits with a single copy", Why: "until a standby has caught up",
			Payload: Payload{
				Hook: HookPromote, Targets: []regions.ReplicaID{primary.Replica},
				Archive: &archive.Request{Operation: archive.Recover, RecoveryOptions: r.Archive},
			},
		})
	}
	if ps.archives() && !r.Archive.SkipArchive && (b.plan.Recovery.ReplacesData || ps.Archive.NeedBackup()) {
		addFirstBackupStep(b)
	}
}
