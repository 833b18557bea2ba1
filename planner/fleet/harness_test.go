package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func desired(topology *regions.Topology, opts options) map[string][]map[string]any {
	if strings.HasPrefix(topology.Spec.Base, ownBases) {
		return rendered(topology, opts)
	}
	out := map[string][]map[string]any{}
	policy := "Parallel"
	if opts.ordered {
		policy = "OrderedReady"
	}
	for _, c := range topology.OrderedClusters() {
		object := func(api, kind, namespace, name string, spec map[string]any) map[string]any {
			return map[string]any{
				"apiVersion": api, "kind": kind, "metadata": map[string]any{"name": name, "namespace": namespace}, "spec": spec,
			}
		}
		template := podTemplate(topology)
		out[c.Name] = []map[string]any{
			object("v1", "Namespace", "", "bank", nil),
			object("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "None"}),
		}
		for _, pool := range topology.Pools(c) {
			spec := map[string]any{"replicas": pool.Replicas, "podManagementPolicy": policy, "template": template}
			if opts.sized {
				spec["volumeClaimTemplates"] = volumeTemplates(topology.StorageOf(c))
			}
			out[c.Name] = append(out[c.Name], object("apps/v1", "StatefulSet", "bank", pool.Name, spec))
		}
		out[c.Name] = append(out[c.Name], nameServerObjects(topology)...)
	}
	return out
}

// command is one run of a plan. A test can set its fault and event hooks before executing it.
type command struct {
	*run
	work rollout.Work
	plan *planner.Plan
	ctx  context.Context
	stop chan struct{}
	// events are the events emitted so far.
	events []rollout.Event
	fleet  *fleet
}

// fleet adds test helpers to the simulator.
type fleet struct {
	*Fleet
	t    testing.TB
	seen *sights // nil unless recordConditions was called
	// diedHere lets a re-run acquire the Leases of a run that is known to have crashed, without waiting for them to expire.
	diedHere bool
	// unwinding tracks the runs that have not returned yet.
	unwinding sync.WaitGroup
}

// prepare plans an apply of w against the current state.
func (f *fleet) prepare(w wanted, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	return f.command(in, planner.Build(in), id)
}

// input returns the planner's input for w, after waiting for pending deletions.
func (f *fleet) input(w wanted, id string) planner.Input {
	f.t.Helper()
	topology := w.topology(f.t)
	in := planner.Input{Topology: topology, Profile: w.profileFor(topology), Desired: desired(topology, f.opts)}
	in = f.Observe(in)
	for until := in.Now.Add(planner.GoesWithin); len(planner.Fleeting(in)) > 0 && in.Now.Before(until); in = f.Observe(in) {
		time.Sleep(time.Second)
	}
	if planner.NeedsFormer(in) {
		in.Former, in.FormerUntried = f.former(in)
	}
	f.do(func() { f.logf("--- %s plans %s", id, w.image) })
	return in
}

// former returns the pod templates of the latest topology in the state ConfigMaps.
func (f *fleet) former(in planner.Input) (known planner.Templates, untried bool) {
	f.t.Helper()
	var states []regions.ClusterState
	for _, o := range in.Observed {
		states = append(states, o.State)
	}
	way, found := regions.LatestTopology(states, in.Now)
	if !found {
		return nil, false
	}
	topology, problems := regions.Parse([]byte(way.Text), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		f.t.Fatalf("the recorded topology is invalid: %v", errs)
	}
	return planner.TemplatesOf(desired(topology, f.opts)), !way.To.Worked()
}

func (f *fleet) command(in planner.Input, plan *planner.Plan, id string) *command {
	c := &command{run: f.process(in, plan, id), plan: plan, stop: make(chan struct{}), fleet: f}
	c.work = c.run.work(in)
	c.work.TopologyText = textOf(f.t, regions.Staying(in.Topology))
	c.work.By.Topology, c.work.By.Sets = regions.TopologyID(c.work.TopologyText), planner.SetsDigest(in.Desired)
	c.work.By.Untried = !plan.Tries()
	c.work.Stop = c.stop
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// execute runs the plan as the CLI does, which skips an empty plan.
func (c *command) execute() error {
	defer c.cancel()
	if c.plan.Empty() {
		return nil
	}
	for _, s := range c.plan.Steps {
		c.Fleet.do(func() { c.logf("    %s %s", s.ID, s.Summary) })
	}
	on := c.on
	c.on = func(e rollout.Event) {
		c.events = append(c.events, e)
		c.fleet.event(c.steps, e)
		if on != nil {
			on(e)
		}
	}
	ports, ended := c.fleet.watching(c.ports()), make(chan error, 1)
	c.fleet.unwinding.Go(func() { ended <- rollout.Run(c.ctx, ports, c.work, c.plan) })
	return c.untilEnd(ended)
}

// untilEnd waits for a run to return. A crashed run may keep retrying its writes, without effect, even after it is cancelled. The next
// command does not wait for that, so it can find pods and StatefulSets that are still terminating.
func (c *command) untilEnd(ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	case <-c.ctx.Done():
	}
	dead := false
	if c.Fleet.look(func() { dead = c.dead }); !dead {
		return <-ended
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(1200 * time.Millisecond): // a failing read takes one second
		return errCrash
	}
}

// release prepares `quorate release`, optionally with --undo.
func (f *fleet) release(w wanted, id string, takeBack bool, clusters ...string) *command {
	f.t.Helper()
	in := f.input(w, id)
	return f.command(in, planner.BuildRelease(in, clusters, takeBack), id)
}

func (f *fleet) apply(w wanted, id string) error {
	f.t.Helper()
	return f.prepare(w, id).execute()
}

func (f *fleet) mustApply(w wanted, id string) {
	f.t.Helper()
	if err := f.apply(w, id); err != nil {
		f.t.Fatalf("apply %s by %s: %v\n%s", w.image, id, account(err), f.tail())
	}
}

// simulate runs a scenario in virtual time, and fails the test if it violates an invariant.
func simulate(t *testing.T, opts options, scenario func(*fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{Fleet: newFleet(nil, opts, want(imageOne).topology(t)), t: t}
		defer f.unwinding.Wait()
		scenario(f)
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.violations) > 0 {
			t.Errorf("%d invariants were violated, first: %s\n%s", len(f.violations), strings.Join(f.violations[:min(3,
				len(f.violations))], "\n  "), f.tail())
		}
	})
}

