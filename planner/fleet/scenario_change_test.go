package fleet

import (
	"errors"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/rollout"
)

func TestScaleOutWaitsForWhoIsDown(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		more := want(imageOne)
		more.replicas = map[string]int{"east": 5, "west": 3, "north": 3}
		c := f.prepare(more, "scale")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "east/scale/bank-3/soak" {
				f.byHand("north", 1)
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(more)
	})
}

// A StatefulSet that was scaled down manually after planning must not be scaled up by several replicas at once.
func TestSetMadeSmallerByHand(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		more := want(imageOne)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		more.profile = func(p *kustomize.Profile) { p.Hooks.Gate = nil }
		c := f.prepare(more, "scale")
		f.do(func() { f.clusters["east"].sets["bank"].write(func(n *spec) { n.replicas = 2 }) })
		time.Sleep(time.Minute)
		if err := c.execute(); !errors.Is(err, rollout.ErrOutdated) {
			t.Errorf("got %v, want an outdated-plan error", err)
		}
	})
}

func TestReplicaLostBeforeInitialisation(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		w := want(imageOne)
		c := f.prepare(w, "install")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "init" {
				f.byHand("east", 1)
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(w)
	})
}

// A plan that was made before another run initialised the database detects that in the state ConfigMap.
func TestInitialisationByAnotherRun(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := want(imageOne)
		c := f.prepare(w, "killed")
		c.fault = func(op string, _ int) fault {
			if op == "exec" {
				return crashBefore
			}
			return fine
		}
		_ = c.execute()
		late := f.prepare(w, "late")
		f.mustApply(w, "again")
		stopped(t, late.execute(), databaseID)
		f.settled(w)
	})
}

// An earlier run updated the replica, which is not ready yet.
func TestReplicaStillStartingIsNotSkipped(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		opts := defaults()
		opts.seed, opts.startTime, opts.controllerLag = seed, 90*time.Second, 5*time.Millisecond
		simulate(t, opts, func(f *fleet) {
			installed(f)
			two := want(imageTwo)
			two.profile = func(p *kustomize.Profile) { p.Hooks.Gate = nil } // the health check would wait for the replica
			first, late := f.prepare(two, "first"), f.prepare(two, "late")
			first.on = func(e rollout.Event) {
				p := f.clusters["west"].sets["bank"].pods["bank-2"]
				if e.Type == rollout.EventStepWait && e.Step == "west/partition/bank-2" && p != nil && p.phase == "Running" && !p.ready &&
					!p.terminating {
					_ = first.crash()
				}
			}
			_ = first.execute()
			f.do(func() { // free the Leases, so that the next run starts immediately
				for _, c := range f.clusters {
					c.lease = lease{}
				}
			})
			if err := late.execute(); err != nil {
				t.Fatal(account(err))
			}
			f.settled(two)
		})
	}
}

// A run fails if two state ConfigMaps record different database IDs. If two of three agree, it uses their ID.
func TestTwoDatabasesOnRecord(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		f.do(func() { f.clusters["east"].record.Database.ClusterID = "another" })
		f.mustApply(want(imageTwo), "update")
		f.do(func() {
			f.clusters["east"].record.Database.ClusterID = "another"
			f.clusters["north"].record.Database.ClusterID = ""
		})
		before := len(f.tookDown())
		stopped(t, f.apply(want(imageThree), "update again"), "another", databaseID)
		if got := f.tookDown(); len(got) != before {
			t.Errorf("taken down: %v", got)
		}
	})
}

// If a kubeconfig context reaches a different cluster than a majority has recorded, the run restarts nothing.
func TestAnotherClusterThanRecorded(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		f.do(func() {
			f.clusters["east"].record.Clusters["west"] = "uid-elsewhere"
			f.clusters["north"].record.Clusters["west"] = "uid-elsewhere"
		})
		stopped(t, c.execute(), "uid-elsewhere")
		if got := f.tookDown(); len(got) != 0 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// A partition pin that was planned for fewer replicas still covers all of them.
func TestHoldAfterTheSetGrew(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/rest/bank" {
				s := f.clusters["west"].sets["bank"]
				s.write(func(n *spec) { n.replicas = 4 })
				f.lastForeignChange = time.Now() // the scale-up is manual
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if now := f.clusters["west"].sets["bank"].spec; now.partition < now.replicas {
			t.Errorf("partition %d with %d replicas", now.partition, now.replicas)
		}
	})
}

// A StatefulSet with podManagementPolicy OrderedReady would never replace the failed pod by itself.
func TestReplicaBreaksBeforeItsStep(t *testing.T) {
	t.Parallel()
	for _, ordered := range []bool{false, true} {
		opts := defaults()
		opts.ordered, opts.selfReady = ordered, true
		simulate(t, opts, func(f *fleet) {
			noHooks := func(p *kustomize.Profile) { p.Hooks.Init, p.Hooks.Gate, p.Hooks.ClusterID = nil, nil, nil }
			one, two := want(imageOne), want(imageTwo)
			one.profile, two.profile = noHooks, noHooks
			f.mustApply(one, "install")
			f.database.initialised = true // the invariants apply from here on
			c := f.prepare(two, "update")
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2/soak" {
					p := f.clusters["west"].pods["bank-1"]
					p.ready, p.waiting, f.lastForeignChange = false, "CreateContainerError", time.Now()
					p.touch()
				}
			}
			if err := c.execute(); err != nil {
				t.Fatal(account(err))
			}
		})
	}
}
