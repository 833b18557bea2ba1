package planner

import (
	"fmt"
	"strings"
	"time"
)

// Backup describes the database's latest backup.
type Backup struct {
	Asked   bool      // rollout.requireBackup is set, and the database or rollout.backupCommand was queried
	Ended   time.Time // when it finished; zero if there is none or it is unknown
	Problem string    // why it is unknown
	Waived  bool      // the run is a rollback, which needs no backup
	// These fields are set if planning skipped the check, so that the run has to make it.
	Unasked   []string // rollout.backupCommand, if it was not run
	Forbidden bool     // no permission to query the database
}

// NeedsBackup reports whether rollout.requireBackup applies to the plan's updates.
func NeedsBackup(in Input) bool {
	return in.Topology.Spec.Rollout.RequireBackupDuration() > 0 && !in.Backup.Waived && len(newPicture(in).outdatedReplicas().update) > 0
}

// refuseWithoutBackup refuses updates if the latest backup is older than rollout.requireBackup allows. Repairs are still allowed.
func refuseWithoutBackup(pic *picture, d *draft) {
	most := pic.Topology.Spec.Rollout.RequireBackupDuration()
	if most == 0 || pic.Backup.Waived || !d.plan.Has(func(t Traits) bool { return t.Backup }) {
		return
	}
	if !pic.Backup.Asked {
		noteUnasked(pic.Backup, d)
		return
	}
	message, hint := "", "back up the database, then re-run the command"
	switch ended := pic.Backup.Ended; {
	case pic.Backup.Problem != "":
		message = "cannot determine the time of the latest backup: " + pic.Backup.Problem
		hint = "check that the database can be queried, or set rollout.backupCommand to a command that prints the time of the latest " +
			"backup. Then re-run the command"
	case ended.IsZero():
		message = "the database has no backup"
	case pic.Now.Sub(ended) > most:
		message = fmt.Sprintf("the latest backup finished at %s (%s ago)", ended.UTC().Format(time.RFC3339),
			pic.Now.Sub(ended).Round(time.Minute))
	default:
		return
	}
	d.refuse(Refusal{
		Code: "no-backup", Message: fmt.Sprintf("%s; rollout.requireBackup requires a backup from the last %s", message,
			pic.Topology.Spec.Rollout.RequireBackup),
		Hint: hint,
	})
}

// noteUnasked notes that the run will make the backup check. The topology may be untrusted, so planning runs no program that it names.
func noteUnasked(b Backup, d *draft) {
	switch {
	case len(b.Unasked) > 0:
		words := make([]string, len(b.Unasked))
		for i, word := range b.Unasked {
			words[i] = ShellWord(valueText(word))
		}
		d.plan.Unasked = append(d.plan.Unasked, "rollout.backupCommand")
		d.note("the latest backup was not checked, because planning does not execute commands from the topology file. Before making " +
			"changes, the run executes rollout.backupCommand: " + strings.Join(words, " ") + ". To check now, pass --run-backup-command")
	case b.Forbidden:
		d.plan.Unasked = append(d.plan.Unasked, "rollout.requireBackup")
		d.note("the latest backup was not checked: no permission to exec into the database pods. The run checks it before making " +
			"changes (rollout.requireBackup)")
	}
}
