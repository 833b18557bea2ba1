package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

// lockCmd implements `quorate lock` and `quorate unlock`.
type lockCmd struct{ *app }

func lockCommand(a *app) *cobra.Command {
	c := lockCmd{a}
	return &cobra.Command{
		Use:   "lock",
		Short: "Show which run holds the deployment lock",
		Long: "Show which run holds the deployment lock, and when the lock was last renewed.\n\n" +
			"While quorate changes a deployment, it holds a Lease in every cluster to prevent concurrent runs. The lock of a crashed " +
			"run expires within 30 seconds. A new run on the same machine takes it over immediately. With the eviction webhook, a " +
			"node drain also holds the lock while it evicts a replica.",
		Example: "  quorate lock\n  quorate lock --output json",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.showLock(cmd.Context()) },
	}
}

func (a lockCmd) showLock(ctx context.Context) error {
	w, observed, err := a.session.LoadAndObserve(ctx, false)
	if err != nil {
		return err
	}
	lock := view.NewLockReport(w.Topology.Metadata.Name, planner.ReachableStates(observed))
	if a.wantsJSON() {
		err = lock.WriteJSON(a.out)
	} else {
		lock.WriteText(a.out, a.session.Now())
	}
	return errors.Join(err, session.UnreachableError(observed))
}

func unlockCommand(a *app) *cobra.Command {
	c := lockCmd{a}
	cmd := &cobra.Command{
		Use:   "unlock RUN",
		Short: "Release the lock of a crashed run",
		Long: "Release the deployment lock held by RUN, so that the next run does not have to wait for it to expire. `quorate lock` " +
			"shows the run ID.\n\nunlock first watches the lock for a few seconds. If the run is still renewing it, unlock changes " +
			"nothing and exits with code 11.",
		Example: "  quorate unlock 20261220T124016Z-df9659",
		Args:    validateRunIDArg,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.unlock(cmd.Context(), args[0]) },
	}
	addDryRunFlag(cmd, a)
	return cmd
}

func validateRunIDArg(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("expected one run ID, got %d arguments", len(args))),
			"pass the run ID shown by `quorate lock`")
	}
	return nil
}

func (a lockCmd) unlock(ctx context.Context, run string) error {
	clusters, err := a.session.Unlock(ctx, run)
	switch where := strings.Join(clusters, ", "); {
	case len(clusters) == 0:
	case a.session.DryRun:
		fmt.Fprintf(a.out, "%s: would release the lock of run %s (dry run)\n", where, run)
	default:
		fmt.Fprintf(a.out, "%s: released the lock of run %s\n", where, run)
	}
	return err
}
