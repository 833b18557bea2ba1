package fleet

import (
	"fmt"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// together counts the steps that start several replicas at once.
func together(p *planner.Plan) int {
	n := 0
	for _, s := range p.Steps {
		if s.Payload.Together {
			n++
		}
	}
	return n
}

// grows returns a counter of the run's writes to replica counts and partitions.
func (c *command) grows() *int {
	n := new(int)
	c.fault = func(op string, _ int) fault {
		if op == "set-rollout" {
			*n++
		}
		return fine
	}
	return n
}

// If the remaining replicas report that quorum is lost, the missing ones start together. If one cannot be queried, they start one at a
// time.
func TestMissingReplicasStartTogetherWithoutAQuorum(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*fleet) wanted{
		"cockroachdb": installed,
		"etcd":        func(f *fleet) wanted { return installedEtcd(f, map[string]int{"east": 2, "west": 1, "north": 2}, "") },
	} {
		for _, refused := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					w := install(f)
					f.deletes("east", "west")
					if refused {
						f.do(func() {
							f.database.refused = map[regions.ReplicaID]bool{{Cluster: "north", Pool: "bank", Ordinal: 1}: true}
						})
					}
					c := f.prepare(w, "again")
					grows, want := c.grows(), 2 // one write per StatefulSet
					if refused {
						want = w.replicas["east"] + w.replicas["west"]
					}
					if n := together(c.plan); n != 2 && !refused || n > 0 && refused {
						t.Errorf("refused %t: %d steps start several replicas at once", refused, n)
					}
					f.must(c)
					if *grows != want {
						t.Errorf("refused %t: scaled up in %d writes, want %d", refused, *grows, want)
					}
					f.settled(w)
				})
			})
		}
	}
}

// They start together even if one cluster is slower than the others.
func TestWholeDatabaseStartsTogether(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		w := installed(f)
		f.deletes(f.names()...)
		c := f.prepare(w, "again")
		writes := 0
		c.fault = func(op string, _ int) fault {
			if op != "set-rollout" {
				return fine
			}
			if writes++; writes == 1 {
				return changed // the retry comes when the other replicas are already running
			}
			return fine
		}
		f.must(c)
		if writes != len(f.clusters)+1 {
			f.t.Errorf("%d writes for %d StatefulSets", writes, len(f.clusters))
		}
		f.settled(w)
	})
}

// If the database has regained quorum since planning, the replicas start one at a time.
func TestDatabaseThatServesAgainIsAskedOnceMore(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		scale := func(replicas map[string]int) {
			f.do(func() {
				for cluster, n := range replicas {
					f.clusters[cluster].sets["bank"].write(func(s *spec) { s.replicas = n })
				}
			})
			time.Sleep(5 * time.Minute)
		}
		scale(map[string]int{"east": 0, "west": 0})
		c := f.prepare(w, "old")
		if together(c.plan) == 0 {
			t.Fatal("the plan does not start replicas together")
		}
		scale(map[string]int{"east": 1, "west": 3})
		grows := c.grows()
		f.must(c)
		if *grows != w.replicas["east"]-1 {
			t.Errorf("%d writes requested %d replicas", *grows, w.replicas["east"]-1)
		}
		f.settled(w)
	})
}

// Missing replicas are recreated even if another pod fails meanwhile. The run does not wait for data that only they can replicate.
func TestRepairDoesNotWaitForWhatItBrings(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		w := installed(f)
		f.deletes("east")
		c, struck := f.prepare(w, "again"), false
		c.on = func(e rollout.Event) {
			if step := c.steps[e.Step]; e.Type == rollout.EventStepStart && step.Kind == planner.KindScale && !struck {
				struck = true
				north := f.clusters["north"].sets["bank"]
				north.remove(north.pods[north.podName(0)], "hand")
			}
		}
		f.must(c)
		if !struck {
			f.t.Error("nothing happened meanwhile")
		}
		f.settled(w)
	})
}

// Data is under-replicated until the replicas of an empty Kubernetes cluster return. They are recreated whether or not the other clusters
// still record it.
func TestEmptyClusterIsFilled(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{true, false} {
		t.Run(fmt.Sprintf("known %t", known), func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				w := installed(f)
				f.deletes("east")
				f.do(func() {
					east := f.clusters["east"]
					east.record, east.namespace = regions.Record{}, false
					clear(east.claims)
					clear(east.objects)
					for _, c := range f.clusters {
						if !known {
							delete(c.record.Clusters, "east")
						}
					}
				})
				began := f.now()
				f.mustApply(w, "again")
				if took := f.since(began); took > w.topology(t).Spec.Rollout.TimeoutDuration() {
					t.Errorf("the run took %s", took)
				}
				f.settled(w)
			})
		})
	}
}
