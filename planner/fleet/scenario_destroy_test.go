package fleet

import (
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (f *fleet) destroy(w wanted, id string, data bool) *command {
	f.t.Helper()
	in := f.input(w, id)
	return f.command(in, planner.BuildDestroy(in, data), id)
}

func (f *fleet) mustDestroy(w wanted, id string, data bool) {
	f.t.Helper()
	if err := f.destroy(w, id, data).execute(); err != nil {
		f.t.Fatalf("destroy: %v\n%s", account(err), f.tail())
	}
	time.Sleep(5 * time.Second)
	if plan := f.destroy(w, id+"-again", data).plan; !plan.Empty() {
		f.t.Errorf("destroy steps remain: %v", plan.Steps)
	}
}

// left covers all clusters. The pod count includes StatefulSets.
func (f *fleet) left() (pods, claims, records int, objects []regions.ObjectRef) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.clusters {
		pods, claims = pods+len(c.pods)+len(c.sets)+len(c.ending), claims+len(c.claims)
		if c.record.Exists {
			records++
		}
		for ref := range c.objects {
			if ref.Kind != "Namespace" {
				objects = append(objects, ref)
			}
		}
	}
	return pods, claims, records, objects
}

// A destroy keeps the PVCs, and the next apply restores the same database. With --delete-data nothing remains.
func TestDestroy(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		w := installed(f)
		f.mustDestroy(w, "destroy", false)
		if pods, claims, records, objects := f.left(); pods != 0 || claims != 9 || records != 3 || len(objects) > 0 {
			t.Fatalf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, claims, records, objects)
		}
		f.mustApply(w, "back")
		f.settled(w)
		f.mustDestroy(w, "erase", true)
		if pods, claims, records, objects := f.left(); pods+claims+records+len(objects) > 0 {
			t.Fatalf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, claims, records, objects)
		}
	})
}

// A partial installation is destroyed like a complete one, and does not count as installed afterwards.
func TestDestroyOfHalfAnInstallation(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := want(imageOne)
		c := f.prepare(w, "install")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/running" {
				_ = c.crash()
			}
		}
		_ = c.execute()
		time.Sleep(2 * leaseTTL)
		f.mustDestroy(w, "destroy", false)
		f.mustApply(w, "anew")
		f.settled(w)
	})
}

// One cluster's namespace was deleted manually. The other clusters are still destroyed.
func TestDestroyWithoutANamespace(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.do(func() {
			c := f.clusters["east"]
			for _, s := range c.sets {
				s.write(func(n *spec) { n.replicas = 0 })
			}
		})
		time.Sleep(time.Minute)
		f.do(func() {
			c := f.clusters["east"]
			c.namespace, c.record, c.lease = false, regions.Record{}, lease{}
			clear(c.sets)
			clear(c.claims)
			clear(c.objects)
			c.touch()
		})
		f.mustDestroy(w, "erase", true)
		if pods, claims, records, objects := f.left(); pods+claims+records+len(objects) > 0 {
			t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, claims, records, objects)
		}
	})
}

func TestDestroyWhileASetEnds(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, c := installed(f), f.clusters["east"]
		f.do(func() {
			c.collectorAway = true
			c.sets["bank"].orphan()
		})
		for _, id := range []string{"with-pods", "without-pods"} {
			if err := f.destroy(w, id, false).execute(); err == nil {
				t.Fatalf("%s finished, but the StatefulSet still exists", id)
			}
		}
		last := f.destroy(w, "last", false)
		f.do(func() { f.after(time.Minute, func() { c.collectorAway = false }) })
		f.must(last)
		if pods, _, _, objects := f.left(); pods+len(objects) > 0 {
			t.Errorf("%d pods or StatefulSets and %v remain", pods, objects)
		}
	})
}
