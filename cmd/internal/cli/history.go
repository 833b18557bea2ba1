package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions"
)

type historyCmd struct{ *app }

func historyCommand(a *app) *cobra.Command {
	c := historyCmd{a}
	var topology bool
	cmd := &cobra.Command{
		Use: "history [RUN]", SuggestFor: []string{"rollout history"},
		Short: "Show past runs: who changed what, when, and the result",
		Long: "Show recent runs. A run is one execution of a command that changes the deployment, such as apply, restart or rollback.\n" +
			"\nThe history is stored in the clusters, so it is available from any machine. Each cluster keeps the last 30 runs, or " +
			"fewer if their entries are large. A run that never finished and no longer holds the lock has crashed; re-run its command " +
			"to resume.\n\nWith a run ID, history shows the details of that run, including the path of its journal if it ran on this " +
			"machine. With --topology, it prints the topology file that the run used, without comments or Secret values. The clusters " +
			"keep the last ten topologies.\n\nThe command is read-only and takes no lock. Unreachable clusters are reported on standard " +
			"error; if all clusters are unreachable, the exit code is 17.",
		Example: "  quorate history\n" +
			"  quorate history 20260302T100000Z-0a1b2c\n" +
			"  quorate history 20260302T100000Z-0a1b2c --topology > topology.yaml\n" +
			"  quorate history --output json",
		Args: atMostOneArg("at most one run ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if topology {
				return c.printRunTopology(cmd.Context(), args)
			}
			return c.printHistory(cmd.Context(), args)
		},
	}
	cmd.Flags().BoolVar(&topology, "topology", false, "print the topology file that RUN used")
	return cmd
}

func (a historyCmd) printRunTopology(ctx context.Context, run []string) error {
	if len(run) == 0 {
		return failure.WithHint(failure.InvalidInput(errors.New("--topology requires a run ID")), "pass a run ID from `quorate history`")
	}
	text, err := a.session.ReadRecordedTopology(ctx, run[0])
	if err != nil {
		return err
	}
	_, err = io.WriteString(a.dataOut, text)
	return err
}

func (a historyCmd) printHistory(ctx context.Context, runIDs []string) error {
	known, err := a.session.ReadHistory(ctx)
	if err != nil {
		return err
	}
	runs := known.Runs
	for _, id := range runIDs {
		runs = slices.DeleteFunc(runs, func(r regions.KnownRun) bool { return r.ID != id })
		if len(runs) == 0 {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("run %q not found in the history of deployment %s", id,
				known.Deployment)),
				"run `quorate history` to list the recorded runs")
		}
	}
	out := view.NewHistory(known.Deployment, known.Unreachable, runs, a.now(), func(run string) string {
		return a.session.JournalPath(known.Deployment, run)
	})
	switch {
	case a.wantsJSON():
		return out.WriteJSON(a.out)
	case len(runIDs) > 0:
		out.Runs[0].WriteDetails(a.out, a.stdoutStyle())
	default:
		out.WriteText(a.out, a.stdoutStyle())
	}
	return nil
}
