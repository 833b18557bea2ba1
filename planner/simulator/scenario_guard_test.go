package simulator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestUpdateWaitsForManuallyDeletedPod(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && strings.HasSuffix(e.Step, "west/partition/bank-2/soak") {
				f.deletePodManually("north", 1)
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		waited := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "north/bank-1")
		})
		if !waited {
			t.Errorf("the run did not wait for north/bank-1")
		}
	})
}

func TestUnreachableClusterStopsRun(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.setUnreachable("east", true)
			}
		}
		err := c.executePlan()
		assertRunFailedWith(t, err, "east")
		if !errors.As(err, &unreachableError{}) {
			t.Errorf("the error does not wrap the cluster's error: %v", err)
		}
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.mutateLocked(func() { f.setUnreachable("east", false) })
		time.Sleep(2 * defaultLeaseTTL)
		f.mustApply(two, "again")
		f.assertConverged(two)
	})
}

func TestUpdateWaitsOutShortAPIServerOutage(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				f.setUnreachable("north", true)
				f.runAfter(time.Minute, func() { f.setUnreachable("north", false) })
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
	})
}

func TestScaleUp(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		more := cockroachTopology(imageV1)
		more.replicas = map[string]int{"east": 4, "west": 5, "north": 3}
		f.mustApply(more, "scale")
		f.assertConverged(more)
	})
}

func TestUpdateAndScaleUpTogether(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		more := cockroachTopology(imageV2)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.mustApply(more, "both")
		f.assertConverged(more)
	})
}

func TestUpdateWithMaxUnavailableTwo(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		two.edit = func(topology *regions.Topology) { topology.Spec.Rollout.MaxUnavailable = 2 }
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

// A replica that was due for repair recovers by itself while another one is down. It is serving again, so it is updated only once the
// database is healthy.
func TestSelfRecoveredReplicaIsNotRepaired(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 2, 12)) {
		opts := defaultOptions()
		opts.seed, opts.controllerLag, opts.startTime = seed, 3*time.Second, 3*time.Second
		runSimulation(t, opts, func(f *testSimulator) {
			installCockroach(f)
			_ = f.runApply(cockroachTopology(imageBroken), "bad")
			three := cockroachTopology(imageV3)
			c := f.prepareApply(three, "good")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && e.Step == "west/apply" {
					f.deletePodManually("west", 2)
					f.deletePodManually("east", 2)
				}
			}
			if err := c.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			f.assertConverged(three)
		})
	}
}

// deletePodManually deletes a pod outside of a run, as a user or a node failure would.
func (f *testSimulator) deletePodManually(cluster string, ordinal int) {
	s := f.clusters[cluster].statefulSets["bank"]
	if p := s.pods[s.podName(ordinal)]; p != nil {
		s.terminatePod(p, "hand")
	}
}

// A StatefulSet that another tool applied has no owner for its partition. The run adopts and pins the partition before it changes the
// template.
func TestUnownedPartitionIsPinnedBeforeUpdate(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		f.mutateLocked(func() {
			s := f.clusters["east"].statefulSets["bank"]
			s.rolloutOwned = false
			s.updateSpec(func(n *statefulSetSpec) { n.partition = 0 })
		})
		two := cockroachTopology(imageV2)
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

// A partition is lowered manually in another region, whose replicas then restart in turn. The run takes nothing else down until they are
// back.
func TestUpdateWaitsForManuallyLoweredPartition(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 2, 6)) {
		opts := defaultOptions()
		opts.seed, opts.controllerLag, opts.watchLag = seed, 12*time.Second, 50*time.Millisecond
		runSimulation(t, opts, func(f *testSimulator) {
			installCockroach(f)
			f.mutateLocked(func() { f.maxDown = 0 })
			two := cockroachTopology(imageV2)
			two.soak, two.editProfile = "1s", func(p *profiles.Profile) { p.Hooks.HealthCheck = nil }
			c := f.prepareApply(two, "update")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2/soak" {
					s := f.clusters["north"].statefulSets["bank"]
					s.lastWriter = externalWriter
					s.updateSpec(func(n *statefulSetSpec) { n.partition = 0 })
				}
			}
			if err := c.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			f.assertConverged(two)
			if f.maxDown > 1 {
				t.Errorf("%d replicas were down at once", f.maxDown)
			}
		})
	}
}

// Even if maxUnavailable allows it, no member is taken down when that would lose quorum.
func TestQuorumTakesPrecedenceOverMaxUnavailable(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := withoutHealthChecks(etcdTopology(etcdImageV1)), withoutHealthChecks(etcdTopology(etcdImageV2))
		two.edit = func(topology *regions.Topology) { topology.Spec.Rollout.MaxUnavailable = 2 }
		f.mustApply(one, "install")
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-0" {
				f.deletePodManually("north", 0)
			}
			if !f.asEtcd().isMajorityUp() {
				t.Errorf("quorum is lost at %s %s", e.Type, e.Step)
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
	})
}

// A watch that is served by the wrong cluster delays a run only until its next direct read.
func TestMisroutedWatchOnlyDelaysRun(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		usual, misrouted := cockroachTopology(imageV2), cockroachTopology(imageV3)
		began := time.Now()
		f.mustApply(usual, "usual")
		took := time.Since(began)
		c := f.prepareApply(misrouted, "mistaken")
		c.misroutedWatch = "east"
		began = time.Now()
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		// Allow one minute until the direct read for each of three replicas, and one for the other steps.
		if late := time.Since(began) - took; late > 4*time.Minute {
			t.Errorf("the run took %s longer than usual", late)
		}
		f.assertConverged(misrouted)
	})
}

// Until a controller has observed its StatefulSet, the pods do not show whether it is about to restart one.
func TestUpdateWaitsForAnotherClustersController(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		var before, meanwhile int
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2/soak" {
				s := f.clusters["north"].statefulSets["bank"]
				s.spec.generation++
				s.version, before = s.recordChange(), len(f.disruptionOrder)
				s.runAfter(2*time.Minute, func() {
					s.observedSpec, meanwhile = s.spec, len(f.disruptionOrder)
					s.syncStatefulSet()
				})
			}
		}
		f.mustRun(c)
		assert.Assert(f.t, before > 0 && meanwhile == before, "%d restarts before, and %d when it was observed", before, meanwhile)
	})
}
