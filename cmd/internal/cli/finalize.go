package cli

import (
	"context"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
)

type finalizeCmd struct{ *app }

func finalizeCommand(a *app) *cobra.Command {
	c := finalizeCmd{a}
	var approval approvalOptions
	cmd := &cobra.Command{
		Use:   "finalize",
		Short: "Finalize a database upgrade, ending its rollback window",
		Long: "Finalize a database upgrade now. Afterwards, you can return to the previous version only by restoring a backup.\n\n" +
			"If rollout.finalizeAfter is set, an upgrade keeps the data format of the previous version, so that you can roll back to " +
			"the previous image. The first apply after that period finalizes the upgrade; this command finalizes it immediately. It " +
			"also works if automatic finalization was disabled in the database itself.\n\n" +
			"`quorate status` shows whether an upgrade can still be rolled back, and until when.",
		Example: "  quorate finalize\n  quorate finalize --auto-approve",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.finalizeUpgrade(cmd.Context(), approval) },
	}
	addChangeFlags(cmd, &approval)
	return cmd
}

func (a finalizeCmd) finalizeUpgrade(ctx context.Context, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		w, observed, err := a.session.LoadAndObserve(ctx, false)
		if err != nil {
			return preparedPlan{}, err
		}
		w.IsMaintenance = true
		return preparePlan(ctx, w, observed, planner.BuildFinalize), nil
	}})
}
