package simulator

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// tryEvict requests a replica's eviction, as a node drain does. Each cluster has a disruption budget of one. If the eviction is allowed,
// the pod is deleted shortly afterwards.
func (f *testSimulator) tryEvict(cluster string, ordinal int) (evicted *fakePod) {
	f.mutateLocked(func() {
		c := f.clusters[cluster]
		evicting := slices.ContainsFunc(c.sortedPods(), func(p *fakePod) bool { return p.evicted })
		p := c.pods[c.statefulSets["bank"].podName(ordinal)]
		if p == nil || evicting || f.now().Before(c.evictionsBlockedUntil) || len(c.downReplicas()) > 0 {
			return
		}
		evicted, p.evicted = p, true
		f.logf("%s may be evicted", p.id)
		f.runAfter(f.randomDelay(f.opts.controllerLag), func() { p.terminatePod(p, "hand") })
	})
	return evicted
}

func (f *testSimulator) clustersWithDownReplicas() []string {
	var out []string
	f.mutateLocked(func() {
		for _, name := range f.clusterNames() {
			if len(f.clusters[name].downReplicas()) > 0 {
				out = append(out, name)
			}
		}
	})
	return out
}

// evictAllReplicas evicts the replicas in reverse update order, and waits for each one to return.
func (f *testSimulator) evictAllReplicas(w testTopology) {
	for _, id := range slices.Backward(expectedUpdateOrder(w)) {
		evicted := f.tryEvict(id.Cluster, id.Ordinal)
		for ; evicted == nil; evicted = f.tryEvict(id.Cluster, id.Ordinal) {
			time.Sleep(20 * time.Millisecond)
		}
		for back := false; !back; time.Sleep(20 * time.Millisecond) {
			f.mutateLocked(func() { back = evicted.deleted && len(evicted.downReplicas()) == 0 })
		}
	}
}

// A drain of all nodes and a concurrent upgrade both finish. They never take down replicas in two clusters at once, even without database
// health checks.
func TestNodeDrainDuringUpgrade(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) { f.upgradeWhileDraining(cockroachTopology(imageV1), cockroachTopology(imageV2)) })
	t.Run("bare", func(t *testing.T) {
		forEachControllerVariant(t, func(f *testSimulator) {
			f.upgradeWhileDraining(withoutHealthChecks(cockroachTopology(imageV1)), withoutHealthChecks(cockroachTopology(imageV2)))
		})
	})
}

func (f *testSimulator) upgradeWhileDraining(one, two testTopology) {
	f.mustApply(one, "install")
	c := f.prepareApply(two, "update")
	var work sync.WaitGroup
	c.onEvent = func(e rollout.Event) {
		if e.Step == "west/partition/bank-2" && e.Type == rollout.EventStepStart {
			work.Go(func() { f.evictAllReplicas(two) })
		}
	}
	ended := make(chan struct{})
	work.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(10 * time.Millisecond):
			}
			if down := f.clustersWithDownReplicas(); len(down) > 1 {
				f.t.Errorf("replicas are down in %v\n%s", down, f.logTail())
				return
			}
		}
	})
	if err := c.executePlan(); err != nil {
		f.t.Error(describeRunError(err))
	}
	close(ended)
	work.Wait()
	time.Sleep(time.Minute)
	f.assertConverged(two)
}

