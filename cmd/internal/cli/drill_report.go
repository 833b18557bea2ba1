package cli

import (
	"context"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

func drillReportCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	return &cobra.Command{
		Use:   "report",
		Short: "Show drill pass rates and recovery time trends",
		Long: "Summarise the latest drill, and show how recovery times change over time.\n\n" +
			"report groups the drills from `quorate drill list` by the injected failure, and compares the latest drill in each group " +
			"with the median of the earlier ones. The command is read-only.",
		Example: "  quorate drill report\n  quorate drill report --output json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.showRecordedDrills(cmd.Context(), func(t view.OutputOptions, states []regions.ClusterState) {
				known, sentence := regions.RecordedDrills(states), ""
				if len(known) > 0 {
					sentence = drill.FormatSummary(known[0], regions.FindDrillNote(states, known[0].Run))
				}
				view.WriteDrillTrends(t, sentence, drill.Trends(known), regions.RecordedRestoreDrills(states)...)
			})
		},
	}
}

// showRecordedDrills reads the state of the clusters and passes it to show.
func (a drillCmd) showRecordedDrills(ctx context.Context, show func(view.OutputOptions, []regions.ClusterState)) error {
	w, observed, err := a.session.LoadAndObserve(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	show(view.OutputOptions{Out: a.out, JSON: a.wantsJSON(), Style: a.stdoutStyle()}, planner.ReachableStates(observed))
	return session.UnreachableError(observed)
}
