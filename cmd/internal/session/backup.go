package session

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/programs"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

const backupPatience = time.Minute

// AskDataVersion queries the version of the database's data, regardless of the plan.
func (w *Clusters) AskDataVersion(ctx context.Context, observed []planner.Observation) {
	in := w.Input(observed)
	if how := in.Commands().Upgrade.Finalization; how != nil {
		w.Given.DataVersion = w.database().DataVersion(ctx, in, how.Version)
	}
}

// askBackup finds the latest backup if rollout.requireBackup applies to this plan.
func (w *Clusters) askBackup(ctx context.Context, observed []planner.Observation) {
	w.Given.Backup = planner.Backup{Waived: w.TakesBack != ""}
	if planner.NeedsBackup(w.Input(observed)) {
		w.findBackup(ctx, observed)
	}
}

// askBackupForDrill finds the latest backup for a drill, which requires one even if the topology has no changes.
func (w *Clusters) askBackupForDrill(ctx context.Context, observed []planner.Observation) {
	if w.Topology.Spec.Rollout.RequireBackupDuration() > 0 {
		w.findBackup(ctx, observed)
	}
}

func (w *Clusters) findBackup(ctx context.Context, observed []planner.Observation) {
	var err error
	switch command := w.Topology.Spec.Rollout.BackupCommand; {
	case len(command) > 0 && !w.RunsPrograms:
		w.Given.Backup.Unasked = command
		return
	case len(command) > 0:
		w.Given.Backup.Ended, err = w.runBackupCommand(ctx, command)
	case w.Given.ReadOnly:
		return
	default:
		w.Given.Backup.Ended, err = w.askLatestBackup(ctx, observed)
		if mayNotAsk(err) && !w.RunsPrograms { // the user who plans may have fewer permissions than the one who applies
			w.Given.Backup.Forbidden = true
			return
		}
	}
	w.Given.Backup.Asked = true
	if err != nil {
		w.Given.Backup.Problem = err.Error()
	}
}

// mayNotAsk reports whether err is an authorization failure. A rejected exec connection upgrade has no error type, so it is matched by
// text.
func mayNotAsk(err error) bool {
	_, forbidden := errors.AsType[*kube.Forbidden](err)
	return forbidden || err != nil && strings.Contains(err.Error(), "unable to upgrade connection") &&
		strings.Contains(err.Error(), "is forbidden: ")
}

// askLatestBackup returns when the database's latest backup finished, or the zero time if there is none.
func (w *Clusters) askLatestBackup(ctx context.Context, observed []planner.Observation) (time.Time, error) {
	hook := w.Input(observed).Commands().Hooks.Backup
	if hook == nil {
		return time.Time{}, errors.New("the database profile has no command to find the latest backup. Set rollout.backupCommand in the " +
			"topology")
	}
	stdout, err := w.database().QueryAny(ctx, w.Input(observed), *hook)
	if err != nil {
		return time.Time{}, fmt.Errorf("cannot query the database: %w", err)
	}
	return answers.ReadBackup(*hook, stdout)
}

// runBackupCommand runs rollout.backupCommand in the topology file's directory and parses its last line of output.
func (w *Clusters) runBackupCommand(ctx context.Context, argv []string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, backupPatience)
	defer cancel()
	cmd := programs.Command(ctx, filepath.Dir(w.File), secretVariables(w.Topology), argv...)
	var stdout, stderr programs.Ending
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("timed out after %s", backupPatience)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("rollout.backupCommand %s: %w%s", argv[0], err, stderr.Reason())
	}
	ended, err := answers.ReadTime(programs.LastLine(string(stdout)))
	if err != nil {
		return time.Time{}, fmt.Errorf("rollout.backupCommand %s: %w", argv[0], err)
	}
	return ended, nil
}
