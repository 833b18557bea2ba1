package simulator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// assertRegionExpansionComplete checks that exactly the original replicas restarted, once each, that all members use names in the DNS
// zone, and that the PVCs of removed replicas are retained.
func (f *testSimulator) assertRegionExpansionComplete(from, to testTopology) {
	f.t.Helper()
	f.assertMembersConverged(to, max(0, from.replicas["east"]-to.replicas["east"]))
	f.assertAdvertisedNames(to)
	restarted := f.disruptedReplicas()
	slices.Reverse(restarted)
	if !slices.Equal(restarted, replicasInRegion(planner.Input{Topology: from.buildTopology(f.t)}, "r-east")) {
		f.t.Errorf("restarted, latest first: %v\n%s", restarted, f.logTail())
	}
}

// assertAdvertisedNames checks that the members advertise, and are registered under, the names that the topology specifies.
func (f *testSimulator) assertAdvertisedNames(w testTopology) {
	f.t.Helper()
	topology := w.buildTopology(f.t)
	f.readLocked(func() {
		for _, e := range f.database.members.currentMembers() {
			if want := planner.Hostname(topology, e.replica); e.peerHost != want || f.network.advertisedHost(e.replica) != want {
				f.t.Errorf("%s runs as %s and is advertised at %s, want %s\n%s", e.replica, f.network.advertisedHost(e.replica),
					e.peerHost, want,
					f.logTail())
			}
		}
	})
}

// regionExpansion is a single-cluster database and its multi-region target.
type regionExpansion struct{ from, to testTopology }

func newRegionExpansion(from testTopology, east, west, north int) regionExpansion {
	return regionExpansion{from, from.expandedToRegions(east, west, north)}
}

func regionExpansionsByName() map[string]regionExpansion {
	return map[string]regionExpansion{
		"etcd 3 to 1+1+1":  newRegionExpansion(adoptedEtcd(3), 1, 1, 1),
		"etcd 3 to 2+2+1":  newRegionExpansion(adoptedEtcd(3).withAdoptedEdit(func(o *adoptedDatabase) { o.base = "variables" }), 2, 2, 1),
		"etcd 3 to 3+3+3":  newRegionExpansion(adoptedEtcd(3), 3, 3, 3),
		"etcd 5 to 2+2+1":  newRegionExpansion(adoptedEtcd(5), 2, 2, 1),
		"nodes 3 to 3+3+3": newRegionExpansion(adoptedCockroach(3), 3, 3, 3),
		"nodes 5 to 3+3+3": newRegionExpansion(adoptedCockroach(5), 3, 3, 3),
		"nodes 6 to 3+3+3": newRegionExpansion(adoptedCockroach(6), 3, 3, 3),
	}
}

func (f *testSimulator) installAdoptedDatabase(w testTopology) {
	f.t.Helper()
	f.mutateLocked(func() { f.preinstalling = true })
	f.mustRun(f.prepareApply(w, "adopted"))
}

// withFaultToleranceCheck makes a run check after each step that the fault tolerance is no lower than before the run.
func (f *testSimulator) withFaultToleranceCheck(c *preparedRun) *preparedRun {
	before := c.plan.Goal.SteadyState
	c.onEvent = func(e rollout.Event) {
		if e.Type != rollout.EventStepDone {
			return
		}
		now := f.actualFaultTolerance()
		for failure, survived := range before.Survives {
			if survived && !now.Survives[failure] {
				f.reportViolation("after %s, %s; before the run, %s", e.Step, now, before)
			}
		}
	}
	return c
}

