package fleet

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// renamedAt returns a condition that holds once n members are registered under names in the DNS zone. Evaluate it with the mutex held.
func (f *fleet) renamedAt(n int) func() bool {
	return func() bool {
		return f.database.roll.count(func(e *entry) bool { return strings.HasSuffix(e.host, f.topology.Spec.DNS.Zone) }) >= n
	}
}

// Until the first new member has joined, applying the previous topology restores the previous names.
func TestSpreadIsTakenBack(t *testing.T) {
	all := map[string]func(*fleet){}
	for name, w := range map[string]way{"etcd": wayOf(adoptedEtcd(3), 1, 1, 1), "nodes": wayOf(adoptedNodes(3), 2, 2, 1)} {
		for renamed := 1; renamed <= 3; renamed++ {
			all[fmt.Sprint(name, " after ", renamed)] = func(f *fleet) {
				f.adopts(w.from)
				f.killedWhen(f.prepare(w.to, "spread"), f.renamedAt(renamed))
				f.must(f.prepare(w.from, "back"))
				f.settled(w.from)
				f.knownAs(w.from)
			}
		}
		all[name+" after only the rename"] = func(f *fleet) {
			f.adopts(w.from)
			f.must(f.prepare(w.from.renamed(), "names"))
			f.must(f.rollback(w.from.renamed(), "", "back"))
			f.settled(w.from)
			f.knownAs(w.from)
		}
	}
	scenarios(t, all)
}

// Only one of three clusters records the run before the expansion, so the rollback must name it. It works until a new member has joined.
func TestRollbackWhileSpreading(t *testing.T) {
	all := map[string]func(*fleet){}
	for name, w := range map[string]way{"etcd": wayOf(adoptedEtcd(3), 1, 1, 1), "nodes": wayOf(adoptedNodes(3), 2, 2, 1)} {
		killed := func(f *fleet, renamed int) (former string) {
			f.adopts(w.from)
			way, _ := regions.LatestTopology(states(f.input(w.from, "look")), f.now())
			f.killedWhen(f.prepare(w.to, "spread"), f.renamedAt(renamed))
			_, err := regions.FindWayBack(states(f.input(w.to, "look")), "", f.now())
			assert.ErrorContains(f.t, err, "run "+way.To.ID+" is the candidate")
			return way.To.ID
		}
		all[name+" during the rename"] = func(f *fleet) {
			f.must(f.rollback(w.to, killed(f, 2), "back"))
			f.knownAs(w.from)
		}
		all[name+" after one member has joined"] = func(f *fleet) {
			f.isRefused(f.rollback(w.to, killed(f, 5), "back"),
				"names-not-unique")
		}
	}
	scenarios(t, all)
}

// Once other regions have members, the previous cluster-local names would resolve to different pods there.
func TestSpreadIsNotTakenBackLater(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.goes(w)
		local := w.to.owning(func(o *own) { o.spread = false })
		f.isRefused(f.prepare(w.from, "former"), "names-not-unique")
		f.isRefused(f.prepare(local, "local"), "names-not-unique")
	})
}

// A member that is down gets its new name before its peer URL is updated, and keeps its identity.
func TestSpreadWithAMemberThatIsDown(t *testing.T) {
	repaired := func(ordered bool) func(*fleet) {
		return func(f *fleet) {
			w := wayOf(adoptedEtcd(3), 1, 1, 1)
			f.do(func() { f.opts.ordered = ordered })
			f.adopts(w.from)
			bad := w.from
			bad.image = "etcd:broken"
			f.failsAt(f.prepare(bad, "bad"), "east/partition/bank-2")
			f.must(f.prepare(w.to, "spread"))
			f.regrouped(w.to, 2)
			f.knownAs(w.to)
			if len(f.database.roll) != 5 {
				f.t.Errorf("there have been %d members", len(f.database.roll))
			}
		}
	}
	scenarios(t, map[string]func(*fleet){"parallel": repaired(false), "ordered": repaired(true)})
}

func TestSpreadRepairsWithoutTheZone(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		bad := w.from
		bad.image = "db:broken"
		f.failsAt(f.prepare(bad, "bad"), "east/partition/bank-2")
		f.do(func() { f.network.unlinked["east"] = true })
		f.failsAt(f.prepare(w.to, "early"), "before/reach")
		f.knownAs(w.from)
	})
}

// The database reports disk usage under its members' current names, not those that the plan gives them.
func TestRoomIsJudgedByPresentNames(t *testing.T) {
	scenarios(t, map[string]func(*fleet){"scaled down and renamed": func(f *fleet) {
		from := adoptedNodes(5)
		f.adopts(from)
		f.do(func() { f.cockroachDB().filled = 0.8 })
		f.isRefused(f.prepare(adoptedNodes(3), "fewer"), "no-room")
		f.isRefused(f.prepare(adoptedNodes(3).renamed(), "renamed"), "no-room")
	}})
}
