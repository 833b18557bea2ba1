package session

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/extcommand"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const backupCommandTimeout = time.Minute

// findLatestBackup runs rollout.backupCommand if the user allows that, or else reads the time from the state ConfigMaps or the database.
func (w *Clusters) findLatestBackup(ctx context.Context, in planner.Input) (backup planner.Backup) {
	var err error
	switch command := w.Topology.Spec.Rollout.BackupCommand; {
	case len(command) > 0 && !w.AllowPrograms:
		return planner.Backup{SkippedCommand: command}
	case len(command) > 0:
		backup.Finished, err = w.runBackupCommand(ctx, command)
	case w.Profile.Snapshots != nil:
		backup.Finished, err = w.recordedBackupTime(in.Observed)
	case in.ReadOnly:
		return backup
	default:
		backup.Finished, err = w.collector().DatabaseBackupTime(ctx, in)
		if isForbidden(err) && !w.AllowPrograms { // the user who plans may have fewer permissions than the one who applies
			return planner.Backup{Forbidden: true}
		}
	}
	if backup.WasQueried = true; err != nil {
		backup.Problem = err.Error()
	}
	return backup
}

// recordedBackupTime returns the time of the latest qualifying `quorate backup create`, or the zero time if there is none.
func (w *Clusters) recordedBackupTime(observed []planner.Observation) (time.Time, error) {
	states := planner.ReachableStates(observed)
	id, err := regions.RecordedDatabaseID(states)
	if err != nil {
		return time.Time{}, err
	}
	return w.votingClusters().LatestQualifyingBackup(states, id, w.Now()), nil
}

// isForbidden reports whether err is an authorization failure, or a command that quorate itself denied. A rejected exec connection upgrade
// has no error type, so it is matched by text.
func isForbidden(err error) bool {
	_, forbidden := errors.AsType[*kube.Forbidden](err)
	forbidden = forbidden || errors.Is(err, regions.ErrProfileNotApproved) || errors.Is(err, errQueriesDisabled)
	return forbidden || err != nil && strings.Contains(err.Error(), "unable to upgrade connection") &&
		strings.Contains(err.Error(), "is forbidden: ")
}

// runBackupCommand runs rollout.backupCommand in the topology file's directory and parses its last line of output.
func (w *Clusters) runBackupCommand(ctx context.Context, argv []string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, backupCommandTimeout)
	defer cancel()
	cmd := extcommand.Command(ctx, filepath.Dir(w.File), secretEnvVars(w.Topology), argv...)
	var stdout, stderr extcommand.OutputTail
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("timed out after %s", backupCommandTimeout)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("rollout.backupCommand %s: %w%s", argv[0], err, stderr.ErrorSuffix())
	}
	finished, err := dboutput.ReadTime(extcommand.LastLine(string(stdout)))
	if err != nil {
		return time.Time{}, fmt.Errorf("rollout.backupCommand %s: %w", argv[0], err)
	}
	return finished, nil
}
