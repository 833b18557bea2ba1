package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
)

// rolloutControlCmd implements `quorate pause`, `quorate resume` and `quorate approve`.
type rolloutControlCmd struct{ *app }

// pauseDuringRemovalHelp explains how a pause affects a run that removes or replaces members.
const pauseDuringRemovalHelp = "A run that removes or replaces replicas exits (code 14) instead of waiting, and releases the lock.\n" +
	"It first finishes any replacement that has started, and any removal that can no longer be cancelled.\n" +
	"To cancel a removal: (1) restore the replica count or the cluster in the topology file,\n" +
	"(2) run `quorate apply` while still paused, (3) run `quorate resume`."

func pauseCommand(a *app) *cobra.Command {
	c := rolloutControlCmd{a}
	cmd := &cobra.Command{
		Use: "pause", SuggestFor: []string{"rollout pause"},
		Short: "Pause rollouts before the next replica is changed",
		Long: "Pause the current run and all later runs of the deployment.\n\n" +
			"Steps in progress finish first. After that, no run stops or adds a replica until you run `quorate resume`. A paused run " +
			"waits for up to seven days.\n\n" + pauseDuringRemovalHelp,
		Example: "  quorate pause",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.setPaused(cmd.Context(), true) },
	}
	addDryRunFlag(cmd, a)
	return cmd
}

func resumeCommand(a *app) *cobra.Command {
	c := rolloutControlCmd{a}
	var onlySchedules bool
	cmd := &cobra.Command{
		Use: "resume", SuggestFor: []string{"rollout resume"},
		Short: "Resume paused rollouts",
		Long: "Resume the runs that `quorate pause` has paused.\n\nThe change takes effect once a majority of clusters have recorded " +
			"it. A waiting run continues within a few seconds.",
		Example: "  quorate resume\n  quorate resume --schedules",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if onlySchedules {
				return c.resumeSchedules(cmd.Context())
			}
			return c.setPaused(cmd.Context(), false)
		},
	}
	cmd.Flags().BoolVar(&onlySchedules, "schedules", false,
		"resume the failure drills and uploads that a restore suspended, instead of paused runs")
	addDryRunFlag(cmd, a)
	return cmd
}

func (a rolloutControlCmd) resumeSchedules(ctx context.Context) error {
	clusters, err := a.session.ResumeSchedules(ctx)
	text := "Resumed: the failure drills and uploads run at their next scheduled time."
	switch {
	case len(clusters) == 0 && err != nil:
		return err
	case len(clusters) == 0:
		text = "No restore has suspended the schedules."
	case a.session.DryRun:
		text = describeDryRun(clusters, text)
	}
	_, writeErr := fmt.Fprintln(a.out, text)
	return errors.Join(err, writeErr)
}

func (a rolloutControlCmd) setPaused(ctx context.Context, paused bool) error {
	clusters, err := a.session.Pause(ctx, paused)
	if len(clusters) == 0 {
		return err
	}
	text := "Resumed: paused runs will continue."
	if paused {
		text = "Paused: no run will stop or add a replica until you run `quorate resume`.\n" + pauseDuringRemovalHelp
	}
	if a.session.DryRun {
		text = describeDryRun(clusters, text)
	}
	_, writeErr := fmt.Fprintln(a.out, text)
	return errors.Join(err, writeErr)
}

func approveCommand(a *app) *cobra.Command {
	c := rolloutControlCmd{a}
	cmd := &cobra.Command{
		Use:   "approve REGION...",
		Short: "Approve the current rollout for a region",
		Long: "Allow the current run to proceed in the given regions.\n\n" +
			"In each region listed in rollout.approve, a run waits for approval before it stops the first replica, for up to seven " +
			"days. You can approve from any machine. The approval takes effect once a majority of clusters have recorded it, and " +
			"applies only to the current run.",
		Example: "  quorate approve eu-central",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return failure.WithHint(failure.InvalidInput(errors.New("no region specified")),
					"specify a region listed in rollout.approve")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.approveRegions(cmd.Context(), args) },
	}
	addDryRunFlag(cmd, a)
	return cmd
}

func (a rolloutControlCmd) approveRegions(ctx context.Context, names []string) error {
	run, clusters, err := a.session.ApproveRegions(ctx, names)
	if len(clusters) == 0 {
		return err
	}
	text := fmt.Sprintf("Run %s is approved to proceed in %s.", texts.SafeValue(run), strings.Join(names, ", "))
	if a.session.DryRun {
		text = describeDryRun(clusters, text)
	}
	_, writeErr := fmt.Fprintln(a.out, text)
	return errors.Join(err, writeErr)
}

// addDryRunFlag adds --dry-run to a command that builds no plan.
func addDryRunFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.dryRun, "dry-run", false, "show what would change without changing anything")
}

func describeDryRun(clusters []string, text string) string {
	return fmt.Sprintf("Dry run: nothing was changed in %s. Without --dry-run, the result would be:\n%s", strings.Join(clusters, ", "),
		text)
}
