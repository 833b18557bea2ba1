package simulator

import (
	"fmt"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// countParallelStartSteps counts the steps that start several replicas at once.
func countParallelStartSteps(p *planner.Plan) int {
	n := 0
	for _, s := range p.Steps {
		if s.Payload.Together {
			n++
		}
	}
	return n
}

// countScaleWrites returns a counter of the run's writes to replica counts and partitions.
func (c *preparedRun) countScaleWrites() *int {
	n := new(int)
	c.fault = func(op string, _ int) writeFault {
		if op == "set-rollout" {
			*n++
		}
		return noFault
	}
	return n
}

// If the remaining replicas report that quorum is lost, the missing ones start together. If one cannot be queried, they start one at a
// time.
func TestMissingReplicasStartTogetherWithoutQuorum(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*testSimulator) testTopology{
		"cockroachdb": installCockroach,
		"etcd": func(f *testSimulator) testTopology {
			return installEtcd(f, map[string]int{"east": 2, "west": 1, "north": 2}, "")
		},
	} {
		for _, execDenied := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					w := install(f)
					f.deleteStatefulSetsAndWait("east", "west")
					if execDenied {
						f.mutateLocked(func() {
							f.database.execDenied = map[regions.ReplicaID]bool{{Cluster: "north", Pool: "bank", Ordinal: 1}: true}
						})
					}
					c := f.prepareApply(w, "again")
					scaleWrites, want := c.countScaleWrites(), 2 // one write per StatefulSet
					if execDenied {
						want = w.replicas["east"] + w.replicas["west"]
					}
					if n := countParallelStartSteps(c.plan); n != 2 && !execDenied || n > 0 && execDenied {
						t.Errorf("refused %t: %d steps start several replicas at once", execDenied, n)
					}
					f.mustRun(c)
					if *scaleWrites != want {
						t.Errorf("refused %t: scaled up in %d writes, want %d", execDenied, *scaleWrites, want)
					}
					f.assertConverged(w)
				})
			})
		}
	}
}

// They start together even if one cluster is slower than the others.
func TestAllReplicasStartTogetherAfterTotalLoss(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		w := installCockroach(f)
		f.deleteStatefulSetsAndWait(f.clusterNames()...)
		c := f.prepareApply(w, "again")
		writes := 0
		c.fault = func(op string, _ int) writeFault {
			if op != "set-rollout" {
				return noFault
			}
			if writes++; writes == 1 {
				return faultConflict // the retry comes when the other replicas are already running
			}
			return noFault
		}
		f.mustRun(c)
		if writes != len(f.clusters)+1 {
			f.t.Errorf("%d writes for %d StatefulSets", writes, len(f.clusters))
		}
		f.assertConverged(w)
	})
}

// If the database has regained quorum since planning, the replicas start one at a time.
func TestQuorumIsRecheckedBeforeParallelStart(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		scale := func(replicas map[string]int) {
			f.mutateLocked(func() {
				for cluster, n := range replicas {
					f.clusters[cluster].statefulSets["bank"].updateSpec(func(s *statefulSetSpec) { s.replicas = n })
				}
			})
			time.Sleep(5 * time.Minute)
		}
		scale(map[string]int{"east": 0, "west": 0})
		c := f.prepareApply(w, "old")
		if countParallelStartSteps(c.plan) == 0 {
			t.Fatal("the plan does not start replicas together")
		}
		scale(map[string]int{"east": 1, "west": 3})
		scaleWrites := c.countScaleWrites()
		f.mustRun(c)
		if *scaleWrites != w.replicas["east"]-1 {
			t.Errorf("%d writes requested %d replicas", *scaleWrites, w.replicas["east"]-1)
		}
		f.assertConverged(w)
	})
}

// Missing replicas are recreated even if another pod fails meanwhile. The run does not wait for data that only they can replicate.
func TestRepairDoesNotWaitForUnderReplicatedData(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		w := installCockroach(f)
		f.deleteStatefulSetsAndWait("east")
		c, injected := f.prepareApply(w, "again"), false
		c.onEvent = func(e rollout.Event) {
			if step := c.steps[e.Step]; e.Type == rollout.EventStepStart && step.Kind == planner.KindScale && !injected {
				injected = true
				north := f.clusters["north"].statefulSets["bank"]
				north.terminatePod(north.pods[north.podName(0)], "hand")
			}
		}
		f.mustRun(c)
		if !injected {
			f.t.Error("nothing happened meanwhile")
		}
		f.assertConverged(w)
	})
}

// Data is under-replicated until the replicas of an empty Kubernetes cluster return. They are recreated whether or not the other clusters
// still record it.
func TestEmptyClusterIsRepopulatedImmediately(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{true, false} {
		t.Run(fmt.Sprintf("known %t", known), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := installCockroach(f)
				f.deleteStatefulSetsAndWait("east")
				f.mutateLocked(func() {
					east := f.clusters["east"]
					east.stateConfigMap, east.namespaceExists = regions.StateConfigMap{}, false
					clear(east.pvcs)
					clear(east.objects)
					for _, c := range f.clusters {
						if !known {
							delete(c.stateConfigMap.Clusters, "east")
						}
					}
				})
				began := f.now()
				f.mustApply(w, "again")
				if took := f.since(began); took > w.buildTopology(t).Spec.Rollout.TimeoutDuration() {
					t.Errorf("the run took %s", took)
				}
				f.assertConverged(w)
			})
		})
	}
}
