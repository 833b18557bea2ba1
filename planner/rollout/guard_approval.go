package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

const (
	// approvalTimeout covers a long weekend, and the week within which any maintenance window opens.
	approvalTimeout      = 7*24*time.Hour + time.Hour
	approvalPollInterval = 10 * time.Second
)

// errNeedsApproval means that the run must wait for a user or a maintenance window, which may exceed the usual timeout.
var errNeedsApproval = errors.New("the run is waiting for `quorate resume`, an approval or a maintenance window")

// pendingApproval returns the resume, approval or maintenance window that the step must wait for, or "". Only a pause stops a rollback,
// or the repair of stuck or missing replicas.
func (g disruptionGuard) pendingApproval(v clusterSnapshot, targets []regions.ReplicaID) (planner.WaitReason, string) {
	if g.step.Traits().IsPlannedOutage {
		return "", "" // the user starts it by hand, and the check "pause" stops it
	}
	states, rollout := g.run.statesWithMajorityApprovals(v), g.run.Topology.Spec.Rollout
	if by := g.run.describePause(v); by != "" && !g.policy.ignorePause {
		return planner.AwaitResume, "`quorate resume`: " + by
	}
	if g.run.By.Reverts != "" || v.areAll(targets, replicas.Replica.IsStuck) || g.classify(v, targets).Skips(disruption.AwaitApproval) {
		return "", ""
	}
	region := g.policy.approvalRegion
	if slices.Contains(rollout.Approve, region) && !regions.IsRegionApproved(states, region, g.run.Run) {
		return planner.AwaitApproval, fmt.Sprintf("`quorate approve %s` (required by rollout.approve)%s", region,
			describeMinorityApproval(v.sortedStates(),
				region, g.run.Run))
	}
	if opens := rollout.NextWindowStart(g.run.Now()); !opens.IsZero() {
		return planner.AwaitWindow, "the next maintenance window (rollout.windows), which opens at " + opens.Format(time.RFC3339)
	}
	return "", ""
}

// describeMinorityApproval names the clusters that have recorded an approval, or returns "" if none has.
func describeMinorityApproval(states []regions.ClusterState, region, run string) string {
	var approvedIn []string
	for _, s := range states {
		if s.Stored.Control.Approved[region] == run {
			approvedIn = append(approvedIn, s.Cluster)
		}
	}
	if len(approvedIn) == 0 {
		return ""
	}
	return "; an approval is recorded only in " + strings.Join(approvedIn, ", ") + ", but must be recorded in a majority of clusters"
}

// statesWithMajorityApprovals returns the states with only those pauses and approvals that enough clusters have recorded. Excluded and
// evacuated regions have no vote.
func (x *planExecution) statesWithMajorityApprovals(v clusterSnapshot) []regions.ClusterState {
	excluded := planner.ClustersInRegions(x.Topology, slices.Concat(x.plan.ExcludedRegions, x.plan.EvacuatedRegions()))
	return regions.NewStateQuorum(x.Topology, excluded).MajorityView(v.sortedStates())
}

// describePause returns who paused the deployment, or "" if it is not paused.
func (x *planExecution) describePause(v clusterSnapshot) string {
	if p := regions.ActivePause(x.statesWithMajorityApprovals(v)); p != nil {
		return texts.SafeLine(p.Reason())
	}
	return ""
}

// errPaused stops a full restart before it takes any replica down.
func errPaused(by string) error {
	return fmt.Errorf("%s. Run `quorate resume`, then re-run the command", by)
}

// waitForApproval waits until pendingApproval returns nothing. A pause ends the wait with an error if the plan still removes a member.
// After a wait, it repeats all safety checks.
func (g disruptionGuard) waitForApproval(ctx context.Context, targets []regions.ReplicaID) error {
	g.policy.ignorePause = false // a replacement that is still waiting here has not started, so a pause applies
	var awaits planner.WaitReason
	waited := false
	err := g.waiter().pollUntil(ctx, waitSpec{
		clusters: g.run.activeClusters(), timeout: approvalTimeout, pollInterval: approvalPollInterval, interruptible: true,
		reason:      &awaits,
		nextCheckIn: func() time.Duration { return g.run.Topology.Spec.Rollout.NextWindowStart(g.run.Now()).Sub(g.run.Now()) },
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, _ error) {
			fresh := g.run.observeReachable(ctx, g.run.activeClusters())
			if err := g.stopIfPaused(fresh); err != nil {
				return nil, err
			}
			missing = append(g.lendLock(ctx, fresh, true), fresh.describeUnreachable(g.run.activeClusters())...)
			var reason string
			if awaits, reason = g.pendingApproval(fresh, targets); awaits != "" {
				missing, waited = append(missing, reason), true
			}
			return missing, nil
		},
	})
	if err != nil || !waited {
		return err
	}
	return g.recheckPlan(ctx, false)
}
