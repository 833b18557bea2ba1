package fleet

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

var assumed = Assumptions{Start: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Restart: 30 * time.Second}

// course applies the topologies in order, and returns the events of all runs.
func course(t testing.TB, f *Fleet, commands ...wanted) []string {
	t.Helper()
	var told []string
	for i, w := range commands {
		topology := w.topology(t)
		in := f.Observe(planner.Input{Topology: topology, Profile: w.loadProfile(t), Desired: desired(topology, f.opts)})
		plan := planner.Build(in)
		err := f.Run(context.Background(), in, plan, fmt.Sprint("run-", i), func(e rollout.Event) {
			told = append(told, fmt.Sprint(e.Time.Sub(assumed.Start), e.Type, e.Step, e.Message, e.Health != nil))
		})
		if err != nil {
			t.Fatalf("run %d: %s", i, account(err))
		}
	}
	if broken := f.Broken(); len(broken) > 0 {
		t.Errorf("invariants were violated: %q", broken)
	}
	return told
}

// coursesOfCommands returns sequences of installation, upgrade and scale-up, for databases with and without a leader.
func coursesOfCommands() map[string][]wanted {
	bigger := want(imageTwo)
	bigger.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
	perZone := want(imageOne)
	perZone.perZone = true
	return map[string][]wanted{
		"cockroachdb": {want(imageOne), want(imageTwo), bigger},
		"etcd":        {wantEtcd(etcdOne), wantEtcd(etcdTwo)},
		"per zone":    {perZone, {image: imageTwo, soak: "30s", replicas: perZone.replicas, perZone: true}},
		"DNS servers": {wantInside(imageOne), wantInside(imageTwo)},
	}
}

// The same commands produce the same events every time, to the nanosecond.
func TestModelsTakeTheSameCourseEachTime(t *testing.T) {
	t.Parallel()
	for name, commands := range coursesOfCommands() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := course(t, New(commands[0].topology(t), assumed), commands...)
			for range sampling.Size(t, 1, 3) {
				if again := course(t, New(commands[0].topology(t), assumed), commands...); !slices.Equal(first, again) {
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
func TestModelsAgreeWithTheMachinesClock(t *testing.T) {
	t.Parallel()
	for name, commands := range coursesOfCommands() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual := New(commands[0].topology(t), assumed)
			course(t, virtual, commands...)
			synctest.Test(t, func(t *testing.T) {
				real := newFleet(nil, virtual.opts, commands[0].topology(t))
				course(t, real, commands...)
				if a, b := endState(virtual), endState(real); a != b {
					t.Errorf("result with the virtual clock:\n%s\nwith the real clock:\n%s", a, b)
				}
			})
		})
	}
}

// endState lists the StatefulSets, pods and recorded state of all clusters.
func endState(f *Fleet) string {
	out := ""
	for _, name := range f.names() {
		c := f.clusters[name]
		for _, s := range c.sortedSets() {
			out += fmt.Sprintln(name, s.setName, s.spec.replicas, s.spec.partition, s.current, s.update, s.ready)
		}
		for _, p := range c.sortedPods() {
			out += fmt.Sprintln(p.id, p.revision, p.image, p.up(), p.zone(p.seat()))
		}
		out += fmt.Sprintln(c.record.Inventory, c.record.Database.Slots, c.record.Database.ClusterID)
	}
	return out
}

// BenchmarkRehearsal measures an upgrade of nine replicas with realistic soak times.
func BenchmarkRehearsal(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		f := New(want(imageOne).topology(b), assumed)
		course(b, f, want(imageOne))
		b.StartTimer()
		course(b, f, want(imageTwo))
	}
}

func TestNameServersStartWhateverReplicasTake(t *testing.T) {
	t.Parallel()
	w := wantInside(imageOne)
	topology := w.topology(t)
	f := New(topology, Assumptions{Start: assumed.Start, Restart: time.Hour})
	in := f.Observe(planner.Input{Topology: topology, Profile: w.loadProfile(t), Desired: desired(topology, f.opts)})
	err := f.Run(t.Context(), in, planner.Build(in), "run", func(rollout.Event) {})
	for _, c := range f.clusters {
		if !c.nameServer.stands {
			t.Errorf("the DNS server of %s is not ready: %v", c.name, err)
		}
	}
}
