package fleet

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (f *fleet) evacuate(w wanted, region, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	return f.command(in, planner.BuildEvacuate(in, planner.Evacuation{Region: region}), id)
}

func (f *fleet) restore(w wanted, region, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	in.Returns = []string{region}
	return f.command(in, planner.Build(in), id)
}

func (f *fleet) must(c *command) {
	f.t.Helper()
	if len(c.plan.Refusals) > 0 {
		f.t.Fatalf("%s is refused: %v", c.id, c.plan.Refusals)
	}
	if err := c.execute(); err != nil {
		f.t.Fatalf("%s: %s\n%s", c.id, account(err), f.tail())
	}
}

// gone checks that a cluster has no pods and no leader, but still has all its PVCs.
func (f *fleet) gone(w wanted, cluster string) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.clusters[cluster]
	if len(c.pods) > 0 || len(c.claims) != w.replicas[cluster] || f.leader().Cluster == cluster {
		f.t.Errorf("%d pods and %d volumes remain in %s, and the leader is %s", len(c.pods), len(c.claims), cluster, f.leader())
	}
}

// withdrawn checks that no DNS record points to a cluster's replicas. The caller must hold the mutex.
func (f *fleet) withdrawn(cluster string) {
	f.t.Helper()
	for name, ip := range f.database.published {
		if ip != "" && strings.Contains(name, "."+cluster+".") {
			f.t.Errorf("%s still has the address %s", name, ip)
		}
	}
}

// An evacuation causes no downtime, an apply does not undo it, and a restore returns to the previous state.
func TestEvacuate(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*fleet) wanted{
		"cockroachdb": installed,
		"etcd":        func(f *fleet) wanted { return installedEtcd(f, five(), "east/bank-1") },
	} {
		t.Run(name, func(t *testing.T) {
			everywhere(t, func(f *fleet) {
				w := install(f)
				f.do(f.serve)
				c := f.evacuate(w, "r-east", "evacuate")
				c.on = func(e rollout.Event) {
					if e.Type == rollout.EventStepDone && e.Step == "leave" {
						f.withdrawn("east")
					}
				}
				f.must(c)
				f.gone(w, "east")
				if name == "etcd" && f.handedOver() != 1 {
					f.t.Errorf("leadership was transferred %d times", f.handedOver())
				}
				if again := f.evacuate(w, "r-east", "twice").plan; !again.Empty() {
					f.t.Errorf("steps remain: %v", again.Steps)
				}
				if meanwhile := f.prepare(w, "meanwhile").plan; !meanwhile.Empty() {
					f.t.Errorf("the apply plan is not empty: %v", meanwhile.Steps)
				}
				f.must(f.restore(w, "r-east", "restore"))
				f.settled(w)
				if f.service.without > 0 || f.outageNow() {
					f.t.Errorf("there was no quorum for %s", f.service.without)
				}
			})
		})
	}
}

// An evacuation crashes after its pods have terminated. Runs no longer watch that region, so the re-run must read it instead of waiting
// for a watch event.
func TestEvacuationKilledNearItsEnd(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		killed, left := f.evacuate(w, "r-east", "killed"), false
		killed.on = func(e rollout.Event) { left = left || e.Type == rollout.EventStepDone && e.Step == "leave" }
		killed.fault = func(string, int) fault {
			if left {
				return crashBefore
			}
			return fine
		}
		if err := killed.execute(); !killed.dead {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		again, began := f.evacuate(w, "r-east", "again"), time.Time{}
		again.on = func(e rollout.Event) {
			switch {
			case e.Step == "leave" && e.Type == rollout.EventStepStart:
				began = e.Time
			case e.Step == "leave" && e.Type == rollout.EventStepDone && e.Time.Sub(began) > 5*time.Second:
				t.Errorf("waited %s for replicas that had already terminated", e.Time.Sub(began))
			}
		}
		f.must(again)
		if began.IsZero() {
			t.Error("replica termination was not checked")
		}
		f.gone(w, "east")
		f.must(f.restore(w, "r-east", "restore"))
		f.settled(w)
	})
}

// Changes that were applied during an evacuation reach the region when it is restored.
func TestUpdateWhileEvacuated(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.must(f.evacuate(one, "r-north", "evacuate"))
		f.mustApply(two, "update")
		if got := f.tookDown(); len(got) != 4 {
			t.Errorf("updated: %v", got)
		}
		f.gone(one, "north")
		f.must(f.restore(two, "r-north", "restore"))
		f.settled(two)
	})
}

