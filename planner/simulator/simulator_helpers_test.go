package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	"quorate.dev/quorate/regions/load"
)

func desiredObjects(topology *regions.Topology, opts simulatorOptions) map[string][]map[string]any {
	if strings.HasPrefix(topology.Spec.Base, adoptedBasePrefix) || topology.Spec.Profile == "postgres" ||
		topology.Spec.EvictionWebhook != nil {
		return renderAndBuildOverlays(topology, opts)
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
		template := minimalPodTemplate(topology)
		out[c.Name] = []map[string]any{
			object("v1", "Namespace", "", "bank", nil),
			object("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "None"}),
		}
		for _, pool := range topology.Pools(c) {
			spec := map[string]any{"replicas": pool.Replicas, "podManagementPolicy": policy, "template": template}
			if opts.withPVCTemplates {
				spec["volumeClaimTemplates"] = pvcTemplatesFor(topology.StorageOf(c))
			}
			out[c.Name] = append(out[c.Name], object("apps/v1", "StatefulSet", "bank", pool.Name, spec))
		}
		out[c.Name] = append(out[c.Name], dnsServerObjects(topology)...)
	}
	return out
}

// preparedRun is one run of a plan. A test can set its fault and event hooks before executing it.
type preparedRun struct {
	*simulatedRun
	work rollout.RunConfig
	plan *planner.Plan
	ctx  context.Context
	stop chan struct{}
	// events are the events emitted so far.
	events          []rollout.Event
	sim             *testSimulator
	skipsReplanning bool
}

// testSimulator adds test helpers to the simulator.
type testSimulator struct {
	*Simulator
	t          testing.TB
	conditions *verifiedConditions // nil unless recordConditions was called
	// takeOverLeases lets a re-run acquire the Leases of a run that is known to have crashed, without waiting for them to expire.
	takeOverLeases bool
	// assumeSafe is the value of --assume-safe for every plan.
	assumeSafe []string
	// omitsAllowRemoval plans without --allow-removal. Otherwise every plan has it for every cluster.
	omitsAllowRemoval bool
	// acceptsRisks lets followAdvice pass the --assume-safe flags that the output names.
	acceptsRisks bool
	// rendersOverlays selects the real manifests instead of minimal ones.
	rendersOverlays bool
	// endOutage, if set, brings back the regions that a scenario's setup has lost.
	endOutage func()
	// activeRuns tracks the runs that have not returned yet.
	activeRuns sync.WaitGroup
}

// prepareApply plans an apply of w against the current state.
func (f *testSimulator) prepareApply(w testTopology, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	plan := planner.Build(in)
	if len(plan.Unknown) > 0 { // Observe has collected the evidence, but does not retry
		return f.prepareWithEvidence(in, id, planner.Build)
	}
	return f.preparePlan(in, plan, id)
}

// prepareWithEvidence plans a command as the CLI does, with the queries that its steps need.
func (f *testSimulator) prepareWithEvidence(in planner.Input, id string, build func(planner.Input) *planner.Plan) *preparedRun {
	in, plan := PlanWithEvidence(context.Background(), f.Simulator, in, build)
	return f.preparePlan(in, plan, id)
}

// unchangedPlan is a planner that never notices a change.
type unchangedPlan struct{}

func (unchangedPlan) Replan(_ context.Context, plan *planner.Plan) (*planner.Plan, error) {
	return plan, nil
}

// withoutReplanning hides all changes from the planner, so that a test reaches the checks of the steps.
func (c *preparedRun) withoutReplanning() *preparedRun {
	c.skipsReplanning = true
	return c
}

// observeInput returns the planner's input for w, after waiting for pending deletions.
func (f *testSimulator) observeInput(w testTopology, id string) planner.Input {
	f.t.Helper()
	topology := w.buildTopology(f.t)
	in := planner.Input{Topology: topology, Profile: w.profileFor(topology), Desired: desiredObjects(topology, f.opts)}
	if f.rendersOverlays {
		in.Desired = renderAndBuildOverlays(topology, f.opts)
	}
	in.AssumeSafe = f.assumeSafe
	if !f.omitsAllowRemoval {
		f.readLocked(func() { in.AllowRemoval = slices.Sorted(maps.Keys(f.clusters)) })
	}
	in = f.Observe(in)
	for until := in.Now.Add(planner.DeletionTimeout); len(planner.PendingDeletions(in)) > 0 && in.Now.Before(until); in = f.Observe(in) {
		time.Sleep(time.Second)
	}
	if planner.NeedsPreviousTemplates(in) {
		in.PreviousTemplates, in.PreviousWasIncomplete = f.recordedTemplates(in)
	}
	f.mutateLocked(func() { f.logf("--- %s plans %s", id, w.image) })
	return in
}

// recordedTemplates returns the pod templates of the latest topology in the state ConfigMaps.
func (f *testSimulator) recordedTemplates(in planner.Input) (templates planner.PodTemplates, untried bool) {
	f.t.Helper()
	var states []regions.ClusterState
	for _, o := range in.Observed {
		states = append(states, o.State)
	}
	latest, found := regions.LatestTopology(states, in.Now)
	if !found {
		return nil, false
	}
	topology, problems := load.ParseWithProfile([]byte(latest.Text), "topology.yaml", openTestProfile)
	if errs := problems.Errors(); len(errs) > 0 {
		f.t.Fatalf("the recorded topology is invalid: %v", errs)
	}
	return planner.PodTemplatesOf(desiredObjects(topology, f.opts)), !latest.To.Succeeded()
}

func (f *testSimulator) preparePlan(in planner.Input, plan *planner.Plan, id string) *preparedRun {
	c := &preparedRun{simulatedRun: f.newRun(in, plan, id), plan: plan, stop: make(chan struct{}), sim: f}
	c.work = c.simulatedRun.runConfig(in)
	c.work.TopologyText = marshalTopology(f.t, regions.WithoutRemovedClusters(in.Topology))
	c.work.By.Topology, c.work.By.StatefulSetsDigest = regions.TopologyID(c.work.TopologyText),
		planner.RollbackDigest(in.Topology, in.Desired)
	c.work.By.IsIncomplete = !plan.RollsOutTemplates()
	c.work.Stop = c.stop
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// executePlan runs the plan as the CLI does, which skips an empty plan.
func (c *preparedRun) executePlan() error {
	defer c.cancel()
	if c.plan.Empty() {
		return nil
	}
	for _, s := range c.plan.Steps {
		c.sim.mutateLocked(func() { c.sim.logf("    %s %s", s.ID, s.Summary) })
	}
	on := c.onEvent
	c.onEvent = func(e rollout.Event) {
		c.events = append(c.events, e)
		c.sim.recordCompletedCheck(c.steps, e)
		if on != nil {
			on(e)
		}
	}
	ports, ended := c.sim.wrapPorts(c.enginePorts()), make(chan error, 1)
	if c.skipsReplanning {
		ports.Planner = unchangedPlan{}
	}
	c.sim.activeRuns.Go(func() { ended <- rollout.Run(c.ctx, ports, c.work, c.plan) })
	return c.waitForExit(ended)
}

// waitForExit waits for a run to return. A crashed run may keep retrying its writes, without effect, even after it is cancelled. The next
// command does not wait for that, so it can find pods and StatefulSets that are still terminating.
func (c *preparedRun) waitForExit(ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	case <-c.ctx.Done():
	}
	crashed := false
	if c.sim.readLocked(func() { crashed = c.crashed }); !crashed {
		return <-ended
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(1200 * time.Millisecond): // a failing read takes one second
		return errProcessCrashed
	}
}

// preparePartitionRelease prepares `quorate release`, optionally with --undo.
func (f *testSimulator) preparePartitionRelease(w testTopology, id string, undo bool, clusters ...string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	return f.preparePlan(in, planner.BuildRelease(in, clusters, undo), id)
}

func (f *testSimulator) runApply(w testTopology, id string) error {
	f.t.Helper()
	return f.prepareApply(w, id).executePlan()
}

func (f *testSimulator) mustApply(w testTopology, id string) {
	f.t.Helper()
	if err := f.runApply(w, id); err != nil {
		f.t.Fatalf("apply %s by %s: %v\n%s", w.image, id, describeRunError(err), f.logTail())
	}
}

// runSimulation runs a scenario in virtual time, and fails the test if it violates an invariant.
func runSimulation(t *testing.T, opts simulatorOptions, scenario func(*testSimulator)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &testSimulator{Simulator: newSimulator(nil, opts, cockroachTopology(imageV1).buildTopology(t)), t: t}
		defer f.activeRuns.Wait()
		scenario(f)
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.violations) > 0 {
			t.Errorf("%d invariants were violated, first: %s\n%s", len(f.violations), strings.Join(f.violations[:min(3,
				len(f.violations))], "\n  "), f.logTail())
		}
	})
}

