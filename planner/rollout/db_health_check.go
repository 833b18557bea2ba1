package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// healthChecker runs the database's own health check.
type healthChecker struct {
	stepBase
	policy healthPolicy
}

// healthPolicy lists the problems that a health check tolerates.
type healthPolicy struct {
	allowUnderReplicated bool // replicas are being added, so some data may still lack copies
	allowQuotaExceeded   bool // the database may reject writes because its data quota is exhausted
}

// healthChecker returns the step's health check, with the policy that the plan has set for the step.
func (b stepBase) healthChecker() healthChecker {
	return healthChecker{b, healthPolicy{
		allowUnderReplicated: b.step.Payload.PrecedesScaleUp || b.step.Traits().Replicas == planner.EffectAdds,
		allowQuotaExceeded:   b.step.Payload.MayBeFull,
	}}
}

// waitUntilHealthyFor waits until every check has passed for a whole interval, with no replica down or restarted in between. The database's
// metrics lag, so they alone would miss a recent restart. The last check also verifies the database cluster ID.
func (g healthChecker) waitUntilHealthyFor(ctx context.Context, interval time.Duration) error {
	var lastChecked time.Time
	var missing []string
	stable := &stabilityTimer{}
	pollInterval := max(interval/4, 50*time.Millisecond)
	pending := func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
		now := g.run.Now()
		minGap := pollInterval
		if !stable.since.IsZero() {
			minGap = max(pollInterval, steadyStatePollInterval)
		}
		if now.Sub(lastChecked) < minGap && len(missing) > 0 && !stable.hasElapsed(now, interval) {
			return missing, nil // a watch event alone does not trigger another query
		}
		lastChecked = now
		v := g.run.observeReachable(ctx, g.run.activeClusters())
		last := stable.hasElapsed(now, interval) // provided that this check passes
		unhealthy, fullyReplicated, err := g.checkHealthAndIdentity(ctx, v, last)
		if !fullyReplicated {
			g.run.recordReplicationStatus(v, false)
		}
		missing = append(unhealthy, sortedReasons(g.run.expectedDown.filterProblems(downReplicaReasons(v)))...)
		switch {
		case len(missing) > 0:
			stable.resetTimer()
		case stable.observePods(now, g.run.expectedDown.requiredPodInstances(v)) < interval:
			missing = []string{fmt.Sprintf("a second successful health check, %s after the first", interval)}
		case !last: // the interval is zero
			err = g.databaseClient().verifyClusterID(ctx, v)
			fallthrough
		default:
			g.run.recordReplicationStatus(v, fullyReplicated)
			g.run.recordHealthCheck(err == nil) // a replica may belong to another database
			return nil, err
		}
		return missing, nil
	}
	due := func() time.Duration { return stable.timeRemaining(g.run.Now(), interval) }
	return g.waiter().pollUntil(ctx, waitSpec{
		clusters: g.run.activeClusters(), timeout: interval + g.waitTimeout(), pollInterval: pollInterval, interruptible: true,
		pending: pending, nextCheckIn: due,
	})
}

// checkHealthAndIdentity checks health and, in parallel if last is set, the database cluster ID.
func (g healthChecker) checkHealthAndIdentity(ctx context.Context, v clusterSnapshot, last bool) (missing []string,
	fullyReplicated bool, err error,
) {
	group := g.run.Clock.Group()
	if last {
		group.Go(func() error { return g.databaseClient().verifyClusterID(ctx, v) })
	}
	missing, fullyReplicated = g.checkHealth(ctx, v)
	return missing, fullyReplicated, group.Wait()
}

// checkHealth queries every cluster. It returns the problems, and whether the data is fully replicated.
func (g healthChecker) checkHealth(ctx context.Context, v clusterSnapshot) (missing []string, fullyReplicated bool) {
	defer func() { g.run.recordHealthCheck(len(missing) == 0) }()
	if unreachable := v.describeUnreachable(g.run.activeClusters()); len(unreachable) > 0 {
		return unreachable, false
	}
	states := v.sortedStates()
	byCluster := make([][]dboutput.HealthResponse, len(states))
	group := g.run.Clock.Group()
	for i, state := range states {
		group.Go(func() error {
			byCluster[i] = g.queryCluster(ctx, state)
			return nil
		})
	}
	_ = group.Wait() // the goroutines return no errors
	reported, expected, optional := slices.Concat(byCluster...), g.expectedHosts(v), g.optionalHosts(v)
	missing = dboutput.EvaluateHealthExcluding(g.healthRules(), g.run.Profile.SeedPort, reported, expected, optional)
	fullyReplicated = len(missing) == 0
	if !fullyReplicated && g.policy.allowUnderReplicated {
		missing = dboutput.EvaluateHealthForScaleUp(g.healthRules(), g.run.Profile.SeedPort, reported, expected, optional)
	}
	if space := g.run.Profile.Hooks.Quota; space != nil && len(missing) > 0 &&
		len(dboutput.EvaluateHealthExcluding(g.healthRules().AllowingQuotaAlarm(), g.run.Profile.SeedPort, reported, expected,
			optional)) == 0 {
		missing = []string{"the database to accept writes again: " + planner.QuotaExhaustedMessage(*space)}
	}
	return missing, fullyReplicated
}

