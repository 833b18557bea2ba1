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
	// patienceForPeople is how long a run waits for somebody: over a weekend, and a holiday after it. A window opens within a week.
	patienceForPeople = 7*24*time.Hour + time.Hour
	// permissionRecheck is how often it asks the clusters what people said.
	permissionRecheck = 10 * time.Second
)

// errNotPermitted: the run has to wait for people or for the time of day, which may take longer than any cluster.
var errNotPermitted = errors.New("the run is waiting for `quorate resume`, an approval or a maintenance window")

// forbidden says what the step has to wait for before it may take the targets down, or add a replica; empty: nothing. A
// rollback only takes back what was allowed, and replicas that do not start by themselves, or are missing, may be
// mended at any time: only a pause stops these.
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

// tooFewApproved names the clusters that have heard an approval, if too few have.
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

// heard returns the states with what people said, as far as enough clusters have heard it. Regions that the run leaves
// alone have no vote.
func (x *execution) heard(v view) []regions.ClusterState {
	away := planner.ClustersOf(x.Topology, slices.Concat(x.plan.Without, x.plan.Evacuated()))
	return regions.VotesOf(x.Topology, away).Hear(v.all())
}

// paused says who has paused all runs; empty: nobody.
func (x *execution) paused(v view) string {
	if p := regions.Paused(x.heard(v)); p != nil {
		return regions.OneLine(p.Reason())
	}
	return ""
}

// errPaused ends a drill or an evacuation before it takes any replica down.
func errPaused(by string) error {
	return fmt.Errorf("%s. Run `quorate resume`, then re-run the command", by)
}

// awaitPermission waits until nothing forbids the step any more. A pause ends the wait with an error if the plan still removes a member.
func (g guard) awaitPermission(ctx context.Context, targets []regions.ReplicaID) error {
	g.policy.ignorePause = false // a replacement that waits for a window or an approval has not taken its replica down, so a pause holds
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
