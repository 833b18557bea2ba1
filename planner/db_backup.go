package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
)

// Backup describes the database's latest backup.
type Backup struct {
	WasQueried bool      // rollout.requireBackup is set, and the database or rollout.backupCommand was queried
	Finished   time.Time // when it finished; zero if there is none or it is unknown
	Problem    string    // why it is unknown
	Waived     bool      // the run is a rollback, which needs no backup
	// These fields are set if planning skipped the check, so that the run has to make it.
	SkippedCommand []string // rollout.backupCommand, if it was not run
	Forbidden      bool     // no permission to query the database
}

// NeedsBackup reports whether rollout.requireBackup applies to the plan's updates.
func NeedsBackup(in Input) bool {
	return in.Topology.Spec.Rollout.MaxBackupAge() > 0 && !in.Backup.Waived && len(newPlanState(in).outdatedReplicas().update) > 0
}

// refuseWithoutBackup refuses the steps if the latest backup is older than rollout.requireBackup allows. If the plan also repairs replicas,
// it only defers them.
func refuseWithoutBackup(ps *planState, b *planBuilder, steps []Step) {
	maxAge := ps.Topology.Spec.Rollout.MaxBackupAge()
	if maxAge == 0 || ps.Backup.Waived || ps.Backup.Problem != "" && slices.Contains(ps.AssumeSafe, checkBackup) {
		return
	}
	if !ps.Backup.WasQueried {
		noteBackupNotChecked(ps.Backup, b)
		return
	}
	message, hint := describeMissingBackup(ps, maxAge)
	if message == "" {
		return
	}
	message += "; rollout.requireBackup requires a backup from the last " + ps.Topology.Spec.Rollout.RequireBackup
	if ps.Backup.Problem != "" {
		hint += ". If this change is what repairs the backups, re-run the command with --assume-safe " + checkBackup
	} else if ps.Topology.Spec.Archive != nil {
		hint += ". If backups fail until this change is applied, remove rollout.requireBackup for this run"
	}
	if !slices.ContainsFunc(b.plan.Steps, func(s Step) bool { return s.Payload.Repairs }) {
		b.addRefusal(Refusal{Code: "no-backup", Message: message, Hint: hint})
		return
	}
	for _, s := range steps {
		b.holdBack(s, DeferredStep{Reason: texts.SafeLine(message), Until: "there is a recent backup", Check: checkBackup})
	}
	b.addNote("this run only repairs the sick replicas. For the deferred steps, " + hint)
}

// describeMissingBackup returns an empty message if the latest backup is at most maxAge old.
func describeMissingBackup(ps *planState, maxAge time.Duration) (message, hint string) {
	hint = backupHint(ps.Input) + ", then re-run the command"
	switch ended := ps.Backup.Finished; {
	case ps.Backup.Problem != "":
		message = "cannot determine the time of the latest backup: " + ps.Backup.Problem
		hint = "check that the database can be queried, or set rollout.backupCommand to a command that prints the time of the latest " +
			"backup. Then re-run the command"
	case ended.IsZero() && usesRecordedBackups(ps.Input):
		message = "no backup of this database is recorded in a majority of clusters (only a backup to a file, from a member with a " +
			"quorum, counts)"
	case ended.IsZero():
		message = "the database has no backup"
	case ps.Now.Sub(ended) > maxAge:
		message = fmt.Sprintf("the latest backup finished at %s (%s ago)", ended.UTC().Format(time.RFC3339),
			ps.Now.Sub(ended).Round(time.Minute))
	}
	return message, hint
}

// usesRecordedBackups reports whether `quorate backup create` satisfies rollout.requireBackup.
func usesRecordedBackups(in Input) bool {
	return in.Profile.Snapshots != nil && len(in.Topology.Spec.Rollout.BackupCommand) == 0
}

// backupHint says how to satisfy rollout.requireBackup.
func backupHint(in Input) string {
	if usesRecordedBackups(in) {
		return "back up the database with `quorate backup create FILE`"
	}
	if in.Topology.Spec.Archive != nil {
		return "back up the database with `quorate backup create`"
	}
	return "back up the database"
}

// noteBackupNotChecked notes that the run will make the backup check. The topology may be untrusted, so planning runs no program that it
// names.
func noteBackupNotChecked(backup Backup, b *planBuilder) {
	switch {
	case len(backup.SkippedCommand) > 0:
		words := make([]string, len(backup.SkippedCommand))
		for i, word := range backup.SkippedCommand {
			words[i] = ShellQuote(formatValue(word))
		}
		b.plan.SkippedFields = append(b.plan.SkippedFields, "rollout.backupCommand")
		b.addNote("the latest backup was not checked, because planning does not execute commands from the topology file. Before making " +
			"changes, the run executes rollout.backupCommand: " + strings.Join(words, " ") + ". To check now, pass --run-backup-command")
	case backup.Forbidden:
		b.plan.SkippedFields = append(b.plan.SkippedFields, "rollout.requireBackup")
		b.addNote("the latest backup was not checked: no permission to exec into the database pods. The run checks it before making " +
			"changes (rollout.requireBackup)")
	}
}

func backupEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Topology.Spec.Rollout.MaxBackupAge() > 0 && !ps.Backup.Waived && ps.stage.IsInstalled(), evidence.Backup)
}