// healthRules returns the profile's health check as it applies to the step.
func (g healthChecker) healthRules() profiles.HealthCheck {
	if g.policy.allowQuotaExceeded {
		return g.run.Profile.Hooks.HealthCheck.AllowingQuotaAlarm()
	}
	return *g.run.Profile.Hooks.HealthCheck
}

func (g healthChecker) expectedHosts(v clusterSnapshot) []string {
	var out []string
	for _, state := range v.sortedStates() {
		hosts := planner.CurrentHostnames(g.run.Topology, state)
		for _, id := range g.run.expectedDown.requiredReplicas(state) {
			out = append(out, hosts[id])
		}
	}
	return out
}

// optionalHosts returns the hosts that may be missing from the database: replicas in skipped clusters, replicas that an evacuation or a
// drill has scaled away, and expectedDown replicas that exist or are being removed.
func (g healthChecker) optionalHosts(v clusterSnapshot) []string {
	unavailable := g.run.plan.UnavailableClusters()
	var moving []regions.ReplicaID
	for _, s := range g.run.plan.Steps {
		if t := s.Traits(); t.Replicas == planner.EffectStops && !t.Removes || t.RestoresReplicas {
			moving = append(moving, s.Payload.Targets...)
		}
	}
	var out []string
	for _, r := range g.run.Topology.MemberReplicas() {
		gone := slices.Contains(moving, r.ID) && !slices.Contains(planner.ExpectedReplicas(v.states[r.ID.Cluster]), r.ID)
		if gone || slices.Contains(unavailable, r.ID.Cluster) {
			out = append(out, g.databaseClient().declaredHost(r.ID))
		}
	}
	removed := g.run.plan.RemovedReplicas()
	for _, id := range g.run.expectedDown.sortedReplicas() {
		if slices.Contains(removed, id) || slices.Contains(planner.ExpectedReplicas(v.states[id.Cluster]), id) {
			out = append(out, g.databaseClient().declaredHost(id))
		}
	}
	return out
}

// isHealthyFrom reports whether one replica sees all members as healthy. It omits the tables that only the leader can print,
// because their failure in a follower would prove nothing.
func (g healthChecker) isHealthyFrom(ctx context.Context, v clusterSnapshot, id regions.ReplicaID) bool {
	db, check := g.databaseClient(), g.healthRules()
	check.Tables = lists.Filter(check.Tables, profiles.HealthTable.ListsPeers)
	for i := range check.Tables {
		check.Tables[i].RunOn = profiles.RunOnOneReplicaPerCluster
	}
	responses, _ := db.client().QueryHealth(ctx, check, nil, id.Cluster, []dbclient.Pod{{ID: id, Host: db.advertisedHost(id)}})
	if len(dboutput.EvaluateHealthExcluding(check, g.run.Profile.SeedPort, responses, g.expectedHosts(v), g.optionalHosts(v))) > 0 {
		g.run.recordHealthCheck(false) // only a check of all clusters clears this
		return false
	}
	return true
}

// queryCluster runs the health check's commands in a cluster. It returns nothing for a cluster that should have no replicas. Ready
// replicas that may be down are queried too, because one of them can be the leader.
func (g healthChecker) queryCluster(ctx context.Context, state regions.ClusterState) []dboutput.HealthResponse {
	db, check, hosts := g.databaseClient(), *g.run.Profile.Hooks.HealthCheck, planner.CurrentHostnames(g.run.Topology, state)
	var required, optional []dbclient.Pod
	for _, id := range planner.ExpectedMembers(state) {
		switch pod := planner.FindPod(state, id); {
		case pod == nil || !pod.IsUp():
		case !g.run.expectedDown.containsReplica(id):
			required = append(required, dbclient.Pod{ID: id, Host: cmp.Or(hosts[id], db.declaredHost(id))})
		case check.QueriesEveryReplica(), check.QueriesLeader():
			optional = append(optional, dbclient.Pod{ID: id, Host: db.declaredHost(id)})
		}
	}
	if len(required) == 0 && len(g.run.expectedDown.requiredReplicas(state)) > 0 {
		return []dboutput.HealthResponse{{Cluster: state.Cluster, Problem: "no replica is ready"}}
	}
	pods := slices.Concat(required, optional)
	// they include the errors
	responses, _ := db.client().QueryHealth(ctx, check, g.run.Profile.Hooks.LeadershipTransfer, state.Cluster, pods)
	return lists.Filter(responses, func(r dboutput.HealthResponse) bool { return r.Host != "" || len(required) > 0 })
}

// isEnabled reports whether the profile has a health check and the database is initialised.
func (g healthChecker) isEnabled() bool {
	return g.run.Profile.Hooks.HealthCheck != nil && !g.run.plan.Lifecycle().IsNew()
}

// waitUntilHealthy uses the topology's interval, or else the profile's.
func (g healthChecker) waitUntilHealthy(ctx context.Context) error {
	interval := g.run.Topology.Spec.Rollout.GateIntervalDuration()
	if interval == 0 {
		interval = g.run.Profile.Hooks.HealthCheck.IntervalDuration()
	}
	return g.waitUntilHealthyFor(ctx, max(interval, time.Millisecond))
}
