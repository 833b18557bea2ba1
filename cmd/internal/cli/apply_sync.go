package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/gitsync"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// syncOptions holds the settings of --wait-for-sync. The flag itself sets planner.Input.ExpectsSync.
type syncOptions struct {
	timeout time.Duration
	// skipsUnreachable is set when apply plans again because a cluster became unreachable after it had synced.
	skipsUnreachable bool
}

// defaultSyncTimeout exceeds Argo CD's polling interval of three minutes, and the Flux intervals in common use.
const defaultSyncTimeout = 15 * time.Minute

// addWaitForSyncFlags must follow addPlanFlags.
func addWaitForSyncFlags(cmd *cobra.Command, a *app) {
	addExpectsSyncFlag(cmd, a, "wait-for-sync", "wait until Argo CD or Flux has applied the overlays in every cluster, then roll out")
	cmd.Flags().DurationVar(&a.sync.timeout, "sync-timeout", defaultSyncTimeout, "how long --wait-for-sync waits before it exits with "+
		"code 20")
}

// addExpectsSyncFlag adds a flag that excludes those which suspend the controller or apply no overlay.
func addExpectsSyncFlag(cmd *cobra.Command, a *app, name, usage string) {
	cmd.Flags().BoolVar(&a.planOptions.ExpectsSync, name, false, usage)
	for _, other := range []string{"gitops-suspended", "discard-volume", "clean-up", "drop-tombstone"} {
		cmd.MarkFlagsMutuallyExclusive(name, other)
	}
}

func (a *app) validateSyncTimeout(cmd *cobra.Command) error {
	switch {
	case cmd.Flags().Changed("sync-timeout") && !a.planOptions.ExpectsSync:
		return failure.WithHint(failure.InvalidInput(errors.New("--sync-timeout has no effect without --wait-for-sync")),
			"add --wait-for-sync, or remove --sync-timeout")
	case a.sync.timeout < 0:
		return failure.WithHint(failure.InvalidInput(errors.New("--sync-timeout must not be negative")),
			"pass a duration such as 15m, or 0s to check only once")
	}
	return nil
}

// validateSyncedManagers rejects taking fields from a controller that is still syncing them.
func (w plannerFlags) validateSyncedManagers() error {
	for _, manager := range w.ForceManagers {
		if tool := regions.GitOpsToolFromManager(manager); tool != "" && w.ExpectsSync {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--force-manager %s would take fields from %s, which applies the "+
				"overlays", texts.SafeValue(manager), tool)), "remove --force-manager "+texts.SafeValue(manager))
		}
	}
	return nil
}

// syncedDeployment implements gitsync.Deployment. It holds the latest observation, from which the command plans.
type syncedDeployment struct {
	*app
	clusters    *session.Clusters
	observed    []planner.Observation
	build       func(planner.Input) *planner.Plan
	autoApprove bool
}

// waitForSync returns an observation that was made while the clusters matched the overlays. It returns earlier if the plan is refused
// regardless of a sync; the caller's plan then has the refusal. Without --wait-for-sync, and in a dry run, it returns its arguments.
func (a *app) waitForSync(ctx context.Context, w *session.Clusters, observed []planner.Observation, approval approvalOptions,
	build func(planner.Input) *planner.Plan,
) (*session.Clusters, []planner.Observation, error) {
	if !a.planOptions.ExpectsSync || approval.dryRun {
		return w, observed, nil
	}
	plan := build(w.PlanInput(observed))
	if plan.IsRefusedRegardlessOfSync() {
		return w, observed, nil
	}
	if err := a.checkPermissionsEarly(ctx, preparedPlan{w, observed, plan}); err != nil {
		return nil, nil, err
	}
	d := &syncedDeployment{a, w, observed, build, approval.autoApprove}
	err := gitsync.Waiter{Timeout: a.sync.timeout, Now: a.now, Report: a.printSyncEvent}.Wait(ctx, d)
	if timeout, ok := errors.AsType[*gitsync.TimeoutError](err); ok {
		err = failure.WithHint(err, syncTimeoutHint(timeout.Lag))
	}
	return d.clusters, d.observed, err
}

func (a *app) printSyncEvent(e gitsync.Event) error {
	if a.wantsJSON() {
		return view.WriteSyncEventJSONLine(a.out, e)
	}
	view.WriteSyncEvent(a.err, a.stderrStyle(), e)
	return nil
}

func isUnreachableLag(c gitsync.ClusterLag) bool { return c.Unreachable != "" }

func syncTimeoutHint(lag []gitsync.ClusterLag) string {
	if !slices.ContainsFunc(lag, func(c gitsync.ClusterLag) bool { return !isUnreachableLag(c) }) {
		return "re-run the command when those clusters are reachable. All other clusters are synced, so to roll out there now, run " +
			"`quorate apply` without --wait-for-sync"
	}
	return "check that the output of `quorate render` is committed, and that the controller has synced that commit " +
		"(`argocd app get NAME` or `flux get kustomizations`). If it has synced a newer commit, check out that commit. Then re-run the " +
		"command. To wait longer, pass --sync-timeout"
}

// Compare implements gitsync.Deployment.
func (d *syncedDeployment) Compare(ctx context.Context) []gitsync.ClusterLag {
	lag := d.clusters.CompareForSync(ctx, d.observed)
	if d.sync.skipsUnreachable {
		return slices.DeleteFunc(lag, isUnreachableLag)
	}
	return lag
}

// Replan implements gitsync.Deployment. It uses new clients, so that no query result from before the wait is reused.
func (d *syncedDeployment) Replan(ctx context.Context) (refused bool, err error) {
	w, observed, err := d.session.ConnectAndObserve(ctx, d.clusters.Deployment, true, d.allowExternalPrograms(true))
	if err == nil {
		err = w.ValidateExcludedRegions(observed)
	}
	if err == nil {
		observed, err = d.session.WaitUntilSettled(ctx, w, observed)
	}
	if err != nil {
		return false, err
	}
	d.clusters.CloseTunnels()
	d.clusters, d.observed = w, observed
	return d.build(w.PlanInput(observed)).IsRefusedRegardlessOfSync(), nil
}

// ReleaseFields implements gitsync.Deployment. It is the only write before the run, and needs the same approval.
func (d *syncedDeployment) ReleaseFields(ctx context.Context, lag []gitsync.ClusterLag) error {
	view.WriteWrappedLines(d.err, d.stderrStyle(), "Argo CD or Flux cannot remove these fields while quorate co-owns them, so quorate "+
		"releases its ownership (no value changes):\n  "+strings.Join(gitsync.Describe(lag), "\n  "))
	if !d.autoApprove {
		if err := d.confirmAnswer(ctx, "Release these fields? Only 'yes' is accepted: ", "yes"); err != nil {
			return err
		}
	}
	return d.clusters.ReleaseCoOwnedFields(ctx, d.observed, lag)
}
