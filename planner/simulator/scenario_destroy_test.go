package simulator

import (
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (f *testSimulator) prepareDestroy(w testTopology, id string, deleteData bool) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	return f.preparePlan(in, planner.BuildDestroy(in, deleteData), id)
}

func (f *testSimulator) mustDestroy(w testTopology, id string, deleteData bool) {
	f.t.Helper()
	if err := f.prepareDestroy(w, id, deleteData).executePlan(); err != nil {
		f.t.Fatalf("destroy: %v\n%s", describeRunError(err), f.logTail())
	}
	time.Sleep(5 * time.Second)
	if plan := f.prepareDestroy(w, id+"-again", deleteData).plan; !plan.Empty() {
		f.t.Errorf("destroy steps remain: %v", plan.Steps)
	}
}

// countRemainingResources covers all clusters. The pod count includes StatefulSets.
func (f *testSimulator) countRemainingResources() (pods, pvcs, states int, objects []regions.ObjectRef) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.clusters {
		pods, pvcs = pods+len(c.pods)+len(c.statefulSets)+len(c.terminatingSets), pvcs+len(c.pvcs)
		if c.stateConfigMap.Exists {
			states++
		}
		for ref := range c.objects {
			if ref.Kind != "Namespace" {
				objects = append(objects, ref)
			}
		}
	}
	return pods, pvcs, states, objects
}

// A destroy keeps the PVCs, and the next apply restores the same database. With --delete-data nothing remains.
func TestDestroyWithAndWithoutData(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		w := installCockroach(f)
		f.mustDestroy(w, "destroy", false)
		if pods, pvcs, states, objects := f.countRemainingResources(); pods != 0 || pvcs != 9 || states != 3 || len(objects) > 0 {
			t.Fatalf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, pvcs, states, objects)
		}
		f.mustApply(w, "back")
		f.assertConverged(w)
		f.mustDestroy(w, "erase", true)
		if pods, pvcs, states, objects := f.countRemainingResources(); pods+pvcs+states+len(objects) > 0 {
			t.Fatalf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, pvcs, states, objects)
		}
	})
}

// A partial installation is destroyed like a complete one, and does not count as installed afterwards.
func TestDestroyPartialInstallation(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachTopology(imageV1)
		c := f.prepareApply(w, "install")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/running" {
				_ = c.crashProcess()
			}
		}
		_ = c.executePlan()
		time.Sleep(2 * defaultLeaseTTL)
		f.mustDestroy(w, "destroy", false)
		f.mustApply(w, "anew")
		f.assertConverged(w)
	})
}

// One cluster's namespace was deleted manually. The other clusters are still destroyed.
func TestDestroyWithDeletedNamespace(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mutateLocked(func() {
			c := f.clusters["east"]
			for _, s := range c.statefulSets {
				s.updateSpec(func(n *statefulSetSpec) { n.replicas = 0 })
			}
		})
		time.Sleep(time.Minute)
		f.mutateLocked(func() {
			c := f.clusters["east"]
			c.namespaceExists, c.stateConfigMap, c.lease = false, regions.StateConfigMap{}, fakeLease{}
			clear(c.statefulSets)
			clear(c.pvcs)
			clear(c.objects)
			c.recordChange()
		})
		f.mustDestroy(w, "erase", true)
		if pods, pvcs, states, objects := f.countRemainingResources(); pods+pvcs+states+len(objects) > 0 {
			t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, pvcs, states, objects)
		}
	})
}

func TestDestroyWaitsForTerminatingStatefulSet(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, c := installCockroach(f), f.clusters["east"]
		f.mutateLocked(func() {
			c.gcStopped = true
			c.statefulSets["bank"].deleteOrphaningPods()
		})
		for _, id := range []string{"with-pods", "without-pods"} {
			if err := f.prepareDestroy(w, id, false).executePlan(); err == nil {
				t.Fatalf("%s finished, but the StatefulSet still exists", id)
			}
		}
		last := f.prepareDestroy(w, "last", false)
		f.mutateLocked(func() { f.runAfter(time.Minute, func() { c.gcStopped = false }) })
		f.mustRun(last)
		if pods, _, _, objects := f.countRemainingResources(); pods+len(objects) > 0 {
			t.Errorf("%d pods or StatefulSets and %v remain", pods, objects)
		}
	})
}
