package simulator

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// hasRenamedMembers returns a condition that holds once n members are registered under names in the DNS zone. Evaluate it with the mutex
// held.
func (f *testSimulator) hasRenamedMembers(n int) func() bool {
	return func() bool {
		return f.database.members.countCurrent(func(e *databaseMember) bool {
			return strings.HasSuffix(e.peerHost,
				f.topology.Spec.DNS.Zone)
		}) >= n
	}
}

// Until the first new member has joined, applying the previous topology restores the previous names.
func TestRevertRegionExpansionBeforeFirstJoin(t *testing.T) {
	all := map[string]func(*testSimulator){}
	for name, w := range sampling.Map(t, 1, map[string]regionExpansion{
		"etcd":  newRegionExpansion(adoptedEtcd(3), 1, 1, 1),
		"nodes": newRegionExpansion(adoptedCockroach(3), 2, 2, 1),
	}) {
		for renamed := 1; renamed <= 3; renamed++ {
			all[fmt.Sprint(name, " after ", renamed)] = func(f *testSimulator) {
				f.installAdoptedDatabase(w.from)
				f.runAndCrashWhen(f.prepareApply(w.to, "spread"), f.hasRenamedMembers(renamed))
				f.mustRun(f.prepareApply(w.from, "back"))
				f.assertConverged(w.from)
				f.assertAdvertisedNames(w.from)
			}
		}
		all[name+" after only the rename"] = func(f *testSimulator) {
			f.installAdoptedDatabase(w.from)
			f.mustRun(f.prepareApply(w.from.withCrossClusterDNSNames(), "names"))
			f.mustRun(f.prepareRollback(w.from.withCrossClusterDNSNames(), "", "back"))
			f.assertConverged(w.from)
			f.assertAdvertisedNames(w.from)
		}
	}
	runScenarios(t, all)
}

// Only one of three clusters records the run before the expansion, so the rollback must name it. It works until a new member has joined.
func TestRollbackDuringRegionExpansion(t *testing.T) {
	all := map[string]func(*testSimulator){}
	for name, w := range sampling.Map(t, 1, map[string]regionExpansion{
		"etcd":  newRegionExpansion(adoptedEtcd(3), 1, 1, 1),
		"nodes": newRegionExpansion(adoptedCockroach(3), 2, 2, 1),
	}) {
		killed := func(f *testSimulator, renamed int) (previous string) {
			f.installAdoptedDatabase(w.from)
			latest, _ := regions.LatestTopology(reachableClusterStates(f.observeInput(w.from, "look")), f.now())
			f.runAndCrashWhen(f.prepareApply(w.to, "spread"), f.hasRenamedMembers(renamed))
			_, err := regions.FindRollbackTarget(reachableClusterStates(f.observeInput(w.to, "look")), "", f.now(), load.ParseRecorded)
			assert.ErrorContains(f.t, err, "run "+latest.To.ID+" is the candidate")
			return latest.To.ID
		}
		all[name+" during the rename"] = func(f *testSimulator) {
			f.mustRun(f.prepareRollback(w.to, killed(f, 2), "back"))
			f.assertAdvertisedNames(w.from)
		}
		all[name+" after one member has joined"] = func(f *testSimulator) {
			f.assertRefused(f.prepareRollback(w.to, killed(f, 5), "back"),
				"names-not-unique")
		}
	}
	runScenarios(t, all)
}

// Once other regions have members, the previous cluster-local names would resolve to different pods there.
func TestRevertAfterRegionExpansionIsRefused(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.runRegionExpansion(w)
		local := w.to.withAdoptedEdit(func(o *adoptedDatabase) { o.multiRegion = false })
		f.assertRefused(f.prepareApply(w.from, "former"), "names-not-unique")
		f.assertRefused(f.prepareApply(local, "local"), "names-not-unique")
	})
}

// A member that is down gets its new name before its peer URL is updated, and keeps its identity.
func TestRegionExpansionWithDownMember(t *testing.T) {
	repaired := func(ordered bool) func(*testSimulator) {
		return func(f *testSimulator) {
			w := newRegionExpansion(adoptedEtcd(3), 1, 1, 1)
			f.mutateLocked(func() { f.opts.ordered = ordered })
			f.installAdoptedDatabase(w.from)
			bad := w.from
			bad.image = "etcd:broken"
			f.assertFailsAtStep(f.prepareApply(bad, "bad"), "east/partition/bank-2")
			f.mustRun(f.prepareApply(w.to, "spread"))
			f.assertMembersConverged(w.to, 2)
			f.assertAdvertisedNames(w.to)
			if len(f.database.members) != 5 {
				f.t.Errorf("there have been %d members", len(f.database.members))
			}
		}
	}
	runScenarios(t, map[string]func(*testSimulator){"parallel": repaired(false), "ordered": repaired(true)})
}

func TestDownReplicaIsNotGivenUnresolvableName(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.installAdoptedDatabase(w.from)
		bad := w.from
		bad.image = "db:broken"
		f.assertFailsAtStep(f.prepareApply(bad, "bad"), "east/partition/bank-2")
		f.mutateLocked(func() { f.network.noStubDomain["east"] = true })
		f.assertFailsAtStep(f.prepareApply(w.to, "early"), "before/reach")
		f.assertAdvertisedNames(w.from)
	})
}

// The database reports disk usage under its members' current names, not those that the plan gives them.
func TestCapacityCheckUsesCurrentMemberNames(t *testing.T) {
	runScenarios(t, map[string]func(*testSimulator){"scaled down and renamed": func(f *testSimulator) {
		from := adoptedCockroach(5)
		f.installAdoptedDatabase(from)
		f.mutateLocked(func() { f.asCockroachDB().diskUsage = 0.8 })
		f.assertRefused(f.prepareApply(adoptedCockroach(3), "fewer"), "no-room")
		f.assertRefused(f.prepareApply(adoptedCockroach(3).withCrossClusterDNSNames(), "renamed"), "no-room")
	}})
}
