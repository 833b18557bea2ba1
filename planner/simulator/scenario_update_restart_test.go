package simulator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// parseRestartScope parses the argument of `quorate restart`: empty, a cluster or a replica.
func parseRestartScope(t testing.TB, scope string) planner.Restart {
	t.Helper()
	if id, err := regions.ParseReplicaID(scope); err == nil {
		return planner.Restart{Cluster: id.Cluster, Replica: id}
	}
	return planner.Restart{Cluster: scope}
}

func (f *testSimulator) prepareRestart(w testTopology, scope, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	return f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan {
		return planner.BuildRestart(in, parseRestartScope(f.t, scope))
	})
}

func (f *testSimulator) podUIDsAndRevisions() (uids, revisions map[regions.ReplicaID]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	uids, revisions = map[regions.ReplicaID]string{}, map[regions.ReplicaID]string{}
	for _, name := range f.clusterNames() {
		for _, p := range f.clusters[name].sortedPods() {
			uids[p.id], revisions[p.id] = p.uid, p.revision
		}
	}
	return uids, revisions
}

func (f *testSimulator) assertNoRestartRecorded() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, c := range f.clusters {
		if c.stateConfigMap.Restart != nil {
			f.t.Errorf("%s still records the restart %+v\n%s", name, c.stateConfigMap.Restart, f.logTail())
		}
	}
}

// Each replica in scope restarts once, the others keep running, and no replica changes its template.
func TestRestartOnlyReplicasInScope(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*testSimulator) testTopology{
		"cockroachdb": installCockroach,
		"etcd":        func(f *testSimulator) testTopology { return installEtcd(f, fiveReplicaCounts(), "east/bank-1") },
	} {
		for _, scope := range []string{"", "west", "east/bank-1"} {
			t.Run(name+"/"+scope, func(t *testing.T) {
				t.Parallel()
				forEachControllerVariant(t, func(f *testSimulator) {
					w := install(f)
					before, revisions := f.podUIDsAndRevisions()
					down := len(f.disruptedReplicas())
					f.mustRun(f.prepareRestart(w, scope, "restart"))
					after, now := f.podUIDsAndRevisions()
					restarted := 0
					for id, uid := range before {
						if again := after[id] != uid; again != parseRestartScope(t, scope).Includes(id) {
							t.Errorf("%s restarted: %t", id, again)
						} else if again {
							restarted++
						}
						if now[id] != revisions[id] {
							t.Errorf("%s changed from revision %s to %s", id, revisions[id], now[id])
						}
					}
					if n := len(f.disruptedReplicas()) - down; n != restarted {
						t.Errorf("%d restarts of %d replicas", n, restarted)
					}
					if name == "etcd" && scope != "west" && f.leaderTransferCount() == 0 {
						t.Error("the leader was restarted without a leadership transfer")
					}
					f.assertNoRestartRecorded()
					f.assertConverged(w)
				})
			})
		}
	}
}

// The plan's checks are repeated before a pod is deleted. Here the pod would return with a different revision.
func TestRestartFailsIfRevisionChanged(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		late := f.prepareRestart(installCockroach(f), "north/bank-0", "late")
		f.mutateLocked(func() { f.clusters["north"].statefulSets["bank"].currentRevision = "another" })
		if err := late.executePlan(); !errors.Is(err, rollout.ErrOutdated) || len(f.disruptedReplicas()) > 0 {
			t.Errorf("the run ended with %v, and took down %v", err, f.disruptedReplicas())
		}
	})
}

