package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// setZoneCordoned cordons or uncordons all nodes in a replica's availability zone.
func (f *testSimulator) setZoneCordoned(id regions.ReplicaID, on bool) {
	f.t.Helper()
	f.mutateLocked(func() {
		c := f.clusters[id.Cluster]
		p := c.pods[id.Pod()]
		for i := range c.nodeCount() {
			if c.nodeZone(i) == c.nodeZone(p.originalNode()) {
				c.setCordoned(i, on)
			}
		}
	})
}

func unschedulableReplica() regions.ReplicaID {
	return regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 1}
}

// An update does not take down a replica that could not be rescheduled, and the plan says so. It continues once a node is available.
func TestUpdateWaitsForSchedulableNode(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		f.setZoneCordoned(unschedulableReplica(), true)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		step := c.plan.Steps[slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool {
			return slices.Contains(s.Disrupts,
				unschedulableReplica())
		})]
		var awaited string
		f.mutateLocked(func() {
			awaited = strings.Join(c.plan.NodeWaitConditions(step, []regions.ClusterState{f.clusters["east"].observedState()}), "")
		})
		if awaited == "" || !slices.ContainsFunc(c.plan.Notes, func(note string) bool { return strings.Contains(note, awaited) }) {
			t.Errorf("the plan does not note the wait for %q: %q", awaited, c.plan.Notes)
		}
		waited := false
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && e.Step == step.ID && strings.Contains(e.Message, awaited) && !waited {
				waited = true
				f.clock.Go(func() {
					f.clock.Wait(c.ctx, nil, 2*time.Minute)
					if slices.Contains(f.disruptedReplicas(), unschedulableReplica()) {
						t.Error("the replica was taken down before a node was available")
					}
					f.setZoneCordoned(unschedulableReplica(), false)
				})
			}
		}
		f.mustRun(c)
		if !waited {
			t.Error("the run did not wait")
		}
		f.assertConverged(cockroachTopology(imageV2))
	})
}

// The replica keeps serving.
func TestUpdateTimesOutWithoutSchedulableNode(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		f.setZoneCordoned(unschedulableReplica(), true)
		if err := f.runApply(cockroachTopology(imageV2), "update"); err == nil || slices.Contains(f.disruptedReplicas(),
			unschedulableReplica()) {
			t.Errorf("the run ended with %v after taking down %v", err, f.disruptedReplicas())
		}
		f.mutateLocked(func() {
			if down := f.clusters["east"].downReplicas(); len(down) > 0 {
				t.Errorf("replicas down: %v", down)
			}
		})
	})
}

func TestUpdateReschedulesWithinZone(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		id := regions.ReplicaID{Cluster: "east", Pool: "bank"} // its zone has two nodes
		f.mutateLocked(func() { f.clusters["east"].setCordoned(f.clusters["east"].pods[id.Pod()].node, true) })
		two := w
		two.image = imageV2
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

// With --expect-nodes, replicas are restarted even if no node fits them yet. A saved plan remembers the flag.
func TestExpectNodesFlagSkipsSchedulingCheck(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		f.setZoneCordoned(unschedulableReplica(), true)
		in := f.observeInput(cockroachTopology(imageV2), "saved")
		in.ExpectNodes = true
		saved := planner.Save(planner.Build(in), in)
		plan, drift := planner.ReplanSaved(saved, f.observeInput(cockroachTopology(imageV2), "update"))
		if len(drift) > 0 {
			t.Fatalf("moved: %v", drift)
		}
		c := f.preparePlan(f.observeInput(cockroachTopology(imageV2), "update"), plan, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && strings.Contains(e.Message, "Unschedulable") { // a node is added now
				f.clock.Go(func() { f.setZoneCordoned(unschedulableReplica(), false) })
			}
		}
		f.mustRun(c)
		f.assertConverged(cockroachTopology(imageV2))
	})
}

// No drill terminates a replica that could not be rescheduled. An evacuation does, because its region may have lost its nodes.
func TestDrillsRequireSchedulableNodes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.setZoneCordoned(unschedulableReplica(), true)
		in := f.observeInput(w, "drill")
		for fault, refused := range map[planner.Fault]bool{planner.FaultRestart: true, planner.FaultStop: true, planner.FaultDNS: false} {
			plan := planner.BuildDrill(in, planner.Drill{
				What: "it", Fault: fault, Replicas: []regions.ReplicaID{unschedulableReplica()}, Duration: time.Minute,
			})
			if got := isRefusedAsUnschedulable(plan); got != refused {
				t.Errorf("%s: refused for lack of a node: %t, %v", fault, got, plan.Refusals)
			}
		}
		if c := f.prepareFailoverDrill(w, "failover"); !isRefusedAsUnschedulable(c.plan) {
			t.Errorf("a failover is refused with %v", c.plan.Refusals)
		}
		f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
	})
}

func isRefusedAsUnschedulable(p *planner.Plan) bool {
	return slices.ContainsFunc(p.Refusals, func(r planner.Refusal) bool { return r.Code == "no-node" })
}
