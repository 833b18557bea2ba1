package fleet

import (
	"slices"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// inSevens has one more replica in east and in west than fiveNodeCockroach.
func inSevens() wanted {
	w := want(imageOne)
	w.replicas = map[string]int{"east": 3, "west": 3, "north": 1}
	return w
}

// shrunk installs a database, removes one replica from each of two clusters, and returns the names of the retained PVCs.
func (f *fleet) shrunk() []string {
	f.t.Helper()
	f.mustApply(inSevens(), "install")
	f.mustApply(inFives(imageOne), "shrink")
	names := f.aside()
	assert.Equal(f.t, len(names), 2)
	return names
}

// aside returns the names that `quorate volumes` lists.
func (f *fleet) aside() (names []string) {
	for _, state := range planner.States(f.input(inFives(imageOne), "list").Observed) {
		for _, disk := range regions.Aside(state) {
			names = append(names, disk.Name())
		}
	}
	return names
}

func (f *fleet) discards(id string, names ...string) *command {
	f.t.Helper()
	in := f.input(inFives(imageOne), id)
	return f.command(in, planner.BuildDiscard(in, names), id)
}

// disks returns the number of PVs in all clusters, and the number of volumes that the state ConfigMaps record.
func (f *fleet) disks() (volumes, recorded int) {
	f.do(func() {
		for _, c := range f.clusters {
			volumes, recorded = volumes+len(c.volumes), recorded+len(c.record.Left)+len(c.record.Discarded)
		}
	})
	return volumes, recorded
}

// discardKinds delete retained volumes, by name or with a destroy.
func discardKinds() []kind {
	w := inFives(imageOne)
	left := func(want int) func(*fleet) {
		return func(f *fleet) {
			if volumes, recorded := f.disks(); volumes != want || recorded > 0 {
				f.t.Errorf("%d volumes remain, %d are recorded\n%s", volumes, recorded, f.tail())
			}
		}
	}
	var named sync.Map // the volume names of each simulator
	byName := func(f *fleet, id string) *command {
		names, _ := named.Load(f)
		if len(f.aside()) == 0 { // the crashed run had finished, so the names no longer exist
			return f.command(f.input(w, id), &planner.Plan{}, id)
		}
		return f.discards(id, names.([]string)...)
	}
	return []kind{
		{name: "discard", wanted: w, prepared: func(f *fleet) { named.Store(f, f.shrunk()) }, command: byName, end: func(f *fleet) {
			named.Delete(f)
			left(5)(f)
		}},
		{
			name: "destroy-kept", wanted: w, prepared: func(f *fleet) { f.shrunk() }, end: left(0),
			command: func(f *fleet, id string) *command { return f.destroy(w, id, true) },
		},
	}
}

// Retained PVCs survive a destroy without --delete-data, and can be deleted while no replica runs. That does not count as an
// installation.
func TestDiscard(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		names := f.shrunk()
		f.must(f.discards("one", names[0]))
		volumes, _ := f.disks()
		assert.Equal(t, volumes, 6, "the run did not wait for the volume")
		f.settled(inFives(imageOne))
		f.mustDestroy(inFives(imageOne), "destroy", false)
		assert.DeepEqual(t, f.aside(), names[1:])
		f.do(func() {
			for _, c := range f.clusters {
				c.record.Database = regions.DatabaseRecord{}
				c.eraseClaim("data-bank-0")
				c.eraseClaim("data-bank-1")
			}
		})
		f.must(f.discards("other", names[1]))
		f.do(func() { assert.Check(t, f.clusters["east"].record.Database.Installed == "") })
		assert.Equal(t, len(f.aside()), 0)
	})
}

// A PVC that kept its name can be deleted without permissions on PVs, unless the StatefulSet was scaled up manually after planning.
func TestDiscardOfLeftDisks(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(inSevens(), "install")
		f.do(func() { f.clusters["east"].volumesDenied, f.clusters["west"].volumesDenied = true, true })
		in := f.input(inFives(imageOne), "shrink")
		in.LeaveClaims = true
		f.must(f.command(in, planner.Build(in), "shrink"))
		assert.DeepEqual(t, slices.Sorted(slices.Values(f.aside())), []string{"east/data-bank-2", "west/data-bank-2"})

		c := f.discards("east", "east/data-bank-2")
		f.must(c)
		assert.Assert(t, slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Type == rollout.EventNote }))
		late := f.discards("west", "data-bank-2")
		f.do(func() { f.clusters["west"].sets["bank"].write(func(n *spec) { n.replicas = 3 }) })
		assert.Assert(t, late.execute() != nil)
		f.do(func() {
			assert.Check(t, f.clusters["west"].claims["data-bank-2"] != nil && len(f.clusters["east"].record.Left) == 0)
		})
	})
}

// Wherever the retention of a PVC was interrupted, `destroy --delete-data` leaves no PV.
func TestDestroyOfHalfKeptDisks(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"retain", "give-up", "point-volume", "keep"} {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(inSevens(), "install")
				killed := f.prepare(inFives(imageOne), "shrink")
				killed.fault = crashPoint{op, 1}.at(crashAfter)
				_ = killed.execute()
				assert.Assert(t, killed.dead)
				time.Sleep(2 * leaseTTL)
				f.mustDestroy(inFives(imageOne), "erase", true)
				volumes, _ := f.disks()
				assert.Equal(t, volumes, 0, f.tail())
			})
		})
	}
}

// Kubernetes controllers also update PVs and PVCs, so these writes can conflict.
func TestKeepingRepeatsWhatChanged(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(inSevens(), "install")
		c, once := f.prepare(inFives(imageOne), "shrink"), []string{"retain", "give-up", "point-volume", "keep"}
		c.fault = func(op string, _ int) fault {
			if i := slices.Index(once, op); i >= 0 {
				once = slices.Delete(once, i, i+1)
				return changed
			}
			return fine
		}
		f.must(c)
		assert.Equal(t, len(f.aside()), 2)
	})
}

// A PVC that was unbound when it was recorded may be bound by the time it is deleted.
func TestReplacedClaimIsBoundLate(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		in, plan := f.Replace(f.input(w, "replace"), regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 1})
		c := f.command(in, plan, "replace")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindGiveUp) {
				f.clusters["east"].record.Moves[0].Disks[0].Volume = "" // events are delivered with the simulator's mutex held
			}
		}
		f.must(c)
		f.do(func() { assert.Check(t, len(f.clusters["east"].keptClaims) == 1) })
	})
}
