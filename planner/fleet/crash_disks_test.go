package fleet

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/sampling"
)

// After a crash before or after any write of a volume change, re-running the command leads to the same volumes. Outside exhaustive mode,
// each case crashes only after the first write of each kind to a PVC, pod or StatefulSet.
func TestCrashWhileDisksChange(t *testing.T) {
	t.Parallel()
	begin := func(f *fleet, k kind) *command { return k.begins(f, "killed") }
	goOn := func(f *fleet, k kind) { f.must(k.begins(f, "again")) }
	if thorough() {
		eachCrash(t, diskKinds(), 1, []fault{crashBefore, crashAfter}, begin, goOn)
		return
	}
	for _, k := range diskKinds() {
		t.Run(k.name, func(t *testing.T) {
			var writes recorder
			c := crash{kind: k, begin: begin, goOn: goOn}
			c.run(t, 1, writes.fault)
			all := []string{"grow", "orphan", "install", "delete-pod", "give-up"}
			written := slices.DeleteFunc(slices.Clone(all), func(op string) bool { return !slices.Contains(writes, op) })
			for _, op := range sampling.Subset(t, 1, written) {
				if !c.run(t, uint64(slices.Index(all, op)+1), crashPoint{op, 1}.at(crashAfter)) {
					t.Errorf("no run was killed at a write of kind %s", op)
				}
			}
		})
	}
}

func TestSavedCrashWhileDisksChange(t *testing.T) {
	t.Parallel()
	kinds := diskKinds()[:1]
	if thorough() {
		kinds = diskKinds()[:2]
	}
	eachSavedCrash(t, kinds, 61, []fault{crashAfter}, goOnOnce)
}

// resizes is an apply from one topology to another that restarts the given number of replicas. A replica whose pod returns before its
// volume is detached restarts once more.
func resizes(name string, grows growth, from, to wanted, restarts int) kind {
	return kind{name: name, wanted: to, prepared: func(f *fleet) {
		f.opts.sized, f.opts.grows = true, grows
		f.drivers(func(d *driver) { d.grows = grows })
		f.mustApply(from, "install")
	}, end: func(f *fleet) {
		f.fitted(to)
		if took := f.tookDown(); len(took) != restarts && (grows != whileDetached || len(took) != restarts+1) {
			f.t.Errorf("taken down: %v, want %d replicas\n%s", took, restarts, f.tail())
		}
	}}
}

// by replaces the default apply with another command.
func (k kind) by(prepare func(*fleet, wanted, string) *command) kind {
	k.command = func(f *fleet, id string) *command { return prepare(f, k.wanted, id) }
	return k
}

// movesAll is `quorate replace --all` after `quorate apply --new-volumes-only`.
func movesAll(name string, w wanted) kind {
	fast := w.onClass("fast")
	k := resizes(name, whileMounted, w, fast, 0).then(func(f *fleet) { f.must(f.newDisks(fast, "templates")) }).by((*fleet).moveAll)
	k.end = func(f *fleet) { f.fitted(fast); f.replacedOnce() }
	return k
}

func diskKinds() []kind {
	five, three := fiveNodes(), threeMembers()
	templates := resizes("new-disks", whileMounted, five, five.onClass("fast"), 0).by((*fleet).newDisks)
	templates.end = func(f *fleet) {
		f.settled(templates.wanted)
		f.undisturbed()
		if remade := f.remade(); len(remade) != 3 {
			f.t.Errorf("recreated: %v", remade)
		}
	}
	out := []kind{
		resizes("growth", whileMounted, five, five.sized("2Gi"), 0),
		resizes("growth-and-image", whileMounted, five, five.sized("2Gi").at(imageTwo), 5),
		resizes("restart-to-grow-in-use", whileDetached, five, five.sized("2Gi"), 5).by((*fleet).restartToGrow),
		resizes("restart-to-grow-members", whileDetached, three, three.sized("2Gi"), 3).by((*fleet).restartToGrow),
		templates,
		movesAll("replace-all-members", three),
	}
	if !thorough() {
		return out
	}
	return append(out,
		resizes("growth-and-members", whileMounted, three, fiveMembers().sized("2Gi"), 0),
		resizes("restart-to-grow-on-node", atNextMount, five, five.sized("2Gi"), 5).by((*fleet).restartToGrow),
		movesAll("replace-all-nodes", five),
	)
}