// runRegionExpansion runs an expansion as a single plan, and checks that no node is decommissioned before the replication factor is raised.
func (f *testSimulator) runRegionExpansion(w regionExpansion) {
	f.t.Helper()
	f.installAdoptedDatabase(w.from)
	c := f.withFaultToleranceCheck(f.prepareApply(w.to, "spread"))
	c.fault = func(string, int) writeFault {
		if nodes := f.asCockroachDB(); nodes != nil && nodes.voters != 5 && f.anyMemberMatches(isBeingRemoved)() {
			f.reportViolation("a node is decommissioned while the data has %d voters", nodes.voters)
		}
		return noFault
	}
	f.mustRun(c)
	f.assertRegionExpansionComplete(w.from, w.to)
	for _, e := range slices.Backward(c.events) {
		if e.Health != nil {
			if !e.Health.FaultTolerance.Survives[regions.FailureRegion] {
				f.t.Errorf("the run finally reports that the database %s", e.Health.FaultTolerance)
			}
			break
		}
	}
	if e := f.prepareApply(w.to, "look").plan.Goal.SteadyState; !e.Survives[regions.FailureRegion] {
		f.t.Errorf("at the end: %s", e)
	}
}

// forEtcdAndCockroachExpansion runs a scenario on each database's smallest expansion that both adds and removes replicas.
func forEtcdAndCockroachExpansion(t *testing.T, scenario func(*testSimulator, regionExpansion)) {
	t.Helper()
	runScenarios(t, sampling.Map(t, 1, map[string]func(*testSimulator){
		"etcd":  func(f *testSimulator) { scenario(f, newRegionExpansion(adoptedEtcd(3), 1, 1, 1)) },
		"nodes": func(f *testSimulator) { scenario(f, newRegionExpansion(adoptedCockroach(3), 2, 2, 1)) },
	}))
}

// One plan expands a database from one cluster to three regions.
func TestRegionExpansion(t *testing.T) {
	all := map[string]func(*testSimulator){}
	for _, name := range sampling.Subset(t, 2, slices.Sorted(maps.Keys(regionExpansionsByName()))) {
		all[name] = func(f *testSimulator) { f.runRegionExpansion(regionExpansionsByName()[name]) }
	}
	runScenarios(t, all)
}

func TestRegionExpansionWithOrderedReadyPolicy(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.mutateLocked(func() { f.opts.ordered = true })
		f.runRegionExpansion(w)
	})
}

// The first run renames the replicas. The second adds the regions and restarts no replica.
func TestRegionExpansionInTwoRuns(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.installAdoptedDatabase(w.from)
		f.mustRun(f.prepareApply(w.from.withCrossClusterDNSNames(), "names"))
		f.assertRegionExpansionComplete(w.from, w.from.withCrossClusterDNSNames())
		f.mustRun(f.withFaultToleranceCheck(f.prepareApply(w.to, "regions")))
		f.assertRegionExpansionComplete(w.from, w.to)
	})
}

// No replica restarts while the running pods cannot resolve names in the DNS zone.
func TestRegionExpansionRequiresResolvableDNSZone(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.installAdoptedDatabase(w.from)
		f.mutateLocked(func() { f.network.noStubDomain["east"] = true })
		f.assertFailsAtStep(f.prepareApply(w.to, "early"), "reach")
		f.assertNoRestartsExcept()
		f.assertAdvertisedNames(w.from)
		f.mutateLocked(func() { f.network.noStubDomain["east"] = false })
		f.mustRun(f.prepareApply(w.to, "spread"))
		f.assertRegionExpansionComplete(w.from, w.to)
	})
}

func (f *testSimulator) assertFailsAtStep(c *preparedRun, step string) {
	f.t.Helper()
	err := c.executePlan()
	if !slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Type == rollout.EventStepFail && e.Step == step }) {
		f.t.Fatalf("%s did not fail at %s, but ended with %s, refused with %v\n%s", c.id, step, describeRunError(err), c.plan.Refusals,
			f.logTail())
	}
}

// A replica that the plan removes later counts like any other until then.
func TestRegionExpansionWaitsForReplicaRemovedLater(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.installAdoptedDatabase(w.from)
		c, last := f.prepareApply(w.to, "held"), replicaIn("east", 2)
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				f.lastExternalChange = f.now()
				f.clusters["east"].failNode(last)
			}
		}
		f.assertFailsAtStep(c, "east/partition/bank-1")
		f.assertNoRestartsExcept(last)
		f.mutateLocked(func() { f.clusters["east"].recoverNode(last) })
		time.Sleep(time.Minute)
		f.mustRun(f.prepareApply(w.to, "spread"))
		f.assertRegionExpansionComplete(w.from, w.to)
	})
}

