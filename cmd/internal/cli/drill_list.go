package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions"
)

func drillListCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	return &cobra.Command{
		Use:   "list",
		Short: "List recent drills and their results",
		Long: "List the last 30 drills and the last 30 restore drills, with their targets, results and recovery times. The command is " +
			"read-only.\n\nA drill whose process was killed is not listed; its run appears in `quorate history`. To keep all " +
			"measurements of a drill, run the drill with --report.",
		Example: "  quorate drill list\n  quorate drill list --output json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.showRecordedDrills(cmd.Context(), func(t view.OutputOptions, states []regions.ClusterState) {
				view.WriteDrillHistory(t, regions.RecordedDrills(states), regions.RecordedRestoreDrills(states)...)
			})
		},
	}
}
