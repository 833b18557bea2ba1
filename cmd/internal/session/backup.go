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

// backupPatience is how long the command of rollout.backupCommand may take.
const backupPatience = time.Minute

// AskDataVersion asks the database for the version of its data, whatever is planned.
func (w *Clusters) AskDataVersion(ctx context.Context, observed []planner.Observation) {
	in := w.Input(observed)
	if how := in.Commands().Upgrade.Finalization; how != nil {
		w.Given.DataVersion = w.database().DataVersion(ctx, in, how.Version)
	}
}

// askBackup finds out when the latest backup ended, if rollout.requireBackup demands one for this plan.
func (w *Clusters) askBackup(ctx context.Context, observed []planner.Observation) {
	w.Given.Backup = planner.Backup{Waived: w.TakesBack != ""}
	if planner.NeedsBackup(w.Input(observed)) {
		w.findBackup(ctx, observed)
	}
}

// askBackupForDrill does so for a drill, which needs a backup even if the topology changes nothing.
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
		if mayNotAsk(err) && !w.RunsPrograms { // those who only look may have fewer rights than those who run the plan
			w.Given.Backup.Forbidden = true
			return
		}
	}
	w.Given.Backup.Asked = true
	if err != nil {
		w.Given.Backup.Problem = err.Error()
	}
}

// mayNotAsk tells whether these credentials may not run commands in a pod. A server's refusal to upgrade a connection has
// no error type, so its text has to do.
func mayNotAsk(err error) bool {
	_, forbidden := errors.AsType[*kube.Forbidden](err)
	return forbidden || err != nil && strings.Contains(err.Error(), "unable to upgrade connection") &&
		strings.Contains(err.Error(), "is forbidden: ")
}

// askLatestBackup asks the database when its latest backup ended. The time is zero if it has none.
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

// runBackupCommand runs the topology's own command, in the directory of the topology file. The last line that it prints counts.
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
