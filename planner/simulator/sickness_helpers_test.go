package simulator

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var west0, north0 = replicaIn("west", 0), replicaIn("north", 0)

// The kinds of sickness. In the first three, the replica still votes and acknowledges commits.
var (
	unreadyButServing = sickness{unready: true}
	crashingSidecar   = sickness{sidecarCrashes: true}
	lagging           = sickness{lags: true}
	readyButDown      = sickness{serverDown: true}
	unreadyAndDown    = sickness{serverDown: true, unready: true}
	crashLooping      = sickness{crashes: true}
)

// withCure returns the topology with the change to its pod template that cures every sickness.
func withCure(w testTopology) testTopology {
	return w.withImage(map[string]string{"": imageV2, "etcd": etcdImagePatched, "postgres": "example.com/postgres:17.2"}[w.database])
}

// installWithLeader installs a database whose leader, if it has one, is east/bank-0.
func (f *testSimulator) installWithLeader(w testTopology) {
	f.mustApply(w, "install")
	f.mutateLocked(func() {
		if d := f.declaredDatabase(); d != nil {
			d.setLeader(east0)
		} else if d := f.asEtcd(); d != nil {
			d.setLeader(east0)
		}
	})
}

// sickenWhile makes replicas sick for as long as their pods meet a condition, and waits until they no longer count as starting.
func (f *testSimulator) sickenWhile(persists func(*fakePod) bool, sick map[regions.ReplicaID]sickness) {
	f.mutateLocked(func() {
		f.makeSick(func(p *fakePod) sickness {
			if !persists(p) {
				return sickness{}
			}
			return sick[p.id]
		})
	})
	time.Sleep(2 * time.Minute)
}

// sickenUntilUpdated is for a sickness that only another pod template cures.
func (f *testSimulator) sickenUntilUpdated(w testTopology, sick map[regions.ReplicaID]sickness) {
	f.sickenWhile(func(p *fakePod) bool { return p.image == w.image }, sick)
}

func (f *testSimulator) sickenUntilRestarted(sick map[regions.ReplicaID]sickness) {
	uids := f.podUIDs()
	f.sickenWhile(func(p *fakePod) bool { return p.uid == uids[p.id] }, sick)
}

func (f *testSimulator) loseRegion(w testTopology, cluster string) (bringBack func()) {
	return (&disaster{testSimulator: f, file: w}).loseRegions(cluster)
}

// isCommitting reports whether the database accepts writes.
func (f *testSimulator) isCommitting() (accepts bool) {
	f.readLocked(func() { accepts = f.acceptsCommits() })
	return accepts
}

// withoutOutage fails the test if a database that accepts writes stops doing so while run executes.
func (f *testSimulator) withoutOutage(run func()) {
	done, sampled := make(chan struct{}), make(chan bool)
	go func() {
		was, hasStopped := f.isCommitting(), false
		for {
			select {
			case <-done:
				sampled <- hasStopped
				return
			case <-time.After(500 * time.Millisecond):
				is := f.isCommitting()
				was, hasStopped = is, hasStopped || was && !is
			}
		}
	}()
	defer func() {
		close(done)
		assert.Check(f.t, !<-sampled, "the database stopped accepting writes\n%s", f.logTail())
	}()
	run()
}

// assertHeldBack checks that a command restarts no pod, and that the named check is the reason.
func (f *testSimulator) assertHeldBack(c *preparedRun, check string) {
	f.t.Helper()
	before := f.podUIDs()
	isRefused := slices.ContainsFunc(c.plan.Refusals, func(r planner.Refusal) bool { return r.Check == check })
	assert.Check(f.t, isRefused || isDeferredBy(c.plan, check), "%s: refusals %v, deferred %v", c.id, c.plan.Refusals, c.plan.Held)
	_ = f.runWithPatience(c) // the rest of the plan may wait for the sick replica
	assert.Check(f.t, maps.Equal(f.podUIDs(), before), "%s restarted a pod\n%s", c.id, f.logTail())
}

func (f *testSimulator) failArchiving() {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
			var report archive.Report
			if simulatedVerb(argv) == verbArchive && parseArchiveRequest(argv).isQuery() &&
				json.Unmarshal([]byte(result.Stdout), &report) == nil {
				report.Failing = true
				*result = jsonResult(report)
			}
			return nil
		}
	})
}

func (f *testSimulator) forbidExec() {
	f.mutateLocked(func() { f.queries.exec = func([]string, *rollout.ExecResult) error { return rollout.ErrForbidden } })
}

func (f *testSimulator) isOnDelete() (is bool) {
	f.readLocked(func() { is = f.clusters["east"].statefulSets["bank"].spec.onDelete })
	return is
}

func isDeferredBy(p *planner.Plan, check string) bool {
	return slices.ContainsFunc(p.Held, func(h planner.DeferredStep) bool { return h.Check == check })
}

// firstDisruption returns the first step that takes a replica down.
func firstDisruption(p *planner.Plan) planner.Step {
	return p.Steps[slices.IndexFunc(p.Steps, planner.Step.Disruptive)]
}