// While a new cluster is unreachable, the restarts would be deferred, and no member may join or leave before them.
func TestRegionExpansionRefusedWithUnreachableCluster(t *testing.T) {
	all := map[string]func(*testSimulator){}
	for _, name := range []string{"etcd 3 to 1+1+1", "etcd 3 to 3+3+3", "nodes 3 to 3+3+3"} {
		all[name] = func(f *testSimulator) {
			w := regionExpansionsByName()[name]
			f.installAdoptedDatabase(w.from)
			f.prepareApply(w.to, "look")
			f.mutateLocked(func() { f.setUnreachable("north", true) })
			f.assertRefused(f.prepareApply(w.to, "early"), "silent-cluster")
		}
	}
	runScenarios(t, all)
}

// After the expansion, the deployment supports all the usual operations.
func TestLifecycleAfterRegionExpansion(t *testing.T) {
	forEtcdAndCockroachExpansion(t, func(f *testSimulator, w regionExpansion) {
		f.runRegionExpansion(w)
		now, retained := w.to, 3-w.to.replicas["east"]
		now.image = map[string]string{etcdImageV1: "etcd:v3.6.9", imageV1: imageV2}[now.image]
		more := now.withReplicas(3, 3, 3)
		for i, next := range []testTopology{now, more, now.withReplicas(2, 2, 1)} {
			f.mustRun(f.prepareApply(next, fmt.Sprint("change-", i)))
			f.assertMembersConverged(next, retained+4*(i/2))
			now = next
		}
		f.mustRun(f.prepareReplace(now, replicaIn("east", 0), "replace"))
		f.mustRun(f.prepareEvacuate(now, "r-east", "away"))
		f.mustRun(f.prepareRestore(now, "r-east", "back"))
		larger := now.withAdoptedEdit(func(o *adoptedDatabase) { o.size = "2Gi" })
		f.mustRun(f.prepareApply(larger, "larger"))
		f.assertMembersConverged(larger, -1)
		f.assertAdvertisedNames(larger)
		if size := f.clusters["east"].replicaPVCs(replicaIn("east", 0))[0].capacity; size != "2Gi" {
			f.t.Errorf("a volume has size %s", size)
		}
	})
}

// An etcd that stays in its cluster can be updated and restarted, but its members cannot change.
func TestUpdateAdoptedSingleClusterEtcd(t *testing.T) {
	keeps := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.installAdoptedDatabase(w)
			w.image = "etcd:v3.6.9"
			f.mustRun(f.prepareApply(w, "upgrade"))
			f.mustRun(f.prepareRestart(w, "", "restart"))
			f.assertConverged(w)
			f.assertAdvertisedNames(w)
			if restarted := f.disruptedReplicas(); len(restarted) != 6 {
				f.t.Errorf("restarted: %v", restarted)
			}
			for _, replicas := range []map[string]int{{"east": 5}, {"east": 3, "west": 2}, {"east": 1}} {
				other := w.withAdoptedEdit(func(o *adoptedDatabase) { o.survive = "failure: none" })
				other.replicas = replicas
				f.assertRefused(f.prepareApply(other, fmt.Sprint(replicas)), "members-changed")
			}
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"flags":     keeps(adoptedEtcd(3)),
		"variables": keeps(adoptedEtcd(3).withAdoptedEdit(func(o *adoptedDatabase) { o.base = "variables" })),
	})
}

// Unless the existing replicas are renamed, no node can join from another cluster. The plan is refused, and the join would fail anyway.
func TestCrossClusterJoinRefusedWithClusterLocalNames(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := adoptedCockroach(3)
		f.installAdoptedDatabase(w)
		c := f.prepareApply(w.withReplicas(3, 1, 1), "early")
		f.assertRefused(c, "names-not-unique")
		c.plan.Refusals = nil
		f.assertFailsAtStep(c.withoutReplanning(), "north/scale/bank-0")
		if p := f.clusters["north"].pods["bank-0"]; p.waiting != reasonCrashLoop || len(f.database.members) != 3 {
			f.t.Errorf("the new replica waits with %q, and there are %d nodes", p.waiting, len(f.database.members))
		}
	})
}
