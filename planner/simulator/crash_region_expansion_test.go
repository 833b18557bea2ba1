package simulator

import (
	"testing"

	"quorate.dev/quorate/planner"
)

// regionExpansionCases expand a database from one cluster to three regions.
func regionExpansionCases() []commandCase {
	var out []commandCase
	for _, name := range []string{"etcd 3 to 1+1+1", "nodes 5 to 3+3+3"} {
		w := regionExpansionsByName()[name]
		out = append(out, commandCase{
			name: name, target: w.to, setup: func(f *testSimulator) { f.installAdoptedDatabase(w.from) },
			verify: func(f *testSimulator) { f.assertRegionExpansionComplete(w.from, w.to) },
		})
	}
	return out
}

// After a crash at any write, a re-run resumes without the journal and restarts no replica twice.
func TestCrashDuringRegionExpansion(t *testing.T) {
	t.Parallel()
	begin := func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") }
	runCrashTests(t, regionExpansionCases(), 97, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, begin,
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

func TestSavedPlanCrashDuringRegionExpansion(t *testing.T) {
	t.Parallel()
	runSavedPlanCrashTests(t, regionExpansionCases(), 97, []writeFault{faultCrashAfterWrite}, resumeSavedPlanOnce)
}

func TestRehearseSavedRegionExpansion(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.installAdoptedDatabase(w.from)
		in := f.observeInput(w.to, "plan")
		rehearseAndAssertMembers(f.t, planner.Save(planner.Build(in), in), in)
	})
}
