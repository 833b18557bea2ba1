package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// named parses the argument of `quorate restart`: empty, a cluster or a replica.
func named(t testing.TB, scope string) planner.Restart {
	t.Helper()
	if id, err := regions.ParseReplicaID(scope); err == nil {
		return planner.Restart{Cluster: id.Cluster, Replica: id}
	}
	return planner.Restart{Cluster: scope}
}

func (f *fleet) restart(w wanted, scope, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	return f.command(in, planner.BuildRestart(in, named(f.t, scope)), id)
}

func (f *fleet) pods() (uids, revisions map[regions.ReplicaID]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	uids, revisions = map[regions.ReplicaID]string{}, map[regions.ReplicaID]string{}
	for _, name := range f.names() {
		for _, p := range f.clusters[name].sortedPods() {
			uids[p.id], revisions[p.id] = p.uid, p.revision
		}
	}
	return uids, revisions
}

func (f *fleet) unrecorded() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, c := range f.clusters {
		if c.record.Restart != nil {
			f.t.Errorf("%s still records the restart %+v\n%s", name, c.record.Restart, f.tail())
		}
	}
}

// Each replica in scope restarts once, the others keep running, and no replica changes its template.
func TestRestart(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*fleet) wanted{
		"cockroachdb": installed,
		"etcd":        func(f *fleet) wanted { return installedEtcd(f, five(), "east/bank-1") },
	} {
		for _, scope := range []string{"", "west", "east/bank-1"} {
			t.Run(name+"/"+scope, func(t *testing.T) {
				t.Parallel()
				everywhere(t, func(f *fleet) {
					w := install(f)
					before, revisions := f.pods()
					down := len(f.tookDown())
					f.must(f.restart(w, scope, "restart"))
					after, now := f.pods()
					restarted := 0
					for id, uid := range before {
						if again := after[id] != uid; again != named(t, scope).Names(id) {
							t.Errorf("%s restarted: %t", id, again)
						} else if again {
							restarted++
						}
						if now[id] != revisions[id] {
							t.Errorf("%s changed from revision %s to %s", id, revisions[id], now[id])
						}
					}
					if n := len(f.tookDown()) - down; n != restarted {
						t.Errorf("%d restarts of %d replicas", n, restarted)
					}
					if name == "etcd" && scope != "west" && f.handedOver() == 0 {
						t.Error("the leader was restarted without a leadership transfer")
					}
					f.unrecorded()
					f.settled(w)
				})
			})
		}
	}
}

// The plan's checks are repeated before a pod is deleted. Here the pod would return with a different revision.
func TestRestartOfWhatHasChanged(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		late := f.restart(installed(f), "north/bank-0", "late")
		f.do(func() { f.clusters["north"].sets["bank"].current = "another" })
		if err := late.execute(); !errors.Is(err, rollout.ErrOutdated) || len(f.tookDown()) > 0 {
			t.Errorf("the run ended with %v, and took down %v", err, f.tookDown())
		}
	})
}

// A re-run resumes a stopped restart. A restart with another scope is refused in the meantime, unless it has --abandon-previous.
func TestStoppedRestarts(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		before, _ := f.pods()
		first := f.restart(w, "", "first")
		first.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindRestart) {
				close(first.stop)
			}
		}
		if err := first.execute(); err == nil {
			t.Fatal("the run was not stopped")
		}
		other := f.restart(w, "west", "other").plan
		if len(other.Refusals) != 1 || other.Refusals[0].Code != "restart-unfinished" {
			t.Errorf("another scope is refused with %v", other.Refusals)
		}
		down := len(f.tookDown())
		f.must(f.restart(w, "", "second"))
		if n := len(f.tookDown()); n != len(before) || n == down {
			t.Errorf("%d replicas were restarted, %d of them by the first run", n, down)
		}
		f.unrecorded()

		second := f.restart(w, "", "third")
		second.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindRestart) {
				close(second.stop)
			}
		}
		_ = second.execute() // fails because it is stopped
		in, wish := f.input(w, "instead"), named(t, "north/bank-0")
		wish.Instead = true
		f.must(f.command(in, planner.BuildRestart(in, wish), "instead"))
		f.unrecorded()
		if n := len(f.tookDown()); n != len(before)+2 {
			t.Errorf("%d replicas were restarted", n)
		}
		f.settled(w)
	})
}

// Once the region is reachable, a re-run restarts its replicas and no others.
func TestRestartWithoutARegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := inFives(imageOne)
		w.soak = "1m"
		f.mustApply(w, "install")
		before, _ := f.pods()
		f.do(func() { f.silence("north", true) })
		f.must(f.restart(w, "", "without"))
		if again := f.restart(w, "", "still without").plan; len(again.Steps) > 0 || len(again.Refusals) > 0 {
			t.Errorf("steps remain without the region: %v, %v", again.Steps, again.Refusals)
		}
		f.do(func() { f.silence("north", false) })
		time.Sleep(5 * time.Minute)
		f.must(f.restart(w, "", "with"))
		f.once(before)
		f.settled(w)
	})
}

// An evacuated region has no replicas to restart, and keeps no record of the restart.
func TestRestartWhileEvacuated(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := inFive("etcd:v3.6.1")
		f.mustApply(w, "install")
		killed := f.restart(w, "", "killed")
		killed.fault = crashPoint{"delete-pod", 2}.at(crashBefore)
		if err := killed.execute(); !killed.dead {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		f.mustApply(w, "look")
		f.must(f.evacuate(w, "r-north", "evacuate"))
		f.must(f.restart(w, "", "restart"))
		f.unrecorded()
		f.must(f.restore(w, "r-north", "restore"))
		times := map[regions.ReplicaID]int{}
		for _, id := range f.tookDown() {
			times[id]++
		}
		for id, n := range times {
			if n != 1 {
				t.Errorf("%s was taken down %d times", id, n)
			}
		}
		f.settled(w)
	})
}

