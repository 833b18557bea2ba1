package simulator

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (f *testSimulator) prepareEvacuate(w testTopology, region, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	return f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan {
		return planner.BuildEvacuate(in, planner.Evacuation{Region: region})
	})
}

func (f *testSimulator) prepareRestore(w testTopology, region, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	in.Returns = []string{region}
	return f.preparePlan(in, planner.Build(in), id)
}

func (f *testSimulator) mustRun(c *preparedRun) {
	f.t.Helper()
	if len(c.plan.Refusals) > 0 {
		f.t.Fatalf("%s is refused: %v", c.id, c.plan.Refusals)
	}
	if err := c.executePlan(); err != nil {
		f.t.Fatalf("%s: %s\n%s", c.id, describeRunError(err), f.logTail())
	}
}

// assertEvacuated checks that a cluster has no pods and no leader, but still has all its PVCs.
func (f *testSimulator) assertEvacuated(w testTopology, cluster string) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	c, volumes := f.clusters[cluster], 1
	if w.database == "postgres" {
		volumes = 2 // the sidecar has its own
	}
	if len(c.pods) > 0 || len(c.pvcs) != w.replicas[cluster]*volumes || f.currentLeader().Cluster == cluster {
		f.t.Errorf("%d pods and %d volumes remain in %s, and the leader is %s", len(c.pods), len(c.pvcs), cluster, f.currentLeader())
	}
}

// assertNoDNSRecords checks that no DNS record points to a cluster's replicas. The caller must hold the mutex.
func (f *testSimulator) assertNoDNSRecords(cluster string) {
	f.t.Helper()
	for name, ip := range f.database.dnsRecords {
		if ip != "" && strings.Contains(name, "."+cluster+".") {
			f.t.Errorf("%s still has the address %s", name, ip)
		}
	}
}

// An evacuation causes no downtime, an apply does not undo it, and a restore returns to the previous state.
func TestEvacuateAndRestoreRegion(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*testSimulator) testTopology{
		"cockroachdb": installCockroach,
		"etcd":        func(f *testSimulator) testTopology { return installEtcd(f, fiveReplicaCounts(), "east/bank-1") },
	} {
		t.Run(name, func(t *testing.T) {
			forEachControllerVariant(t, func(f *testSimulator) {
				w := install(f)
				f.mutateLocked(f.startTrackingAvailability)
				c := f.prepareEvacuate(w, "r-east", "evacuate")
				c.onEvent = func(e rollout.Event) {
					if e.Type == rollout.EventStepDone && e.Step == "leave" {
						f.assertNoDNSRecords("east")
					}
				}
				f.mustRun(c)
				f.assertEvacuated(w, "east")
				if name == "etcd" && f.leaderTransferCount() != 1 {
					f.t.Errorf("leadership was transferred %d times", f.leaderTransferCount())
				}
				if again := f.prepareEvacuate(w, "r-east", "twice").plan; !again.Empty() {
					f.t.Errorf("steps remain: %v", again.Steps)
				}
				if meanwhile := f.prepareApply(w, "meanwhile").plan; !meanwhile.Empty() {
					f.t.Errorf("the apply plan is not empty: %v", meanwhile.Steps)
				}
				f.mustRun(f.prepareRestore(w, "r-east", "restore"))
				f.assertConverged(w)
				if f.availability.pastDowntime > 0 || f.isInOutage() {
					f.t.Errorf("there was no quorum for %s", f.availability.pastDowntime)
				}
			})
		})
	}
}

// An evacuation crashes after its pods have terminated. Runs no longer watch that region, so the re-run must read it instead of waiting
// for a watch event.
func TestEvacuationResumesAfterPodsTerminated(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		killed, evacuated := f.prepareEvacuate(w, "r-east", "killed"), false
		killed.onEvent = func(e rollout.Event) { evacuated = evacuated || e.Type == rollout.EventStepDone && e.Step == "leave" }
		killed.fault = func(string, int) writeFault {
			if evacuated {
				return faultCrashBeforeWrite
			}
			return noFault
		}
		if err := killed.executePlan(); !killed.crashed {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		again, began := f.prepareEvacuate(w, "r-east", "again"), time.Time{}
		again.onEvent = func(e rollout.Event) {
			switch {
			case e.Step == "leave" && e.Type == rollout.EventStepStart:
				began = e.Time
			case e.Step == "leave" && e.Type == rollout.EventStepDone && e.Time.Sub(began) > 5*time.Second:
				t.Errorf("waited %s for replicas that had already terminated", e.Time.Sub(began))
			}
		}
		f.mustRun(again)
		if began.IsZero() {
			t.Error("replica termination was not checked")
		}
		f.assertEvacuated(w, "east")
		f.mustRun(f.prepareRestore(w, "r-east", "restore"))
		f.assertConverged(w)
	})
}

// Changes that were applied during an evacuation reach the region when it is restored.
func TestUpdateWhileEvacuated(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.mustRun(f.prepareEvacuate(one, "r-north", "evacuate"))
		f.mustApply(two, "update")
		if got := f.disruptedReplicas(); len(got) != 4 {
			t.Errorf("updated: %v", got)
		}
		f.assertEvacuated(one, "north")
		f.mustRun(f.prepareRestore(two, "r-north", "restore"))
		f.assertConverged(two)
	})
}

