package fleet

import (
	"testing"

	"quorate.dev/quorate/planner"
)

// spreadKinds expand a database from one cluster to three regions.
func spreadKinds() []kind {
	var out []kind
	for _, name := range []string{"etcd 3 to 1+1+1", "nodes 5 to 3+3+3"} {
		w := ways()[name]
		out = append(out, kind{
			name: name, wanted: w.to, prepared: func(f *fleet) { f.adopts(w.from) }, end: func(f *fleet) { f.spreadOut(w.from, w.to) },
		})
	}
	return out
}

// After a crash at any write, a re-run resumes without the journal and restarts no replica twice.
func TestCrashWhileSpreading(t *testing.T) {
	t.Parallel()
	begin := func(f *fleet, k kind) *command { return k.begins(f, "killed") }
	eachCrash(t, spreadKinds(), 97, []fault{crashBefore, crashAfter}, begin, func(f *fleet, k kind) { f.must(k.begins(f, "again")) })
}

func TestSavedCrashWhileSpreading(t *testing.T) {
	t.Parallel()
	eachSavedCrash(t, spreadKinds(), 97, []fault{crashAfter}, goOnOnce)
}

func TestSavedSpreadIsRehearsed(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		in := f.input(w.to, "plan")
		rehearsesMembers(f.t, planner.Save(planner.Build(in), in), in)
	})
}