// tail returns the last log lines up to the first invariant violation, or the whole log if QUORATE_TRACE is set.
func (f *fleet) tail() string {
	lines := f.log
	if os.Getenv("QUORATE_TRACE") == "" {
		if first := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "VIOLATION") }); first >= 0 {
			lines = lines[:first+1]
		}
		lines = lines[max(0, len(lines)-60):]
	}
	return fmt.Sprintf("seed %d (QUORATE_SEED=%d go test -run TestRandomHistories ./planner/fleet, where it is a random history)\n%s",
		f.opts.seed, f.opts.seed, strings.Join(lines, "\n"))
}

// settled checks the state that every successful apply must reach.
func (f *fleet) settled(w wanted) {
	f.t.Helper()
	time.Sleep(5 * time.Second) // let lagging updates propagate
	if plan := f.prepare(w, "again").plan; !plan.Empty() {
		f.t.Errorf("the next plan is not empty: %d steps, first %v, refusals %v\n%s", len(plan.Steps), plan.Steps, plan.Refusals, f.tail())
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	topology := w.topology(f.t)
	for name, c := range f.clusters {
		declared, stays := topology.ClusterByName(name)
		if !stays {
			continue
		}
		for _, pool := range topology.Pools(declared) {
			c.sets[pool.Name].settled(f.t, w, pool)
		}
		database := c.record.Database
		if database.ClusterID != f.database.id || database.Installed == "" || len(database.Slots) != 5 ||
			len(c.record.Clusters) != len(topology.OrderedClusters()) {
			f.t.Errorf("%s: recorded state is %+v", name, c.record)
		}
		if c.lease.holder != "" && !f.faulty {
			f.t.Errorf("%s: the Lease still belongs to %s", name, c.lease.holder)
		}
	}
	if f.database.inits != 1 {
		f.t.Errorf("the database was initialised %d times", f.database.inits)
	}
}

// settled checks that the StatefulSet is pinned, and that all its replicas are up with the expected image.
func (s *set) settled(t testing.TB, w wanted, pool regions.PoolSize) {
	if s == nil {
		panic("StatefulSet " + pool.Name + " was not created")
	}
	if s.spec.replicas != pool.Replicas || s.spec.partition < s.spec.replicas || s.current != s.update {
		t.Errorf("%s: StatefulSet is %+v", s.cluster.name, s.state())
		return
	}
	for i := range s.spec.replicas {
		if p := s.pods[s.podName(i)]; p == nil || !p.up() || p.image != w.image {
			t.Errorf("%s: pod is %+v", s.id(i), p)
		}
	}
}

func account(err error) string {
	if stopped, ok := errors.AsType[*rollout.Stopped](err); ok {
		return stopped.Account()
	}
	return fmt.Sprint(err)
}

// updateOrder returns all replicas in rollout order, highest ordinal first.
func updateOrder(w wanted) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, name := range rolloutOrder {
		for i := range w.replicas[name] {
			out = append(out, regions.ReplicaID{Cluster: name, Pool: "bank", Ordinal: w.replicas[name] - 1 - i})
		}
	}
	return out
}

func (f *fleet) tookDown() []regions.ReplicaID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.order)
}
