package fleet

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// After a crash before or after any write of a membership change, re-running the command leads to the same members and volumes. Outside
// exhaustive mode, each case crashes at two kinds of write, which rotate between the cases.
func TestCrashWhileMembersChange(t *testing.T) {
	t.Parallel()
	begin := func(f *fleet, k kind) *command { return k.begins(f, "killed") }
	goOn := func(f *fleet, k kind) { f.must(k.begins(f, "again")) }
	if thorough() {
		eachCrash(t, memberKinds(), 1, []fault{crashBefore, crashAfter}, begin, goOn)
		return
	}
	for i, k := range memberKinds() {
		t.Run(k.name, func(t *testing.T) {
			var writes recorder
			c := crash{kind: k, begin: begin, goOn: goOn}
			c.run(t, 1, writes.fault)
			ops := slices.DeleteFunc([]string{"exec", "list", "give-up", "set-rollout", "point-volume", "record"}, func(op string) bool {
				return !slices.Contains(writes, op)
			})
			for turn := i; turn < i+sampling.Size(t, 1, 2); turn++ {
				if op := ops[turn%len(ops)]; !c.run(t, uint64(turn+1), crashPoint{op, 1}.at(crashAfter)) {
					t.Errorf("no run was killed at a write of kind %s", op)
				}
			}
		})
	}
}

// change is an apply from one topology to another that retains the given number of PVCs and restarts no replica.
func change(name string, from, to wanted, kept int) kind {
	return kind{name: name, wanted: to, prepared: func(f *fleet) { f.mustApply(from, "install") }, end: func(f *fleet) {
		f.regrouped(to, kept)
		f.undisturbed()
	}}
}

func (k kind) then(more func(*fleet)) kind {
	first := k.prepared
	k.prepared = func(f *fleet) { first(f); more(f) }
	return k
}

// replacing is `quorate replace`. If the crashed run had already finished, the re-run is an apply, so the volume is replaced only once.
func replacing(name string, w wanted, id regions.ReplicaID, kept int) kind {
	k := change(name, w, w, kept)
	k.end = func(f *fleet) { f.regrouped(w, kept); f.undisturbed(id) }
	k.command = func(f *fleet, run string) *command {
		ended := false
		f.look(func() { ended = f.anyMember(isGone)() && f.clusters[id.Cluster].record.MoveOf(id) == nil })
		if ended {
			return f.prepare(w, run)
		}
		return f.replace(w, id, run)
	}
	return k
}

func memberKinds() []kind {
	three, five, east := threeMembers(), fiveMembers(), bankIn("east", 0)
	leads := func(id regions.ReplicaID) func(*fleet) {
		return func(f *fleet) { f.do(func() { f.etcd().lead(id) }) }
	}
	out := []kind{
		{name: "founding", wanted: three, prepared: func(*fleet) {}, end: func(f *fleet) { f.regrouped(three, 0) }},
		change("three-to-five", three, five, 0),
		change("five-to-three", five, three, 2).then(leads(bankIn("west", 1))),
		change("decommission", sevenNodes(), fiveNodes(), 2),
		replacing("replace-lost", three, east, 0).then(func(f *fleet) { f.losesVolume(east) }),
		replacing("replace-healthy-node", fiveNodes(), east, 1),
		change("taken-back", sevenNodes(), sevenNodes(), 0).then(func(f *fleet) {
			f.killedWhen(f.prepare(fiveNodes(), "fewer"), f.anyMember(isLeaving))
		}),
	}
	return append(out, rareMemberKinds()...)
}

// rareMemberKinds use the same steps as the other membership cases.
func rareMemberKinds() []kind {
	three, five, east := threeMembers(), fiveMembers(), bankIn("east", 0)
	south := three.and(addSouth)
	back := change("rollback-of-a-scale-out", three, three, 2).then(func(f *fleet) { f.mustApply(five, "more") })
	back.command = func(f *fleet, id string) *command { return f.rollback(five, "", id) }
	becomes := change("static-to-dynamic", wantEtcd(etcdOne), three, 0)
	becomes.end = func(f *fleet) { f.regrouped(three, 0) }
	rebuilt := change("rebuilt", five, five, 0).then(func(f *fleet) { f.rebuild("east", "second") })
	rebuilt.command = func(f *fleet, id string) *command { return f.says(five, id, "east") }
	rebuilt.after = func(f *fleet) { f.replaceAll(five, "replace", east, bankIn("east", 1)); f.mustApply(five, "rest") }
	return []kind{
		back, becomes, rebuilt,
		change("region-added", three, south, 0),
		replacing("replace-healthy", five, east, 1).then(func(f *fleet) { f.do(func() { f.etcd().lead(east) }) }),
		replacing("replace-emptied", three, east, 1).then(func(f *fleet) { f.wipe(east) }),
		replacing("replace-corrupt", three, east, 1).then(func(f *fleet) { f.markCorrupt(east) }),
		replacing("replace-lost-node", fiveNodes(), east, 0).then(func(f *fleet) { f.losesVolume(east) }),
		replacing("replace-rebuilt", three, east, 0).then(func(f *fleet) {
			f.rebuild("east", "second")
			f.must(f.says(three, "said", "east"))
		}),
		change("too-late-to-take-back", five, five, 1).then(func(f *fleet) {
			f.killedWhen(f.prepare(three, "fewer"), f.anyMember(isGone))
		}),
		change("decommission-by-zone", zoned(sevenNodes(), sevenNodes().replicas), zoned(fiveNodes(), fiveNodes().replicas), 2),
	}
}
