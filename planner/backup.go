package planner

import (
	"fmt"
	"strings"
	"time"
)

// Backup says what is known about the database's latest backup.
type Backup struct {
	Asked   bool      // rollout.requireBackup asks for a backup, and the database or rollout.backupCommand was asked for the latest one
	Ended   time.Time // zero: there is none, or it is not known
	Problem string    // why it is not known
	Waived  bool      // the run goes back to what was there before, so it does not wait for a backup
	// Set if the plan is only looked at, so that the run has to find out:
	Unasked   []string // rollout.backupCommand, if it was not run
	Forbidden bool     // the database was not asked, because the rights for it are missing
}

// NeedsBackup reports whether rollout.requireBackup asks for a backup before the plan's updates.
func NeedsBackup(in Input) bool {
	return in.Topology.Spec.Rollout.RequireBackupDuration() > 0 && !in.Backup.Waived && len(newPicture(in).outdatedReplicas().update) > 0
}

// refuseWithoutBackup refuses to update replicas if the latest backup is older than rollout.requireBackup allows. Replicas that
// are down are repaired all the same.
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

// noteUnasked says what was not asked for the latest backup although the run will depend on it. The topology may come from
// anybody, so looking at a plan runs no program that it names.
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