// logTail returns the last log lines up to the first invariant violation, or the whole log if QUORATE_TRACE is set.
func (f *testSimulator) logTail() string {
	lines := f.log
	if os.Getenv("QUORATE_TRACE") == "" {
		if first := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "VIOLATION") }); first >= 0 {
			lines = lines[:first+1]
		}
		lines = lines[max(0, len(lines)-60):]
	}
	return fmt.Sprintf("seed %d (QUORATE_SEED=%d go test -run TestRandomFaultHistories ./planner/simulator, where it is a random "+
		"history)\n%s",
		f.opts.seed, f.opts.seed, strings.Join(lines, "\n"))
}

// assertConverged checks the state that every successful apply must reach.
func (f *testSimulator) assertConverged(w testTopology) {
	f.t.Helper()
	time.Sleep(5 * time.Second) // let lagging updates propagate
	if plan := f.prepareApply(w, "again").plan; !plan.Empty() {
		f.t.Errorf("the next plan is not empty: %d steps, first %v, refusals %v\n%s", len(plan.Steps), plan.Steps, plan.Refusals,
			f.logTail())
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	topology := w.buildTopology(f.t)
	for name, c := range f.clusters {
		declared, stays := topology.ClusterByName(name)
		if !stays {
			continue
		}
		for _, pool := range topology.Pools(declared) {
			c.statefulSets[pool.Name].assertRolledOut(f.t, w, pool)
		}
		database := c.stateConfigMap.Database
		if database.ClusterID != f.database.id || database.Installed == "" || len(database.Slots) != 5 ||
			len(c.stateConfigMap.Clusters) != len(topology.OrderedClusters()) {
			f.t.Errorf("%s: recorded state is %+v", name, c.stateConfigMap)
		}
		if c.lease.holder != "" && !f.faultInjected {
			f.t.Errorf("%s: the Lease still belongs to %s", name, c.lease.holder)
		}
	}
	if f.database.initCount != 1 {
		f.t.Errorf("the database was initialised %d times", f.database.initCount)
	}
}

// assertRolledOut checks that the StatefulSet is pinned, and that all its replicas are up with the expected image.
func (s *fakeStatefulSet) assertRolledOut(t testing.TB, w testTopology, pool regions.PoolSize) {
	if s == nil {
		panic("StatefulSet " + pool.Name + " was not created")
	}
	if s.spec.replicas != pool.Replicas || s.spec.partition < s.spec.replicas || s.currentRevision != s.updateRevision {
		t.Errorf("%s: StatefulSet is %+v", s.fakeCluster.name, s.observedState())
		return
	}
	for i := range s.spec.replicas {
		if p := s.pods[s.podName(i)]; p == nil || !p.isUp() || p.image != w.image {
			t.Errorf("%s: pod is %+v", s.replicaID(i), p)
		}
	}
}

func describeRunError(err error) string {
	if stopped, ok := errors.AsType[*rollout.StoppedError](err); ok {
		return stopped.Report()
	}
	return fmt.Sprint(err)
}

// expectedUpdateOrder returns all replicas in rollout order, highest ordinal first.
func expectedUpdateOrder(w testTopology) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, name := range rolloutOrder {
		for i := range w.replicas[name] {
			out = append(out, regions.ReplicaID{Cluster: name, Pool: "bank", Ordinal: w.replicas[name] - 1 - i})
		}
	}
	return out
}

func (f *testSimulator) disruptedReplicas() []regions.ReplicaID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.disruptionOrder)
}