// failover prepares a drill that evacuates r-east and restores it.
func (f *fleet) failover(w wanted, id string) *command {
	in := f.input(w, id)
	drill := planner.Drill{
		What: "region r-east", Evacuates: "r-east", Replicas: replicasOf(in, "r-east"), Before: time.Minute, Hold: 5 * time.Minute,
		After: time.Minute,
	}
	return f.command(in, planner.BuildDrill(in, drill), id)
}

func replicasOf(in planner.Input, region string) []regions.ReplicaID {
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
	everywhere(t, func(f *fleet) {
		w := installed(f)
		f.must(f.failover(w, "drill"))
		f.settled(w)
	})
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		c := f.failover(w, "killed")
		f.after(4*time.Minute, func() { _ = c.crash() })
		if err := c.execute(); err == nil {
			t.Fatal("the drill was not killed")
		}
		f.gone(w, "east")
		time.Sleep(2 * time.Hour)
		f.mustApply(w, "later")
		f.settled(w)
	})
}

func TestFailoverEndsWhenOthersFall(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		c := f.failover(w, "drill")
		var fell time.Time
		f.after(4*time.Minute, func() {
			fell = f.Now()
			f.clusters["west"].strand(regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1})
		})
		err := c.execute()
		if err == nil || !strings.Contains(err.Error(), "west/bank-1") || f.Now().Sub(fell) > time.Minute {
			t.Errorf("%s after the other failure, the drill ended with %v", f.Now().Sub(fell), err)
		}
		in := f.input(w, "back") // the failed replica stays down
		_ = f.command(in, planner.BuildFailback(in, "r-east", replicasOf(in, "r-east")), "back").execute()
		for name, p := range f.clusters["east"].pods {
			if !p.up() || p.readySince.Sub(fell) > 2*time.Minute {
				t.Errorf("%s was ready %s after the other failure", name, p.readySince.Sub(fell))
			}
		}
		if len(f.clusters["east"].pods) != w.replicas["east"] {
			t.Errorf("%d replicas were restored", len(f.clusters["east"].pods))
		}
	})
}

// The drill ends after two minutes and a health check of the remaining regions.
func TestFailoverEndsWhenOthersAreUnwell(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		c := f.failover(w, "drill")
		var left time.Time
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "leave" {
				left = e.Time
				f.clusters["west"].strand(regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1})
			}
		}
		if err := c.execute(); err == nil || f.Now().Sub(left) > 3*time.Minute {
			t.Errorf("%s after the evacuation, the drill ended with %v", f.Now().Sub(left), err)
		}
	})
}

// A drill that is interrupted at any step ends promptly, and the region that it evacuated is restored.
func TestInterruptedFailover(t *testing.T) {
	t.Parallel()
	brought := 0
	for at, ended := 1, false; !ended; at++ {
		simulate(t, defaults(), func(f *fleet) {
			w := installed(f)
			c, begun := f.failover(w, "stopped"), 0
			var stopped time.Time
			c.on = func(e rollout.Event) {
				if e.Type != rollout.EventStepStart {
					return
				}
				if begun++; begun == at {
					stopped = e.Time
					close(c.stop)
				}
			}
			err := c.execute()
			if ended = stopped.IsZero(); ended {
				return
			}
			if took := f.Now().Sub(stopped); took > time.Minute {
				t.Errorf("interrupted at step %d, the drill continued for %s", at, took)
			}
			in := f.input(w, "back")
			if plan := planner.BuildFailback(in, "r-east", replicasOf(in, "r-east")); err != nil && !plan.Empty() {
				brought++
				f.must(f.command(in, plan, "back"))
			}
			f.mustApply(w, "look") // runs the health check that the interrupted drill skipped
			f.settled(w)
		})
	}
	if brought < 3 {
		t.Errorf("the region was restored %d times", brought)
	}
}

// Replicas that were deleted manually, or are still terminating, are evacuated like the others. An evacuation starts no replica.
func TestEvacuationOfReplicasThatEndAlready(t *testing.T) {
	t.Parallel()
	for name, hand := range map[string]func(*cluster){
		"deleted":     func(c *cluster) { c.cascade("bank") },
		"scaled down": func(c *cluster) { c.sets["bank"].write(func(n *spec) { n.replicas = 1 }) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				w := installed(f)
				f.do(func() { hand(f.clusters["east"]) })
				time.Sleep(2 * time.Second) // let the controller observe the change
				c := f.evacuate(w, "r-east", "leave")
				if added := c.plan.Summary.Added; added > 0 {
					t.Errorf("%d replicas start", added)
				}
				f.must(c)
				f.gone(w, "east")
				f.must(f.restore(w, "r-east", "back"))
				f.settled(w)
			})
		})
	}
}
