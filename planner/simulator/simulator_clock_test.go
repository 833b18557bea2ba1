package simulator

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

var testAssumptions = Assumptions{Start: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Restart: 30 * time.Second}

// applyAllAndCollectEvents applies the topologies in order, and returns the events of all runs.
func applyAllAndCollectEvents(t testing.TB, f *Simulator, topologies ...testTopology) []string {
	t.Helper()
	var events []string
	for i, w := range topologies {
		topology := w.buildTopology(t)
		in := f.Observe(planner.Input{Topology: topology, Profile: w.loadProfile(t), Desired: desiredObjects(topology, f.opts)})
		plan := planner.Build(in)
		err := f.Run(context.Background(), in, plan, fmt.Sprint("run-", i), func(e rollout.Event) {
			events = append(events, fmt.Sprint(e.Time.Sub(testAssumptions.Start), e.Type, e.Step, e.Message, e.Health != nil))
		})
		if err != nil {
			t.Fatalf("run %d: %s", i, describeRunError(err))
		}
	}
	if violations := f.Violations(); len(violations) > 0 {
		t.Errorf("invariants were violated: %q", violations)
	}
	return events
}

// applySequences returns sequences of installation, upgrade and scale-up, for databases with and without a leader.
func applySequences() map[string][]testTopology {
	bigger := cockroachTopology(imageV2)
	bigger.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
	perZone := cockroachTopology(imageV1)
	perZone.perZone = true
	return map[string][]testTopology{
		"cockroachdb": {cockroachTopology(imageV1), cockroachTopology(imageV2), bigger},
		"etcd":        {etcdTopology(etcdImageV1), etcdTopology(etcdImageV2)},
		"per zone":    {perZone, {image: imageV2, soak: "30s", replicas: perZone.replicas, perZone: true}},
		"DNS servers": {cockroachWithInClusterDNS(imageV1), cockroachWithInClusterDNS(imageV2)},
	}
}

// The same commands produce the same events every time, to the nanosecond.
func TestSimulationIsDeterministic(t *testing.T) {
	t.Parallel()
	for name, commands := range applySequences() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := applyAllAndCollectEvents(t, New(commands[0].buildTopology(t), testAssumptions), commands...)
			for range sampling.Size(t, 1, 3) {
				if again := applyAllAndCollectEvents(t, New(commands[0].buildTopology(t), testAssumptions),
					commands...); !slices.Equal(first, again) {
					t.Fatalf("two runs differ, first at %s", firstDifference(first, again))
				}
			}
		})
	}
}

func firstDifference(a, b []string) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return a[i] + " / " + b[i]
		}
	}
	return fmt.Sprintf("event %d", min(len(a), len(b)))
}

// With the system clock and concurrent goroutines, the simulator reaches the same final state.
func TestVirtualClockAgreesWithSystemClock(t *testing.T) {
	t.Parallel()
	for name, commands := range sampling.Map(t, 1, applySequences()) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual := New(commands[0].buildTopology(t), testAssumptions)
			applyAllAndCollectEvents(t, virtual, commands...)
			synctest.Test(t, func(t *testing.T) {
				real := newSimulator(nil, virtual.opts, commands[0].buildTopology(t))
				applyAllAndCollectEvents(t, real, commands...)
				if a, b := describeFinalState(virtual), describeFinalState(real); a != b {
					t.Errorf("result with the virtual clock:\n%s\nwith the real clock:\n%s", a, b)
				}
			})
		})
	}
}

// describeFinalState lists the StatefulSets, pods and recorded state of all clusters.
func describeFinalState(f *Simulator) string {
	out := ""
	for _, name := range f.clusterNames() {
		c := f.clusters[name]
		for _, s := range c.sortedStatefulSets() {
			out += fmt.Sprintln(name, s.setName, s.spec.replicas, s.spec.partition, s.currentRevision, s.updateRevision, s.readyReplicas)
		}
		for _, p := range c.sortedPods() {
			out += fmt.Sprintln(p.id, p.revision, p.image, p.isUp(), p.nodeZone(p.originalNode()))
		}
		out += fmt.Sprintln(c.stateConfigMap.Inventory, c.stateConfigMap.Database.Slots, c.stateConfigMap.Database.ClusterID)
	}
	return out
}

// BenchmarkRehearsal measures an upgrade of nine replicas with realistic soak times.
func BenchmarkRehearsal(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		f := New(cockroachTopology(imageV1).buildTopology(b), testAssumptions)
		applyAllAndCollectEvents(b, f, cockroachTopology(imageV1))
		b.StartTimer()
		applyAllAndCollectEvents(b, f, cockroachTopology(imageV2))
	}
}

func TestDNSServersStartDespiteSlowReplicas(t *testing.T) {
	t.Parallel()
	w := cockroachWithInClusterDNS(imageV1)
	topology := w.buildTopology(t)
	f := New(topology, Assumptions{Start: testAssumptions.Start, Restart: time.Hour})
	in := f.Observe(planner.Input{Topology: topology, Profile: w.loadProfile(t), Desired: desiredObjects(topology, f.opts)})
	err := f.Run(t.Context(), in, planner.Build(in), "run", func(rollout.Event) {})
	for _, c := range f.clusters {
		if !c.dnsServer.ready {
			t.Errorf("the DNS server of %s is not ready: %v", c.name, err)
		}
	}
}
