package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	// patienceForPeople covers a long weekend, and the week within which any maintenance window opens.
	patienceForPeople = 7*24*time.Hour + time.Hour
	permissionRecheck = 10 * time.Second
)

// errNotPermitted means that the run must wait for a user or a maintenance window, which may exceed the usual timeout.
var errNotPermitted = errors.New("the run is waiting for `quorate resume`, an approval or a maintenance window")

// forbidden returns the resume, approval or maintenance window that the step must wait for, or "". Only a pause stops a rollback, or the
// repair of stuck or missing replicas.
func (g guard) forbidden(v view, targets []regions.ReplicaID) (Awaited, string) {
	states, rollout := g.heard(v), g.Topology.Spec.Rollout
	if by := g.paused(v); by != "" && !g.policy.ignorePause {
		return AwaitsResume, "`quorate resume`: " + by
	}
	if g.By.TakesBack != "" || repairs(v, targets) || g.policy.recovery {
		return "", ""
	}
	region := g.policy.approvalRegion
	if slices.Contains(rollout.Approve, region) && !regions.Approved(states, region, g.Run) {
		return AwaitsApproval, fmt.Sprintf("`quorate approve %s` (required by rollout.approve)%s", region, tooFewApproved(v.all(),
			region, g.Run))
	}
	if opens := rollout.Opens(g.Now()); !opens.IsZero() {
		return AwaitsWindow, "the next maintenance window (rollout.windows), which opens at " + opens.Format(time.RFC3339)
	}
	return "", ""
}

// tooFewApproved names the clusters that have recorded an approval, or returns "" if none has.
func tooFewApproved(states []regions.ClusterState, region, run string) string {
	var heard []string
	for _, s := range states {
		if s.Record.Control.Approved[region] == run {
			heard = append(heard, s.Cluster)
		}
	}
	if len(heard) == 0 {
		return ""
	}
	return "; an approval is recorded only in " + strings.Join(heard, ", ") + ", but must be recorded in a majority of clusters"
}

// heard returns the states with only those pauses and approvals that enough clusters have recorded. Excluded and evacuated regions have
// no vote.
func (x *execution) heard(v view) []regions.ClusterState {
	away := planner.ClustersOf(x.Topology, slices.Concat(x.plan.Without, x.plan.Evacuated()))
	return regions.VotesOf(x.Topology, away).Hear(v.all())
}

// paused returns who paused the deployment, or "" if it is not paused.
func (x *execution) paused(v view) string {
	if p := regions.Paused(x.heard(v)); p != nil {
		return regions.OneLine(p.Reason())
	}
	return ""
}

// errPaused stops a drill or an evacuation before it takes any replica down.
func errPaused(by string) error {
	return fmt.Errorf("%s. Run `quorate resume`, then re-run the command", by)
}

// awaitPermission waits until pendingApproval returns nothing. A pause ends the wait with an error if the plan still removes a member.
func (g guard) awaitPermission(ctx context.Context, targets []regions.ReplicaID) error {
	g.policy.ignorePause = false // a replacement that is still waiting here has not started, so a pause applies
	var awaits Awaited
	return g.waits().poll(ctx, wait{
		clusters: g.clusters(), deadline: patienceForPeople, recheck: permissionRecheck, yields: true, awaits: &awaits,
		due: func() time.Duration { return g.Topology.Spec.Rollout.Opens(g.Now()).Sub(g.Now()) },
		stillMissing: func(ctx context.Context, _ view) (missing []string, _ error) {
			fresh := g.observeAll(ctx, g.clusters())
			if err := g.stopIfPaused(fresh); err != nil {
				return nil, err
			}
			missing = fresh.silent(g.clusters())
			var reason string
			if awaits, reason = g.forbidden(fresh, targets); awaits != "" {
				missing = append(missing, reason)
			}
			return missing, nil
		},
	})
}
