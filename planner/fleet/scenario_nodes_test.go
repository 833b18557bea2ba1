package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// cordonZone cordons or uncordons all nodes in a replica's availability zone.
func (f *fleet) cordonZone(id regions.ReplicaID, on bool) {
	f.t.Helper()
	f.do(func() {
		c := f.clusters[id.Cluster]
		p := c.pods[id.Pod()]
		for i := range c.nodeCount() {
			if c.zone(i) == c.zone(p.seat()) {
				c.cordon(i, on)
			}
		}
	})
}

func homeless() regions.ReplicaID {
	return regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 1}
}

// An update does not take down a replica that could not be rescheduled, and the plan says so. It continues once a node is available.
func TestAnUpdateWaitsForANode(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		f.cordonZone(homeless(), true)
		c := f.prepare(want(imageTwo), "update")
		step := c.plan.Steps[slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool { return slices.Contains(s.Disrupts, homeless()) })]
		var awaited string
		f.do(func() {
			awaited = strings.Join(c.plan.AwaitedNodes(step, []regions.ClusterState{f.clusters["east"].state()}), "")
		})
		if awaited == "" || !slices.ContainsFunc(c.plan.Notes, func(note string) bool { return strings.Contains(note, awaited) }) {
			t.Errorf("the plan does not note the wait for %q: %q", awaited, c.plan.Notes)
		}
		waited := false
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && e.Step == step.ID && strings.Contains(e.Message, awaited) && !waited {
				waited = true
				f.clock.Go(func() {
					f.clock.Wait(c.ctx, nil, 2*time.Minute)
					if slices.Contains(f.tookDown(), homeless()) {
						t.Error("the replica was taken down before a node was available")
					}
					f.cordonZone(homeless(), false)
				})
			}
		}
		f.must(c)
		if !waited {
			t.Error("the run did not wait")
		}
		f.settled(want(imageTwo))
	})
}

// The replica keeps serving.
func TestAnUpdateGivesUpWithoutANode(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		f.cordonZone(homeless(), true)
		if err := f.apply(want(imageTwo), "update"); err == nil || slices.Contains(f.tookDown(), homeless()) {
			t.Errorf("the run ended with %v after taking down %v", err, f.tookDown())
		}
		f.do(func() {
			if down := f.clusters["east"].down(); len(down) > 0 {
				t.Errorf("replicas down: %v", down)
			}
		})
	})
}

func TestAnUpdateMovesToAnotherNode(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		id := regions.ReplicaID{Cluster: "east", Pool: "bank"} // its zone has two nodes
		f.do(func() { f.clusters["east"].cordon(f.clusters["east"].pods[id.Pod()].node, true) })
		two := w
		two.image = imageTwo
		f.mustApply(two, "update")
		f.settled(two)
	})
}

// With --expect-nodes, replicas are restarted even if no node fits them yet. A saved plan remembers the flag.
func TestExpectedNodes(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		f.cordonZone(homeless(), true)
		in := f.input(want(imageTwo), "saved")
		in.ExpectNodes = true
		saved := planner.Save(planner.Build(in), in)
		plan, moved := planner.Continue(saved, f.input(want(imageTwo), "update"))
		if len(moved) > 0 {
			t.Fatalf("moved: %v", moved)
		}
		c := f.command(f.input(want(imageTwo), "update"), plan, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && strings.Contains(e.Message, "Unschedulable") { // a node is added now
				f.clock.Go(func() { f.cordonZone(homeless(), false) })
			}
		}
		f.must(c)
		f.settled(want(imageTwo))
	})
}

// No drill terminates a replica that could not be rescheduled. An evacuation does, because its region may have lost its nodes.
func TestDrillsNeedNodes(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.cordonZone(homeless(), true)
		in := f.input(w, "drill")
		for fault, refused := range map[planner.Fault]bool{planner.FaultRestart: true, planner.FaultStop: true, planner.FaultNames: false} {
			plan := planner.BuildDrill(in, planner.Drill{
				What: "it", Fault: fault, Replicas: []regions.ReplicaID{homeless()}, Hold: time.Minute,
			})
			if got := lacksNode(plan); got != refused {
				t.Errorf("%s: refused for lack of a node: %t, %v", fault, got, plan.Refusals)
			}
		}
		if c := f.failover(w, "failover"); !lacksNode(c.plan) {
			t.Errorf("a failover is refused with %v", c.plan.Refusals)
		}
		f.must(f.evacuate(w, "r-east", "evacuate"))
	})
}

func lacksNode(p *planner.Plan) bool {
	return slices.ContainsFunc(p.Refusals, func(r planner.Refusal) bool { return r.Code == "no-node" })
}
