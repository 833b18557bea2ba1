package fleet

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// spreadOut checks the state in which the way ends: every old replica has restarted once and no other has, all are known by their names
// in the zone, and the disks of those that left are kept.
func (f *fleet) spreadOut(from, to wanted) {
	f.t.Helper()
	f.regrouped(to, max(0, from.replicas["east"]-to.replicas["east"]))
	f.knownAs(to)
	restarted := f.tookDown()
	slices.Reverse(restarted)
	if !slices.Equal(restarted, replicasOf(planner.Input{Topology: from.topology(f.t)}, "r-east")) {
		f.t.Errorf("restarted, the last one first: %v\n%s", restarted, f.tail())
	}
}

// knownAs checks that the members look for each other under the names of a topology.
func (f *fleet) knownAs(w wanted) {
	f.t.Helper()
	topology := w.topology(f.t)
	f.look(func() {
		for _, e := range f.database.roll.present() {
			if want := planner.Host(topology, e.replica); e.host != want || f.network.hostOf(e.replica) != want {
				f.t.Errorf("%s runs as %s and is looked for at %s, not at %s\n%s", e.replica, f.network.hostOf(e.replica), e.host, want,
					f.tail())
			}
		}
	})
}

// way is a database of one cluster, and what it is to become.
type way struct{ from, to wanted }

func wayOf(from wanted, east, west, north int) way {
	return way{from, from.spreadTo(east, west, north)}
}

func ways() map[string]way {
	return map[string]way{
		"etcd 3 to 1+1+1":  wayOf(adoptedEtcd(3), 1, 1, 1),
		"etcd 3 to 2+2+1":  wayOf(adoptedEtcd(3).owning(func(o *own) { o.base = "variables" }), 2, 2, 1),
		"etcd 3 to 3+3+3":  wayOf(adoptedEtcd(3), 3, 3, 3),
		"etcd 5 to 2+2+1":  wayOf(adoptedEtcd(5), 2, 2, 1),
		"nodes 3 to 3+3+3": wayOf(adoptedNodes(3), 3, 3, 3),
		"nodes 5 to 3+3+3": wayOf(adoptedNodes(5), 3, 3, 3),
		"nodes 6 to 3+3+3": wayOf(adoptedNodes(6), 3, 3, 3),
	}
}

// One plan leads from one cluster to three regions. Nobody leaves before the data has all its voters.
func TestSpread(t *testing.T) {
	all := map[string]func(*fleet){}
	for name, w := range ways() {
		all[name] = func(f *fleet) {
			f.must(f.prepare(w.from, "adopted"))
			c := f.prepare(w.to, "spread")
			c.fault = func(string, int) fault {
				if nodes := f.cockroachDB(); nodes != nil && nodes.voters != 5 && f.anyMember(isLeaving)() {
					f.violation("a node leaves while the data has %d voters", nodes.voters)
				}
				return fine
			}
			f.must(c)
			f.spreadOut(w.from, w.to)
			if e := f.prepare(w.to, "look").plan.Promise.AtRest; !e.Survives[regions.FailureRegion] {
				f.t.Errorf("in the end %s", e)
			}
		}
	}
	scenarios(t, all)
}
