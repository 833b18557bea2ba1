package simulator

import (
	"errors"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
)

func TestScaleUpWaitsForDownReplica(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		more := cockroachTopology(imageV1)
		more.replicas = map[string]int{"east": 5, "west": 3, "north": 3}
		c := f.prepareApply(more, "scale")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "east/scale/bank-3/soak" {
				f.deletePodManually("north", 1)
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(more)
	})
}

// A StatefulSet that was scaled down manually after planning must not be scaled up by several replicas at once.
func TestManualScaleDownInvalidatesPlan(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		more := cockroachTopology(imageV1)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		more.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil }
		c := f.prepareApply(more, "scale")
		f.mutateLocked(func() {
			f.clusters["east"].statefulSets["bank"].updateSpec(func(n *statefulSetSpec) { n.replicas = 2 })
		})
		time.Sleep(time.Minute)
		if err := c.executePlan(); !errors.Is(err, rollout.ErrOutdated) {
			t.Errorf("got %v, want an outdated-plan error", err)
		}
	})
}

func TestInitialisationWaitsForDeletedPod(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		w := cockroachTopology(imageV1)
		c := f.prepareApply(w, "install")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "init" {
				f.deletePodManually("east", 1)
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(w)
	})
}

// A plan that was made before another run initialised the database detects that in the state ConfigMap.
func TestStalePlanDoesNotInitialiseTwice(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachTopology(imageV1)
		c := f.prepareApply(w, "killed")
		c.fault = func(op string, _ int) writeFault {
			if op == "exec" {
				return faultCrashBeforeWrite
			}
			return noFault
		}
		_ = c.executePlan()
		late := f.prepareApply(w, "late")
		f.mustApply(w, "again")
		assertRunFailedWith(t, late.executePlan(), cockroachClusterID)
		f.assertConverged(w)
	})
}

// An earlier run updated the replica, which is not ready yet.
func TestReplicaStillStartingIsNotSkipped(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 2, 6)) {
		opts := defaultOptions()
		opts.seed, opts.startTime, opts.controllerLag = seed, 90*time.Second, 5*time.Millisecond
		runSimulation(t, opts, func(f *testSimulator) {
			installCockroach(f)
			two := cockroachTopology(imageV2)
			two.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil } // the health check would wait for the replica
			first, late := f.prepareApply(two, "first"), f.prepareApply(two, "late")
			first.onEvent = func(e rollout.Event) {
				p := f.clusters["west"].statefulSets["bank"].pods["bank-2"]
				if e.Type == rollout.EventStepWait && e.Step == "west/partition/bank-2" && p != nil && p.phase == "Running" && !p.ready &&
					!p.terminating {
					_ = first.crashProcess()
				}
			}
			_ = first.executePlan()
			f.mutateLocked(func() { // free the Leases, so that the next run starts immediately
				for _, c := range f.clusters {
					c.lease = fakeLease{}
				}
			})
			if err := late.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			f.assertConverged(two)
		})
	}
}

// A run fails if two state ConfigMaps record different database IDs. If two of three agree, it uses their ID.
func TestConflictingRecordedDatabaseIDs(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		f.mutateLocked(func() { f.clusters["east"].stateConfigMap.Database.ClusterID = "another" })
		f.mustApply(cockroachTopology(imageV2), "update")
		f.mutateLocked(func() {
			f.clusters["east"].stateConfigMap.Database.ClusterID = "another"
			f.clusters["north"].stateConfigMap.Database.ClusterID = ""
		})
		before := len(f.disruptedReplicas())
		assertRunFailedWith(t, f.runApply(cockroachTopology(imageV3), "update again"), "another", cockroachClusterID)
		if got := f.disruptedReplicas(); len(got) != before {
			t.Errorf("taken down: %v", got)
		}
	})
}

// If a kubeconfig context reaches a different cluster than a majority has recorded, the run restarts nothing.
func TestClusterUIDMismatchFailsRun(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		f.mutateLocked(func() {
			f.clusters["east"].stateConfigMap.Clusters["west"] = "uid-elsewhere"
			f.clusters["north"].stateConfigMap.Clusters["west"] = "uid-elsewhere"
		})
		assertRunFailedWith(t, c.executePlan(), "uid-elsewhere")
		if got := f.disruptedReplicas(); len(got) != 0 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// A partition pin that was planned for fewer replicas still covers all of them.
func TestPartitionPinCoversManualScaleUp(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/rest/bank" {
				s := f.clusters["west"].statefulSets["bank"]
				s.updateSpec(func(n *statefulSetSpec) { n.replicas = 4 })
				f.lastExternalChange = time.Now() // the scale-up is manual
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if now := f.clusters["west"].statefulSets["bank"].spec; now.partition < now.replicas {
			t.Errorf("partition %d with %d replicas", now.partition, now.replicas)
		}
	})
}

// A StatefulSet with podManagementPolicy OrderedReady would never replace the failed pod by itself.
func TestUpdateRepairsReplicaThatFailsBeforeItsStep(t *testing.T) {
	t.Parallel()
	for _, ordered := range []bool{false, true} {
		opts := defaultOptions()
		opts.ordered, opts.readyBeforeInit = ordered, true
		runSimulation(t, opts, func(f *testSimulator) {
			noHooks := func(p *profiles.Profile) { p.Hooks.Init, p.Hooks.HealthCheck, p.Hooks.ClusterID = nil, nil, nil }
			one, two := cockroachTopology(imageV1), cockroachTopology(imageV2)
			one.editProfile, two.editProfile = noHooks, noHooks
			f.mustApply(one, "install")
			f.database.initialised = true // the invariants apply from here on
			c := f.prepareApply(two, "update")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2/soak" {
					p := f.clusters["west"].pods["bank-1"]
					p.ready, p.waiting, f.lastExternalChange = false, "CreateContainerError", time.Now()
					p.recordChange()
				}
			}
			if err := c.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
		})
	}
}
