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

// gate is the health check of the database itself.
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

// awaitHealthyFor waits until the database has been healthy at every look for a whole interval, with no replica down or
// restarted between two looks. The last look also checks that it is the database on record. The database's figures lag,
// so they alone would not show that a replica was just away.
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
			return missing, nil // a watch event alone is no reason to ask again at once
		}
		looked = now
		v := g.observeAll(ctx, g.clusters())
		last := open.over(now, interval) // if all is well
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

// askAll asks for the database's health and, at the last look, whether it is the one on record, all at once.
func (g gate) askAll(ctx context.Context, v view, last bool) (missing []string, whole bool, err error) {
	group := g.Clock.Group()
	if last {
		group.Go(func() error { return g.database().verifyIdentity(ctx, v) })
	}
	missing, whole = g.ask(ctx, v)
	return missing, whole, group.Wait()
}

// ask asks one replica of every cluster. It returns what is wrong anywhere, and whether no copy of the data is missing.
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
	_ = group.Wait() // each goroutine fills its own slot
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

// rules returns the profile's gate, as it applies to the step.
func (g gate) rules() kustomize.Gate {
	if g.policy.allowQuotaExceeded {
		return g.Profile.Hooks.Gate.WhileFull()
	}
	return *g.Profile.Hooks.Gate
}

// hosts are the names of all expected replicas.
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

// absent lists the names of replicas that the database need not have now: those that the run leaves alone, and those of
// a region that is leaving or coming back, while they are not expected. So are those that are excused, unless they are yet to come.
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

// wellIn tells whether one replica reports all of them as healthy.
func (g gate) wellIn(ctx context.Context, v view, id regions.ReplicaID) bool {
	answer := answers.Answer{Cluster: id.Cluster, Outputs: g.askTables(ctx, id)}
	return len(answers.JudgeWithout(g.rules(), g.Profile.SeedPort, []answers.Answer{answer}, g.hosts(v), g.absent(v))) == 0
}

// askCluster asks the cluster's first replica that is up for every table of the gate;
// a cluster that should have no replica has no answer.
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

// askTables asks for all tables at once, so that they describe the same moment.
func (g gate) askTables(ctx context.Context, id regions.ReplicaID) []answers.Output {
	db := g.database()
	outputs, _ := db.client().HealthTables(ctx, dbclient.Pod{ID: id, Host: db.dialled(id)}, g.Profile.Hooks.Gate.Tables)
	return outputs // each one includes its error
}

// exists tells whether the database has a gate, and has been initialised so that it can be asked.
func (g gate) exists() bool { return g.Profile.Hooks.Gate != nil && g.plan.Promise.InForce }

// awaitHealthy is awaitHealthyFor over the interval of the topology, or else of the profile.
func (g gate) awaitHealthy(ctx context.Context) error {
	interval := g.Topology.Spec.Rollout.GateIntervalDuration()
	if interval == 0 {
		interval = g.Profile.Hooks.Gate.IntervalDuration()
	}
	return g.awaitHealthyFor(ctx, max(interval, time.Millisecond))
}
