package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// gate runs the database's own health check.
type gate struct {
	stepBase
	policy healthPolicy
}

// healthPolicy lists the problems that a health check tolerates.
type healthPolicy struct {
	allowUnderReplicated bool // replicas are being added, so some data may still lack copies
	allowQuotaExceeded   bool // the database may reject writes because its data quota is exhausted
}

// gate returns the step's health check, with the policy that the plan has set for the step.
func (b stepBase) gate() gate {
	return gate{b, healthPolicy{
		allowUnderReplicated: b.step.Payload.Growing || b.step.Traits().Replicas == planner.Adds,
		allowQuotaExceeded:   b.step.Payload.MayBeFull,
	}}
}

// awaitHealthyFor waits until every check has passed for a whole interval, with no replica down or restarted in between. The database's
// metrics lag, so they alone would miss a recent restart. The last check also verifies the database cluster ID.
func (g gate) awaitHealthyFor(ctx context.Context, interval time.Duration) error {
	var looked time.Time
	var missing []string
	open := &stability{}
	pause := max(interval/4, 50*time.Millisecond)
	stillMissing := func(ctx context.Context, _ view) ([]string, error) {
		now := g.Now()
		apart := pause
		if !open.since.IsZero() {
			apart = max(pause, calmRecheck)
		}
		if now.Sub(looked) < apart && len(missing) > 0 && !open.over(now, interval) {
			return missing, nil // a watch event alone does not trigger another query
		}
		looked = now
		v := g.observeAll(ctx, g.clusters())
		last := open.over(now, interval) // provided that this check passes
		unwell, whole, err := g.askAll(ctx, v, last)
		if !whole {
			g.learnCopies(v, false)
		}
		missing = append(unwell, reasons(g.excused.without(downReasons(v)))...)
		switch {
		case len(missing) > 0:
			open.disturb()
		case open.lasted(now, g.excused.restarts(v)) < interval:
			missing = []string{fmt.Sprintf("a second successful health check, %s after the first", interval)}
		case !last: // the interval is zero
			err = g.database().verifyIdentity(ctx, v)
			fallthrough
		default:
			g.learnCopies(v, whole)
			return nil, err
		}
		return missing, nil
	}
	due := func() time.Duration { return open.left(g.Now(), interval) }
	return g.waits().poll(ctx, wait{
		clusters: g.clusters(), deadline: interval + g.timeout(), recheck: pause, yields: true, stillMissing: stillMissing, due: due,
	})
}

// askAll checks health and, in parallel if last is set, the database cluster ID.
func (g gate) askAll(ctx context.Context, v view, last bool) (missing []string, whole bool, err error) {
	group := g.Clock.Group()
	if last {
		group.Go(func() error { return g.database().verifyIdentity(ctx, v) })
	}
	missing, whole = g.ask(ctx, v)
	return missing, whole, group.Wait()
}

// ask queries one replica of every cluster. It returns the problems, and whether the data is fully replicated.
func (g gate) ask(ctx context.Context, v view) (missing []string, whole bool) {
	if silent := v.silent(g.clusters()); len(silent) > 0 {
		return silent, false
	}
	states := v.all()
	said := make([]answers.Answer, len(states))
	group := g.Clock.Group()
	for i, state := range states {
		group.Go(func() error {
			said[i] = g.askCluster(ctx, state)
			return nil
		})
	}
	_ = group.Wait() // the goroutines return no errors
	said = slices.DeleteFunc(said, func(a answers.Answer) bool { return a.Problem == "" && len(a.Outputs) == 0 })
	missing = answers.JudgeWithout(g.rules(), g.Profile.SeedPort, said, g.hosts(v), g.absent(v))
	whole = len(missing) == 0
	if !whole && g.policy.allowUnderReplicated {
		missing = answers.JudgeGrowing(g.rules(), g.Profile.SeedPort, said, g.hosts(v), g.absent(v))
	}
	if space := g.Profile.Hooks.Space; space != nil && len(missing) > 0 &&
		len(answers.JudgeWithout(g.rules().WhileFull(), g.Profile.SeedPort, said, g.hosts(v), g.absent(v))) == 0 {
		missing = []string{"the database to accept writes again: " + planner.FullText(*space)}
	}
	return missing, whole
}

// rules returns the profile's health check as it applies to the step.
func (g gate) rules() kustomize.Gate {
	if g.policy.allowQuotaExceeded {
		return g.Profile.Hooks.Gate.WhileFull()
	}
	return *g.Profile.Hooks.Gate
}

func (g gate) hosts(v view) []string {
	var out []string
	for _, state := range v.all() {
		hosts := planner.HostsNow(g.Topology, state)
		for _, id := range g.excused.counted(state) {
			out = append(out, hosts[id])
		}
	}
	return out
}

// absent returns the hosts that may be missing from the database: replicas in skipped clusters, replicas that an evacuation or a drill
// has scaled away, and expectedDown replicas that exist or are being removed.
func (g gate) absent(v view) []string {
	away := g.plan.Away()
	var moving []regions.ReplicaID
	for _, s := range g.plan.Steps {
		if t := s.Traits(); t.Replicas == planner.Ends && !t.Removes || t.BringsBack {
			moving = append(moving, s.Payload.Targets...)
		}
	}
	var out []string
	for _, r := range g.Topology.Replicas() {
		gone := slices.Contains(moving, r.ID) && !slices.Contains(planner.Expected(v.states[r.ID.Cluster]), r.ID)
		if gone || slices.Contains(away, r.ID.Cluster) {
			out = append(out, g.database().host(r.ID))
		}
	}
	removed := g.plan.Removed()
	for _, id := range g.excused.all() {
		if slices.Contains(removed, id) || slices.Contains(planner.Expected(v.states[id.Cluster]), id) {
			out = append(out, g.database().host(id))
		}
	}
	return out
}

// wellIn reports whether one replica sees all members as healthy.
func (g gate) wellIn(ctx context.Context, v view, id regions.ReplicaID) bool {
	answer := answers.Answer{Cluster: id.Cluster, Outputs: g.askTables(ctx, id)}
	return len(answers.JudgeWithout(g.rules(), g.Profile.SeedPort, []answers.Answer{answer}, g.hosts(v), g.absent(v))) == 0
}

// askCluster queries the cluster's first ready replica. The answer is empty for a cluster that should have no replicas.
func (g gate) askCluster(ctx context.Context, state regions.ClusterState) answers.Answer {
	answer := answers.Answer{Cluster: state.Cluster}
	id, found := g.excused.firstUp(state)
	switch {
	case found:
		answer.Outputs = g.askTables(ctx, id)
	case len(g.excused.counted(state)) > 0:
		answer.Problem = "no replica is ready"
	}
	return answer
}

// askTables queries all tables in parallel, so that they describe the same moment.
func (g gate) askTables(ctx context.Context, id regions.ReplicaID) []answers.Output {
	db := g.database()
	outputs, _ := db.client().HealthTables(ctx, dbclient.Pod{ID: id, Host: db.dialled(id)}, g.Profile.Hooks.Gate.Tables)
	return outputs // each one includes its error
}

// exists reports whether the profile has a health check and the database is initialised.
func (g gate) exists() bool { return g.Profile.Hooks.Gate != nil && g.plan.Promise.InForce }

// awaitHealthy uses the topology's interval, or else the profile's.
func (g gate) awaitHealthy(ctx context.Context) error {
	interval := g.Topology.Spec.Rollout.GateIntervalDuration()
	if interval == 0 {
		interval = g.Profile.Hooks.Gate.IntervalDuration()
	}
	return g.awaitHealthyFor(ctx, max(interval, time.Millisecond))
}