// While a replica is updated, evictions in other clusters are blocked, however long it takes. They are allowed after its health check.
func TestEvictionsBlockedInOtherClusters(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.fixedDelays = true
	runSimulation(t, opts, func(f *testSimulator) {
		installCockroach(f)
		f.mutateLocked(func() { f.opts.startTime = 2 * time.Minute }) // half of this each to terminate, to start and to become ready
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		var refused, allowed bool
		c.onEvent = func(e rollout.Event) {
			switch {
			case e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepStart:
				refused = f.now().Before(f.clusters["north"].evictionsBlockedUntil) &&
					f.now().Before(f.clusters["east"].evictionsBlockedUntil)
			case e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepDone:
				allowed = f.clusters["north"].evictionsBlockedUntil.IsZero()
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if !refused || !allowed {
			t.Errorf("refused before the health gate: %t; allowed after it: %t", refused, allowed)
		}
	})
}

// If a run crashes, the eviction block expires within two minutes.
func TestEvictionsUnblockedAfterCrash(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "killed")
		c.onEvent = func(e rollout.Event) {
			if e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepStart {
				_ = c.crashProcess() // event hooks hold the mutex
			}
		}
		if err := c.executePlan(); err == nil {
			t.Fatal("the run should have been killed")
		}
		if f.tryEvict("north", 1) != nil {
			t.Error("an eviction is allowed immediately after the run is killed")
		}
		time.Sleep(evictionBlockDuration)
		if f.tryEvict("north", 1) == nil {
			t.Error("evictions are still refused")
		}
	})
}

// The run reports each affected cluster once.
func TestUpdateContinuesIfEvictionsCannotBeBlocked(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.fault = func(op string, _ int) writeFault {
			if op == "refuse-evictions" {
				return faultRequestLost
			}
			return noFault
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		reported := map[string]int{}
		for _, e := range c.events {
			for _, name := range f.clusterNames() {
				if e.Type == rollout.EventNote && strings.Contains(e.Message, name) {
					reported[name]++
				}
			}
		}
		for _, name := range f.clusterNames() {
			if reported[name] != 1 {
				t.Errorf("%s was reported %d times", name, reported[name])
			}
		}
		f.assertConverged(two)
	})
}

// A run that is stopped before the health check unblocks evictions.
func TestEvictionsUnblockedAfterStop(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		refused := false
		c.onEvent = func(e rollout.Event) {
			if e.Step == "west/partition/bank-2" && e.Type == rollout.EventStepDone {
				refused = !f.clusters["north"].evictionsBlockedUntil.IsZero()
				close(c.stop)
			}
		}
		assertRunFailedWith(t, c.executePlan())
		if !refused || f.tryEvict("north", 1) == nil {
			t.Errorf("refused during the step: %t, and after the run until %s", refused, f.clusters["north"].evictionsBlockedUntil)
		}
	})
}

// If a replica goes down just before evictions are blocked, the run waits for it and allows evictions in the meantime.
func TestUpdateWaitsForLastMomentEviction(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(withoutHealthChecks(cockroachTopology(imageV1)), "install")
		two := withoutHealthChecks(cockroachTopology(imageV2))
		c := f.prepareApply(two, "update")
		f.mutateLocked(func() { f.maxDown = 0 })
		evicted, waited := false, false
		c.fault = func(op string, _ int) writeFault {
			if op == "refuse-evictions" && !evicted {
				evicted = true
				f.deletePodManually("north", 1)
			}
			return noFault
		}
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && e.Step == "west/partition/bank-2" && strings.Contains(e.Message, "north/bank-1") {
				waited = true
				if !f.clusters["east"].evictionsBlockedUntil.IsZero() {
					t.Error("evictions are still refused")
				}
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if !waited || f.maxDown != 1 {
			t.Errorf("waited: %t; %d replicas were down at once", waited, f.maxDown)
		}
		f.assertConverged(two)
	})
}

// The run is paused after it blocks evictions, but before it lowers the partition.
func TestEvictionsAllowedWhilePaused(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		setPaused := func(pause bool) {
			f.clusters["north"].stateConfigMap.Control.Pause = &regions.Pause{On: pause, At: f.now()}
			f.globalChanges++
		}
		paused, waited := false, false
		c.onEvent = func(e rollout.Event) { waited = waited || strings.Contains(e.Message, "quorate resume") }
		c.fault = func(op string, _ int) writeFault {
			if op != "set-rollout" || paused {
				return noFault
			}
			paused = true
			setPaused(true)
			f.runAfter(time.Hour, func() {
				if !f.clusters["north"].evictionsBlockedUntil.IsZero() {
					t.Error("a paused run refuses evictions")
				}
				setPaused(false)
			})
			return faultConflict
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if !waited {
			t.Error("the run was not paused")
		}
		f.assertConverged(two)
	})
}