// prepareFailoverDrill prepares a drill that evacuates r-east and restores it.
func (f *testSimulator) prepareFailoverDrill(w testTopology, id string) *preparedRun {
	in := f.observeInput(w, id)
	drill := planner.Drill{
		What: "region r-east", Evacuates: "r-east", Replicas: replicasInRegion(in, "r-east"), Before: time.Minute,
		Duration: 5 * time.Minute,
		After:    time.Minute,
	}
	return f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan {
		return planner.BuildDrill(in, drill)
	})
}

func replicasInRegion(in planner.Input, region string) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, r := range in.Topology.Replicas() {
		if r.Region == region {
			out = append(out, r.ID)
		}
	}
	return out
}

// A failover drill returns to the previous state. If it crashes, the next apply restores the region, even much later.
func TestFailoverAndFailback(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareFailoverDrill(w, "drill"))
		f.assertConverged(w)
	})
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		c := f.prepareFailoverDrill(w, "killed")
		f.runAfter(4*time.Minute, func() { _ = c.crashProcess() })
		if err := c.executePlan(); err == nil {
			t.Fatal("the drill was not killed")
		}
		f.assertEvacuated(w, "east")
		time.Sleep(2 * time.Hour)
		f.mustApply(w, "later")
		f.assertConverged(w)
	})
}

func TestFailoverEndsWhenAnotherReplicaFails(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		c := f.prepareFailoverDrill(w, "drill")
		var failedAt time.Time
		f.runAfter(4*time.Minute, func() {
			failedAt = f.Now()
			f.clusters["west"].failNode(regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1})
		})
		err := c.executePlan()
		if err == nil || !strings.Contains(err.Error(), "west/bank-1") || f.Now().Sub(failedAt) > time.Minute {
			t.Errorf("%s after the other failure, the drill ended with %v", f.Now().Sub(failedAt), err)
		}
		in := f.observeInput(w, "back") // the failed replica stays down
		_ = f.preparePlan(in, planner.BuildFailback(in, "r-east", replicasInRegion(in, "r-east")), "back").executePlan()
		for name, p := range f.clusters["east"].pods {
			if !p.isUp() || p.readySince.Sub(failedAt) > 2*time.Minute {
				t.Errorf("%s was ready %s after the other failure", name, p.readySince.Sub(failedAt))
			}
		}
		if len(f.clusters["east"].pods) != w.replicas["east"] {
			t.Errorf("%d replicas were restored", len(f.clusters["east"].pods))
		}
	})
}

// The drill ends after two minutes and a health check of the remaining regions.
func TestFailoverEndsWhenRemainingRegionsAreUnhealthy(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		c := f.prepareFailoverDrill(w, "drill")
		var evacuatedAt time.Time
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "leave" {
				evacuatedAt = e.Time
				f.clusters["west"].failNode(regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1})
			}
		}
		if err := c.executePlan(); err == nil || f.Now().Sub(evacuatedAt) > 3*time.Minute {
			t.Errorf("%s after the evacuation, the drill ended with %v", f.Now().Sub(evacuatedAt), err)
		}
	})
}

// A drill that is interrupted at any step ends promptly, and the region that it evacuated is restored.
func TestInterruptedFailoverRestoresRegion(t *testing.T) {
	t.Parallel()
	restored := 0
	for at, ended := 1, false; !ended; at++ {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := installCockroach(f)
			c, begun := f.prepareFailoverDrill(w, "stopped"), 0
			var stopped time.Time
			c.onEvent = func(e rollout.Event) {
				if e.Type != rollout.EventStepStart {
					return
				}
				if begun++; begun == at {
					stopped = e.Time
					close(c.stop)
				}
			}
			err := c.executePlan()
			if ended = stopped.IsZero(); ended {
				return
			}
			if took := f.Now().Sub(stopped); took > time.Minute {
				t.Errorf("interrupted at step %d, the drill continued for %s", at, took)
			}
			in := f.observeInput(w, "back")
			if plan := planner.BuildFailback(in, "r-east", replicasInRegion(in, "r-east")); err != nil && !plan.Empty() {
				restored++
				f.mustRun(f.preparePlan(in, plan, "back"))
			}
			f.mustApply(w, "look") // runs the health check that the interrupted drill skipped
			f.assertConverged(w)
		})
	}
	if restored < 3 {
		t.Errorf("the region was restored %d times", restored)
	}
}

// Replicas that were deleted manually, or are still terminating, are evacuated like the others. An evacuation starts no replica.
func TestEvacuateAlreadyTerminatingReplicas(t *testing.T) {
	t.Parallel()
	for name, manualChange := range map[string]func(*fakeCluster){
		"deleted":     func(c *fakeCluster) { c.deleteStatefulSetAndPods("bank") },
		"scaled down": func(c *fakeCluster) { c.statefulSets["bank"].updateSpec(func(n *statefulSetSpec) { n.replicas = 1 }) },
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := installCockroach(f)
				f.mutateLocked(func() { manualChange(f.clusters["east"]) })
				time.Sleep(2 * time.Second) // let the controller observe the change
				c := f.prepareEvacuate(w, "r-east", "leave")
				if added := c.plan.Summary.Added; added > 0 {
					t.Errorf("%d replicas start", added)
				}
				f.mustRun(c)
				f.assertEvacuated(w, "east")
				f.mustRun(f.prepareRestore(w, "r-east", "back"))
				f.assertConverged(w)
			})
		})
	}
}
