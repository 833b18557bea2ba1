package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

type drillCmd struct{ *app }

func drillCommand(a *app) *cobra.Command {
	return newGroupCommand("drill", "Inject a real failure or restore a backup, and measure the result",
		drillRunCommand(a), drillRevertCommand(a), drillListCommand(a), drillReportCommand(a))
}

func drillRevertCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	cmd := &cobra.Command{
		Use:   "revert",
		Short: "Remove all failures injected by a drill",
		Long: "Immediately remove all failures that a drill has injected into the clusters.\n\n" +
			"Use this command if quorate was killed during a drill; otherwise the injected failures expire after about a minute. It is " +
			"safe to run at any time, needs the same permissions as a drill, and changes nothing if no failure is active.\n\n" +
			"If the drill left a region evacuated, revert reports that region. Restore it with `quorate region restore`.",
		Example: "  quorate drill revert",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.revertInjectedFailures(cmd.Context()) },
	}
	addDryRunFlag(cmd, a)
	return cmd
}

func (a drillCmd) revertInjectedFailures(ctx context.Context) error {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	remaining, failed := w.RevertDrillFaults(ctx, a.dryRun)
	for _, cluster := range slices.Sorted(maps.Keys(remaining)) {
		fmt.Fprintf(a.err, "Dry run: would delete %s in cluster %s\n", strings.Join(remaining[cluster], ", "), cluster)
	}
	var problems *multierror.Error
	for _, cluster := range slices.Sorted(maps.Keys(failed)) {
		problems = multierror.Append(problems, failed[cluster])
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.WithHint(revertIncompleteError{err}, "fix the errors above, then re-run the command. Any remaining injected "+
			"failure expires one minute after the drill's process exits")
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	for _, c := range w.Topology.OrderedClusters() {
		if e, evacuated := planner.EvacuationOf(c.Name, observed, a.now()); evacuated && !e.Until.IsZero() {
			region := w.Topology.RegionOf(c.Name)
			return failure.WithHint(revertIncompleteError{fmt.Errorf("region %s is still evacuated by drill run %s", region, e.By)},
				"run `quorate region restore "+region+"`")
		}
	}
	if len(remaining) == 0 {
		fmt.Fprintln(a.err, w.Topology.Metadata.Name+": no injected failures remain in any cluster")
	}
	if slices.ContainsFunc(observed, func(o planner.Observation) bool { return o.State.Stored.Database.Unverified != "" }) {
		fmt.Fprintln(a.err, "note: the final health check of the last run is pending. To complete it, run `quorate apply`")
	}
	return session.BriefUnreachableError(observed)
}

// revertIncompleteError reports that an injected failure could not be removed.
type revertIncompleteError struct{ error }

func (p revertIncompleteError) Unwrap() error { return p.error }
