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
			return c.recorded(cmd.Context(), func(t view.Terms, states []regions.ClusterState) {
				known, sentence := regions.KnownDrills(states), ""
				if len(known) > 0 {
					sentence = drill.Sentence(known[0], regions.DrillNoteOf(states, known[0].Run))
				}
				view.DrillTrends(t, sentence, drill.Trends(known))
			})
		},
	}
}

// recorded reads the state of the clusters and passes it to show.
func (a drillCmd) recorded(ctx context.Context, show func(view.Terms, []regions.ClusterState)) error {
	w, observed, err := a.session.Look(ctx, false)
	if err != nil {
		return err
	}
	if err := w.WrongClusters(observed); err != nil {
		return err
	}
	show(view.Terms{Out: a.out, JSON: a.json(), Style: a.style()}, planner.States(observed))
	return session.Silence(observed)
}