// A re-run resumes a stopped restart. A restart with another scope is refused in the meantime, unless it has --abandon-previous.
func TestStoppedRestartResumes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		before, _ := f.podUIDsAndRevisions()
		first := f.prepareRestart(w, "", "first")
		first.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindRestart) {
				close(first.stop)
			}
		}
		if err := first.executePlan(); err == nil {
			t.Fatal("the run was not stopped")
		}
		other := f.prepareRestart(w, "west", "other").plan
		if len(other.Refusals) != 1 || other.Refusals[0].Code != "restart-unfinished" {
			t.Errorf("another scope is refused with %v", other.Refusals)
		}
		down := len(f.disruptedReplicas())
		f.mustRun(f.prepareRestart(w, "", "second"))
		if n := len(f.disruptedReplicas()); n != len(before) || n == down {
			t.Errorf("%d replicas were restarted, %d of them by the first run", n, down)
		}
		f.assertNoRestartRecorded()

		second := f.prepareRestart(w, "", "third")
		second.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindRestart) {
				close(second.stop)
			}
		}
		_ = second.executePlan() // fails because it is stopped
		in, request := f.observeInput(w, "instead"), parseRestartScope(t, "north/bank-0")
		request.AbandonsPrevious = true
		f.mustRun(f.preparePlan(in, planner.BuildRestart(in, request), "instead"))
		f.assertNoRestartRecorded()
		if n := len(f.disruptedReplicas()); n != len(before)+2 {
			t.Errorf("%d replicas were restarted", n)
		}
		f.assertConverged(w)
	})
}

// Once the region is reachable, a re-run restarts its replicas and no others.
func TestRestartSkipsUnreachableRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveNodeCockroachAt(imageV1)
		w.soak = "1m"
		f.mustApply(w, "install")
		before, _ := f.podUIDsAndRevisions()
		f.mutateLocked(func() { f.setUnreachable("north", true) })
		f.mustRun(f.prepareRestart(w, "", "without"))
		if again := f.prepareRestart(w, "", "still without").plan; len(again.Steps) > 0 || len(again.Refusals) > 0 {
			t.Errorf("steps remain without the region: %v, %v", again.Steps, again.Refusals)
		}
		f.mutateLocked(func() { f.setUnreachable("north", false) })
		time.Sleep(5 * time.Minute)
		f.mustRun(f.prepareRestart(w, "", "with"))
		f.assertRestartCompleted(before)
		f.assertConverged(w)
	})
}

// An evacuated region has no replicas to restart, and keeps no record of the restart.
func TestRestartWhileEvacuated(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveMemberStaticEtcd("etcd:v3.6.1")
		f.mustApply(w, "install")
		killed := f.prepareRestart(w, "", "killed")
		killed.fault = crashPoint{"delete-pod", 2}.injectFault(faultCrashBeforeWrite)
		if err := killed.executePlan(); !killed.crashed {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		f.mustApply(w, "look")
		f.mustRun(f.prepareEvacuate(w, "r-north", "evacuate"))
		f.mustRun(f.prepareRestart(w, "", "restart"))
		f.assertNoRestartRecorded()
		f.mustRun(f.prepareRestore(w, "r-north", "restore"))
		times := map[regions.ReplicaID]int{}
		for _, id := range f.disruptedReplicas() {
			times[id]++
		}
		for id, n := range times {
			if n != 1 {
				t.Errorf("%s was taken down %d times", id, n)
			}
		}
		f.assertConverged(w)
	})
}

// A restart that finished while an evacuated region was unreachable does not apply to it after the restore. The next restart includes it.
func TestRestartIncludesRestoredRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveMemberStaticEtcd("etcd:v3.6.1")
		f.mustApply(w, "install")
		killed := f.prepareRestart(w, "", "killed")
		killed.fault = crashPoint{"delete-pod", 2}.injectFault(faultCrashBeforeWrite)
		if err := killed.executePlan(); !killed.crashed {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		f.mustApply(w, "look")
		f.mustRun(f.prepareEvacuate(w, "r-north", "evacuate"))
		f.mutateLocked(func() { f.setUnreachable("north", true) })
		f.mustRun(f.prepareRestart(w, "", "others"))
		f.mutateLocked(func() { f.setUnreachable("north", false) })
		time.Sleep(5 * time.Minute)
		f.mustRun(f.prepareRestore(w, "r-north", "restore"))
		f.assertNoRestartRecorded()
		before, _ := f.podUIDsAndRevisions()
		f.mustRun(f.prepareRestart(w, "", "next"))
		after, _ := f.podUIDsAndRevisions()
		for id, uid := range before {
			if after[id] == uid {
				t.Errorf("%s was not restarted", id)
			}
		}
	})
}

