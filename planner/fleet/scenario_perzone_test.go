package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func zoned(w wanted, replicas map[string]int) wanted {
	w.perZone, w.replicas = true, replicas
	return w
}

// zonedOrder alternates between the availability zones, starting with the replica that was added last.
func zonedOrder(t *testing.T, w wanted) []regions.ReplicaID {
	t.Helper()
	topology := w.topology(t)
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
	everywhere(t, func(f *fleet) {
		five := map[string]int{"east": 5, "west": 3, "north": 2}
		f.mustApply(zoned(want(imageOne), five), "install")
		f.settled(zoned(want(imageOne), five))
		two := zoned(want(imageTwo), five)
		f.mustApply(two, "update")
		f.settled(two)
		if got, expected := f.tookDown(), zonedOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
		f.must(f.restart(two, "", "restart"))
		if got, expected := f.tookDown(), zonedOrder(t, two); !slices.Equal(got, slices.Concat(expected, expected)) {
			t.Errorf("restarted %v, want %v", got[len(expected):], expected)
		}
		f.settled(two)
	})
}

// Replicas are added to the zones in turn, including zones that had none, and no replica restarts.
func TestPerZoneScaleOut(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		f.mustApply(zoned(want(imageOne), map[string]int{"east": 3, "west": 3, "north": 1}), "install")
		more := zoned(want(imageOne), map[string]int{"east": 4, "west": 3, "north": 5})
		f.mustApply(more, "grow")
		f.settled(more)
		if got := f.tookDown(); len(got) > 0 {
			t.Errorf("taken down: %v", got)
		}
	})
}

func TestPerZoneCrash(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"west/partition/bank-west-a-1", "west/rest/bank-west-c", "east/partition/bank-east-b-0"} {
		t.Run(step, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				four := map[string]int{"east": 3, "west": 4, "north": 3}
				f.mustApply(zoned(want(imageOne), four), "install")
				two := zoned(want(imageTwo), four)
				c := f.prepare(two, "first")
				crashed := false
				c.on = func(e rollout.Event) {
					if e.Type == rollout.EventStepDone && e.Step == step {
						crashed = true
						_ = c.crash()
					}
				}
				_ = c.execute()
				time.Sleep(2 * leaseTTL)
				f.mustApply(two, "second")
				f.settled(two)
				if !crashed {
					t.Errorf("the plan has no step %s", step)
				}
				if got, expected := f.tookDown(), zonedOrder(t, two); !slices.Equal(got, expected) {
					t.Errorf("taken down %v, want %v", got, expected)
				}
			})
		})
	}
}

// A static etcd also alternates between the zones, and transfers leadership before the leader restarts.
func TestPerZoneStatic(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		replicas := map[string]int{"east": 2, "west": 2, "north": 1}
		f.mustApply(zoned(wantEtcd(etcdOne), replicas), "install")
		two := zoned(wantEtcd(etcdTwo), replicas)
		f.mustApply(two, "update")
		f.settled(two)
		if got, expected := f.tookDown(), zonedOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// A release unpins every non-empty StatefulSet in its clusters, restarts no pod, and lasts until the next update.
func TestPerZoneRelease(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		replicas := map[string]int{"east": 2, "west": 4, "north": 3} // one zone of east has no replica
		one, two := zoned(want(imageOne), replicas), zoned(want(imageTwo), replicas)
		f.mustApply(one, "install")
		for i, takeBack := range []bool{false, true, false} {
			if err := f.release(one, fmt.Sprintf("release-%d", i), takeBack, "east", "west").execute(); err != nil {
				t.Fatal(account(err))
			}
			time.Sleep(time.Minute) // the next release requires that the controllers have observed this one
			f.zonesReleased(!takeBack, "east", "west")
		}
		if plan := f.prepare(one, "same").plan; !plan.Empty() {
			t.Errorf("the plan undoes the release: %v", plan.Steps)
		}
		if got := f.tookDown(); len(got) > 0 {
			t.Errorf("taken down by a release: %v", got)
		}
		f.mustApply(two, "update")
		f.settled(two)
		f.zonesReleased(false, "east", "west", "north")
		if got, expected := f.tookDown(), zonedOrder(t, two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// zonesReleased checks that every non-empty StatefulSet in these clusters is released or, if want is false, pinned.
func (f *fleet) zonesReleased(want bool, clusters ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range clusters {
		c, sets := f.clusters[name], 0
		for pool, s := range c.sets {
			if s.spec.replicas == 0 {
				continue
			}
			sets++
			if recorded := slices.Contains(c.record.Database.Released, pool); recorded != want || (s.spec.partition == 0) != want {
				f.t.Errorf("%s/%s: recorded as released %t, partition %d of %d; want released %t", name, pool, recorded,
					s.spec.partition, s.spec.replicas, want)
			}
		}
		if sets < 2 {
			f.t.Errorf("%s has %d StatefulSets with replicas: too few for this test", name, sets)
		}
	}
}