// A restart that finished while an evacuated region was unreachable does not apply to it after the restore. The next restart includes it.
func TestRestartAfterAnEvacuation(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := inFive("etcd:v3.6.1")
		f.mustApply(w, "install")
		killed := f.restart(w, "", "killed")
		killed.fault = crashPoint{"delete-pod", 2}.at(crashBefore)
		if err := killed.execute(); !killed.dead {
			t.Fatalf("the run was not killed, and ended with %v", err)
		}
		f.mustApply(w, "look")
		f.must(f.evacuate(w, "r-north", "evacuate"))
		f.do(func() { f.silence("north", true) })
		f.must(f.restart(w, "", "others"))
		f.do(func() { f.silence("north", false) })
		time.Sleep(5 * time.Minute)
		f.must(f.restore(w, "r-north", "restore"))
		f.unrecorded()
		before, _ := f.pods()
		f.must(f.restart(w, "", "next"))
		after, _ := f.pods()
		for id, uid := range before {
			if after[id] == uid {
				t.Errorf("%s was not restarted", id)
			}
		}
	})
}

// once checks that all replicas restarted equally often. That is once, unless a run crashed after it had recorded completion.
func (f *fleet) once(before map[regions.ReplicaID]string) {
	f.t.Helper()
	times, order := map[regions.ReplicaID]int{}, f.tookDown()
	for _, id := range order {
		times[id]++
	}
	after, _ := f.pods()
	for id, uid := range before {
		if after[id] == uid || times[id] != times[order[0]] {
			f.t.Errorf("%s has pod %s, previously %s, restarts %v\n%s", id, after[id], uid, fmt.Sprint(times), f.tail())
		}
	}
	f.unrecorded()
}

// hang keeps replicas unready until they are restarted.
func (f *fleet) hang(replicas ...string) {
	f.do(func() {
		for _, replica := range replicas {
			cluster, pod, _ := strings.Cut(replica, "/")
			f.clusters[cluster].pods[pod].ready = false
			f.clusters[cluster].touch()
		}
		f.lastForeignChange = f.now()
	})
	time.Sleep(time.Minute)
}

// Only a restart recovers hung replicas, so they go first. None waits for another, even without quorum.
func TestRestartOfReplicasThatHang(t *testing.T) {
	t.Parallel()
	most := []string{"west/bank-0", "west/bank-1", "west/bank-2", "east/bank-0", "east/bank-1", "north/bank-0"}
	for _, hang := range [][]string{{"west/bank-1"}, {"west/bank-1", "west/bank-2"}, {"west/bank-1", "east/bank-1"}, most} {
		t.Run(fmt.Sprint(len(hang), hang[len(hang)-1]), func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				w := installed(f)
				f.hang(hang...)
				c, steps := f.restart(w, "", "restart"), []string{}
				for _, s := range c.plan.Steps {
					if s.Disruptive() {
						steps = append(steps, s.Disrupts[0].String())
					}
				}
				if len(steps) != 9 || !slices.Equal(slices.Sorted(slices.Values(steps[:len(hang)])), slices.Sorted(slices.Values(hang))) {
					t.Errorf("the plan restarts %v", steps)
				}
				f.must(c)
				f.unrecorded()
				f.settled(w)
			})
		})
	}
}

// After restarting one of two hung replicas, the user may restart the other, which the first run was only waiting for.
func TestRestartOneAfterTheOther(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		before, _ := f.pods()
		f.hang("west/bank-1", "west/bank-2")
		err := f.restart(w, "west/bank-1", "first").execute()
		stopped, _ := errors.AsType[*rollout.Stopped](err)
		if stopped == nil || !strings.Contains(stopped.Next, "`quorate restart west/bank-2`") {
			t.Errorf("with another hung replica, the run ended with %v, next %+v", err, stopped)
		}
		f.must(f.restart(w, "west/bank-2", "second"))
		after, _ := f.pods()
		for id, uid := range before {
			if hung := id.String() == "west/bank-1" || id.String() == "west/bank-2"; hung == (after[id] == uid) {
				t.Errorf("%s had pod %s, now %s", id, uid, after[id])
			}
		}
		f.unrecorded()
		f.settled(w)
	})
}

// With OrderedReady, a hung pod is not deleted while a lower ordinal is down, because the controller would not recreate it.
func TestRestartInOrder(t *testing.T) {
	t.Parallel()
	opts := defaults()
	opts.ordered, opts.selfReady = true, true
	simulate(t, opts, func(f *fleet) {
		w := installed(f)
		before, _ := f.pods()
		f.hang("west/bank-0", "west/bank-1")
		if err := f.restart(w, "west/bank-1", "one").execute(); err == nil {
			t.Error("the replica was restarted")
		}
		above := regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 1}
		if now, _ := f.pods(); now[above] != before[above] {
			t.Errorf("the replica's pod is %q", now[above])
		}
		in, wish := f.input(w, "both"), named(t, "west")
		wish.Instead = true
		f.must(f.command(in, planner.BuildRestart(in, wish), "both"))
		f.settled(w)
	})
}