// assertRestartCompleted checks that all replicas restarted equally often. That is once, unless a run crashed after it had recorded
// completion.
func (f *testSimulator) assertRestartCompleted(before map[regions.ReplicaID]string) {
	f.t.Helper()
	times, order := map[regions.ReplicaID]int{}, f.disruptedReplicas()
	for _, id := range order {
		times[id]++
	}
	after, _ := f.podUIDsAndRevisions()
	for id, uid := range before {
		if after[id] == uid || times[id] != times[order[0]] {
			f.t.Errorf("%s has pod %s, previously %s, restarts %v\n%s", id, after[id], uid, fmt.Sprint(times), f.logTail())
		}
	}
	f.assertNoRestartRecorded()
}

// hangReplicas keeps replicas unready until they are restarted.
func (f *testSimulator) hangReplicas(replicas ...string) {
	f.mutateLocked(func() {
		for _, replica := range replicas {
			cluster, pod, _ := strings.Cut(replica, "/")
			f.clusters[cluster].pods[pod].ready = false
			f.clusters[cluster].recordChange()
		}
		f.lastExternalChange = f.now()
	})
	time.Sleep(time.Minute)
}

// Only a restart recovers hung replicas, so they go first. None waits for another, even without quorum.
func TestRestartHungReplicasFirst(t *testing.T) {
	t.Parallel()
	majority := []string{"west/bank-0", "west/bank-1", "west/bank-2", "east/bank-0", "east/bank-1", "north/bank-0"}
	hangs := [][]string{{"west/bank-1"}, {"west/bank-1", "west/bank-2"}, {"west/bank-1", "east/bank-1"}, majority}
	for _, hang := range sampling.Subset(t, 2, hangs) {
		t.Run(fmt.Sprint(len(hang), hang[len(hang)-1]), func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := installCockroach(f)
				f.hangReplicas(hang...)
				c, steps := f.prepareRestart(w, "", "restart"), []string{}
				for _, s := range c.plan.Steps {
					if s.Disruptive() {
						steps = append(steps, s.Disrupts[0].String())
					}
				}
				if len(steps) != 9 || !slices.Equal(slices.Sorted(slices.Values(steps[:len(hang)])), slices.Sorted(slices.Values(hang))) {
					t.Errorf("the plan restarts %v", steps)
				}
				f.mustRun(c)
				f.assertNoRestartRecorded()
				f.assertConverged(w)
			})
		})
	}
}

// After restarting one of two hung replicas, the user may restart the other, which the first run was only waiting for.
func TestRestartHungReplicasIndividually(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		before, _ := f.podUIDsAndRevisions()
		f.hangReplicas("west/bank-1", "west/bank-2")
		err := f.prepareRestart(w, "west/bank-1", "first").executePlan()
		stopped, _ := errors.AsType[*rollout.StoppedError](err)
		if stopped == nil || !strings.Contains(stopped.Next, "`quorate restart west/bank-2`") {
			t.Errorf("with another hung replica, the run ended with %v, next %+v", err, stopped)
		}
		f.mustRun(f.prepareRestart(w, "west/bank-2", "second"))
		after, _ := f.podUIDsAndRevisions()
		for id, uid := range before {
			if hung := id.String() == "west/bank-1" || id.String() == "west/bank-2"; hung == (after[id] == uid) {
				t.Errorf("%s had pod %s, now %s", id, uid, after[id])
			}
		}
		f.assertNoRestartRecorded()
		f.assertConverged(w)
	})
}

// With OrderedReady, a hung pod is not deleted while a lower ordinal is down, because the controller would not recreate it.
func TestRestartWithOrderedReadyPolicy(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.ordered, opts.readyBeforeInit = true, true
	runSimulation(t, opts, func(f *testSimulator) {
		w := installCockroach(f)
		before, _ := f.podUIDsAndRevisions()
		f.hangReplicas("west/bank-0", "west/bank-1")
		if err := f.prepareRestart(w, "west/bank-1", "one").executePlan(); err == nil {
			t.Error("the replica was restarted")
		}
		above := regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1}
		if now, _ := f.podUIDsAndRevisions(); now[above] != before[above] {
			t.Errorf("the replica's pod is %q", now[above])
		}
		in, request := f.observeInput(w, "both"), parseRestartScope(t, "west")
		request.AbandonsPrevious = true
		f.mustRun(f.preparePlan(in, planner.BuildRestart(in, request), "both"))
		f.assertConverged(w)
	})
}
