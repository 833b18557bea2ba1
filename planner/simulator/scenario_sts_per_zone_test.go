package simulator

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func withStatefulSetPerZone(w testTopology, replicas map[string]int) testTopology {
	w.perZone, w.replicas = true, replicas
	return w
}

// perZoneUpdateOrder alternates between the availability zones, starting with the replica that was added last.
func perZoneUpdateOrder(t *testing.T, w testTopology) []regions.ReplicaID {
	t.Helper()
	topology := w.buildTopology(t)
	var out []regions.ReplicaID
	for _, c := range topology.OrderedClusters() {
		for k := c.Replicas - 1; k >= 0; k-- {
			out = append(out, regions.ReplicaID{Cluster: c.Name, Pool: "bank-" + c.Zones[k%len(c.Zones)], Ordinal: k / len(c.Zones)})
		}
	}
	return out
}

// With several StatefulSets in a cluster, only one replica is down at a time, alternating between the zones.
func TestPerZoneUpdate(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		five := map[string]int{"east": 5, "west": 3, "north": 2}
		f.mustApply(withStatefulSetPerZone(cockroachTopology(imageV1), five), "install")
		f.assertConverged(withStatefulSetPerZone(cockroachTopology(imageV1), five))
		two := withStatefulSetPerZone(cockroachTopology(imageV2), five)
		f.mustApply(two, "update")
		f.assertConverged(two)
		if got, expected := f.disruptedReplicas(), perZoneUpdateOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
		f.mustRun(f.prepareRestart(two, "", "restart"))
		if got, expected := f.disruptedReplicas(), perZoneUpdateOrder(t, two); !slices.Equal(got, slices.Concat(expected, expected)) {
			t.Errorf("restarted %v, want %v", got[len(expected):], expected)
		}
		f.assertConverged(two)
	})
}

// Replicas are added to the zones in turn, including zones that had none, and no replica restarts.
func TestPerZoneScaleUp(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		f.mustApply(withStatefulSetPerZone(cockroachTopology(imageV1), map[string]int{"east": 3, "west": 3, "north": 1}), "install")
		more := withStatefulSetPerZone(cockroachTopology(imageV1), map[string]int{"east": 4, "west": 3, "north": 5})
		f.mustApply(more, "grow")
		f.assertConverged(more)
		if got := f.disruptedReplicas(); len(got) > 0 {
			t.Errorf("taken down: %v", got)
		}
	})
}

func TestPerZoneUpdateResumesAfterCrash(t *testing.T) {
	t.Parallel()
	steps := []string{"west/partition/bank-west-a-1", "west/rest/bank-west-c", "east/partition/bank-east-b-0"}
	for _, step := range sampling.Subset(t, 1, steps) {
		t.Run(step, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				four := map[string]int{"east": 3, "west": 4, "north": 3}
				f.mustApply(withStatefulSetPerZone(cockroachTopology(imageV1), four), "install")
				two := withStatefulSetPerZone(cockroachTopology(imageV2), four)
				c := f.prepareApply(two, "first")
				crashed := false
				c.onEvent = func(e rollout.Event) {
					if e.Type == rollout.EventStepDone && e.Step == step {
						crashed = true
						_ = c.crashProcess()
					}
				}
				_ = c.executePlan()
				time.Sleep(2 * defaultLeaseTTL)
				f.mustApply(two, "second")
				f.assertConverged(two)
				if !crashed {
					t.Errorf("the plan has no step %s", step)
				}
				if got, expected := f.disruptedReplicas(), perZoneUpdateOrder(t, two); !slices.Equal(got, expected) {
					t.Errorf("taken down %v, want %v", got, expected)
				}
			})
		})
	}
}

// A static etcd also alternates between the zones, and transfers leadership before the leader restarts.
func TestPerZoneUpdateOfStaticEtcd(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		replicas := map[string]int{"east": 2, "west": 2, "north": 1}
		f.mustApply(withStatefulSetPerZone(etcdTopology(etcdImageV1), replicas), "install")
		two := withStatefulSetPerZone(etcdTopology(etcdImageV2), replicas)
		f.mustApply(two, "update")
		f.assertConverged(two)
		if got, expected := f.disruptedReplicas(), perZoneUpdateOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// A release unpins every non-empty StatefulSet in its clusters, restarts no pod, and lasts until the next update.
func TestPerZonePartitionRelease(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		replicas := map[string]int{"east": 2, "west": 4, "north": 3} // one zone of east has no replica
		one, two := withStatefulSetPerZone(cockroachTopology(imageV1), replicas), withStatefulSetPerZone(cockroachTopology(imageV2),
			replicas)
		f.mustApply(one, "install")
		for i, undo := range []bool{false, true, false} {
			if err := f.preparePartitionRelease(one, fmt.Sprintf("release-%d", i), undo, "east", "west").executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			time.Sleep(time.Minute) // the next release requires that the controllers have observed this one
			f.assertZonePartitionsReleased(!undo, "east", "west")
		}
		if plan := f.prepareApply(one, "same").plan; !plan.Empty() {
			t.Errorf("the plan undoes the release: %v", plan.Steps)
		}
		if got := f.disruptedReplicas(); len(got) > 0 {
			t.Errorf("taken down by a release: %v", got)
		}
		f.mustApply(two, "update")
		f.assertConverged(two)
		f.assertZonePartitionsReleased(false, "east", "west", "north")
		if got, expected := f.disruptedReplicas(), perZoneUpdateOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// assertZonePartitionsReleased checks that every non-empty StatefulSet in these clusters is released or, if want is false, pinned.
func (f *testSimulator) assertZonePartitionsReleased(want bool, clusters ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range clusters {
		c, sets := f.clusters[name], 0
		for pool, s := range c.statefulSets {
			if s.spec.replicas == 0 {
				continue
			}
			sets++
			if recorded := slices.Contains(c.stateConfigMap.Database.Released, pool); recorded != want || (s.spec.partition == 0) != want {
				f.t.Errorf("%s/%s: recorded as released %t, partition %d of %d; want released %t", name, pool, recorded,
					s.spec.partition, s.spec.replicas, want)
			}
		}
		if sets < 2 {
			f.t.Errorf("%s has %d StatefulSets with replicas: too few for this test", name, sets)
		}
	}
}
