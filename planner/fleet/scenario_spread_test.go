package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// spreadOut checks that exactly the original replicas restarted, once each, that all members use names in the DNS zone, and that the PVCs
// of removed replicas are retained.
func (f *fleet) spreadOut(from, to wanted) {
	f.t.Helper()
	f.regrouped(to, max(0, from.replicas["east"]-to.replicas["east"]))
	f.knownAs(to)
	restarted := f.tookDown()
	slices.Reverse(restarted)
	if !slices.Equal(restarted, replicasOf(planner.Input{Topology: from.topology(f.t)}, "r-east")) {
		f.t.Errorf("restarted, latest first: %v\n%s", restarted, f.tail())
	}
}

// knownAs checks that the members advertise, and are registered under, the names that the topology specifies.
func (f *fleet) knownAs(w wanted) {
	f.t.Helper()
	topology := w.topology(f.t)
	f.look(func() {
		for _, e := range f.database.roll.present() {
			if want := planner.Host(topology, e.replica); e.host != want || f.network.hostOf(e.replica) != want {
				f.t.Errorf("%s runs as %s and is advertised at %s, want %s\n%s", e.replica, f.network.hostOf(e.replica), e.host, want,
					f.tail())
			}
		}
	})
}

// way is a single-cluster database and its multi-region target.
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

func (f *fleet) adopts(w wanted) {
	f.t.Helper()
	f.do(func() { f.broughtUp = true })
	f.must(f.prepare(w, "adopted"))
}

// neverWeaker makes a run check after each step that the fault tolerance is no lower than before the run.
func (f *fleet) neverWeaker(c *command) *command {
	before := c.plan.Promise.AtRest
	c.on = func(e rollout.Event) {
		if e.Type != rollout.EventStepDone {
			return
		}
		now := f.exposure()
		for failure, survived := range before.Survives {
			if survived && !now.Survives[failure] {
				f.violation("after %s, %s; before the run, %s", e.Step, now, before)
			}
		}
	}
	return c
}

// goes runs an expansion as a single plan, and checks that no node is decommissioned before the replication factor is raised.
func (f *fleet) goes(w way) {
	f.t.Helper()
	f.adopts(w.from)
	c := f.neverWeaker(f.prepare(w.to, "spread"))
	c.fault = func(string, int) fault {
		if nodes := f.cockroachDB(); nodes != nil && nodes.voters != 5 && f.anyMember(isLeaving)() {
			f.violation("a node is decommissioned while the data has %d voters", nodes.voters)
		}
		return fine
	}
	f.must(c)
	f.spreadOut(w.from, w.to)
	for _, e := range slices.Backward(c.events) {
		if e.Health != nil {
			if !e.Health.Exposure.Survives[regions.FailureRegion] {
				f.t.Errorf("the run finally reports that the database %s", e.Health.Exposure)
			}
			break
		}
	}
	if e := f.prepare(w.to, "look").plan.Promise.AtRest; !e.Survives[regions.FailureRegion] {
		f.t.Errorf("at the end: %s", e)
	}
}

// both runs a scenario on each database's smallest expansion that both adds and removes replicas.
func both(t *testing.T, scenario func(*fleet, way)) {
	t.Helper()
	scenarios(t, map[string]func(*fleet){
		"etcd":  func(f *fleet) { scenario(f, wayOf(adoptedEtcd(3), 1, 1, 1)) },
		"nodes": func(f *fleet) { scenario(f, wayOf(adoptedNodes(3), 2, 2, 1)) },
	})
}

// One plan expands a database from one cluster to three regions.
func TestSpread(t *testing.T) {
	all := map[string]func(*fleet){}
	for name, w := range ways() {
		all[name] = func(f *fleet) { f.goes(w) }
	}
	scenarios(t, all)
}

func TestSpreadInOrder(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.do(func() { f.opts.ordered = true })
		f.goes(w)
	})
}

// The first run renames the replicas. The second adds the regions and restarts no replica.
func TestSpreadInTwoRuns(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		f.must(f.prepare(w.from.renamed(), "names"))
		f.spreadOut(w.from, w.from.renamed())
		f.must(f.neverWeaker(f.prepare(w.to, "regions")))
		f.spreadOut(w.from, w.to)
	})
}

// No replica restarts while the running pods cannot resolve names in the DNS zone.
func TestSpreadWithoutTheZone(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		f.do(func() { f.network.unlinked["east"] = true })
		f.failsAt(f.prepare(w.to, "early"), "reach")
		f.undisturbed()
		f.knownAs(w.from)
		f.do(func() { f.network.unlinked["east"] = false })
		f.must(f.prepare(w.to, "spread"))
		f.spreadOut(w.from, w.to)
	})
}

func (f *fleet) failsAt(c *command, step string) {
	f.t.Helper()
	err := c.execute()
	if !slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Type == rollout.EventStepFail && e.Step == step }) {
		f.t.Fatalf("%s did not fail at %s, but ended with %s, refused with %v\n%s", c.id, step, account(err), c.plan.Refusals, f.tail())
	}
}

// A replica that the plan removes later counts like any other until then.
func TestSpreadWaitsForThoseThatLeaveLater(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		c, last := f.prepare(w.to, "held"), bankIn("east", 2)
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				f.lastForeignChange = f.now()
				f.clusters["east"].strand(last)
			}
		}
		f.failsAt(c, "east/partition/bank-1")
		f.undisturbed(last)
		f.do(func() { f.clusters["east"].land(last) })
		time.Sleep(time.Minute)
		f.must(f.prepare(w.to, "spread"))
		f.spreadOut(w.from, w.to)
	})
}

// While a new cluster is unreachable, the restarts would be deferred, and no member may join or leave before them.
func TestSpreadWithASilentCluster(t *testing.T) {
	all := map[string]func(*fleet){}
	for _, name := range []string{"etcd 3 to 1+1+1", "etcd 3 to 3+3+3", "nodes 3 to 3+3+3"} {
		all[name] = func(f *fleet) {
			w := ways()[name]
			f.adopts(w.from)
			f.prepare(w.to, "look")
			f.do(func() { f.silence("north", true) })
			f.isRefused(f.prepare(w.to, "early"), "silent-cluster")
		}
	}
	scenarios(t, all)
}

// After the expansion, the deployment supports all the usual operations.
func TestAfterTheSpread(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.goes(w)
		now, kept := w.to, 3-w.to.replicas["east"]
		now.image = map[string]string{etcdOne: "etcd:v3.6.9", imageOne: imageTwo}[now.image]
		more := now.with(3, 3, 3)
		for i, next := range []wanted{now, more, now.with(2, 2, 1)} {
			f.must(f.prepare(next, fmt.Sprint("change-", i)))
			f.regrouped(next, kept+4*(i/2))
			now = next
		}
		f.must(f.replace(now, bankIn("east", 0), "replace"))
		f.must(f.evacuate(now, "r-east", "away"))
		f.must(f.restore(now, "r-east", "back"))
		larger := now.owning(func(o *own) { o.size = "2Gi" })
		f.must(f.prepare(larger, "larger"))
		f.regrouped(larger, -1)
		f.knownAs(larger)
		if size := f.clusters["east"].claimsOf(bankIn("east", 0))[0].capacity; size != "2Gi" {
			f.t.Errorf("a volume has size %s", size)
		}
	})
}

// An etcd that stays in its cluster can be updated and restarted, but its members cannot change.
func TestAdoptedEtcd(t *testing.T) {
	keeps := func(w wanted) func(*fleet) {
		return func(f *fleet) {
			f.adopts(w)
			w.image = "etcd:v3.6.9"
			f.must(f.prepare(w, "upgrade"))
			f.must(f.restart(w, "", "restart"))
			f.settled(w)
			f.knownAs(w)
			if restarted := f.tookDown(); len(restarted) != 6 {
				f.t.Errorf("restarted: %v", restarted)
			}
			for _, replicas := range []map[string]int{{"east": 5}, {"east": 3, "west": 2}, {"east": 1}} {
				other := w.owning(func(o *own) { o.survive = "failure: none" })
				other.replicas = replicas
				f.isRefused(f.prepare(other, fmt.Sprint(replicas)), "members-changed")
			}
		}
	}
	scenarios(t, map[string]func(*fleet){
		"flags": keeps(adoptedEtcd(3)), "variables": keeps(adoptedEtcd(3).owning(func(o *own) { o.base = "variables" })),
	})
}

// Unless the existing replicas are renamed, no node can join from another cluster. The plan is refused, and the join would fail anyway.
func TestNoJoinUnderLocalNames(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := adoptedNodes(3)
		f.adopts(w)
		c := f.prepare(w.with(3, 1, 1), "early")
		f.isRefused(c, "names-not-unique")
		c.plan.Refusals = nil
		f.failsAt(c, "north/scale/bank-0")
		if p := f.clusters["north"].pods["bank-0"]; p.waiting != crashLoop || len(f.database.roll) != 3 {
			f.t.Errorf("the new replica waits with %q, and there are %d nodes", p.waiting, len(f.database.roll))
		}
	})
}
