package fleet

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// rebuild replaces a Kubernetes cluster with an empty one of the same name, which is indistinguishable from an unrelated cluster.
func (f *fleet) rebuild(name, uid string) {
	f.do(func() {
		c := f.clusters[name]
		for _, p := range c.sortedPods() {
			f.takenDown(p, "hand")
			p.terminating, p.gone = true, true
			f.played.left(p.id)
			p.publish()
		}
		for _, s := range c.sets {
			s.spec.replicas, s.seen.replicas = 0, 0 // so that its controller creates no more pods
		}
		clear(c.sets)
		clear(c.pods)
		c.eraseClaims()
		clear(c.volumes)
		c.list = regions.MemberList{}
		clear(c.objects)
		c.record, c.lease, c.term, c.namespace = regions.Record{}, lease{}, regions.Term{}, false
		c.nameServer, c.certificates, c.uid = simNameServer{}, nil, uid
		f.lastForeignChange = f.now()
		c.touch()
	})
}

// says prepares an apply with --rebuilt.
func (f *fleet) says(w wanted, id string, rebuilt ...string) *command {
	f.t.Helper()
	in := f.input(w, id)
	in.Rebuilt = map[string]string{}
	for _, cluster := range rebuilt {
		in.Rebuilt[cluster] = ""
	}
	return f.command(in, planner.Build(in), id)
}

func refusedWith(c *command) []string {
	var out []string
	for _, r := range c.plan.Refusals {
		out = append(out, r.Code)
	}
	return out
}

// known checks that every state ConfigMap records the current UIDs of all clusters.
func (f *fleet) known() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	uids := map[string]string{}
	for name, c := range f.clusters {
		uids[name] = c.uid
	}
	for name, c := range f.clusters {
		if !maps.Equal(c.record.Clusters, uids) {
			f.t.Errorf("%s records %v, want %v", name, c.record.Clusters, uids)
		}
	}
}

// A rebuilt cluster is refused until it is confirmed with --rebuilt. Its replicas are then recreated, and later runs need no flag.
func TestRebuilt(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.rebuild("east", "second")
		if got := refusedWith(f.prepare(w, "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Fatalf("refused with %v", got)
		}
		f.must(f.says(w, "said", "east"))
		f.settled(w)
		f.known()
		time.Sleep(time.Minute)
		if again := f.says(w, "once more", "east").plan; !again.Empty() {
			t.Errorf("re-run: %v, refused with %v", again.Steps, again.Refusals)
		}
		f.rebuild("east", "third") // this needs a new confirmation
		if got := refusedWith(f.prepare(w, "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Fatalf("refused with %v", got)
		}
		f.must(f.says(w, "said again", "east"))
		f.settled(w)
		f.known()
	})
}

// After a crash at any write, a re-run resumes. It needs no --rebuilt once a majority of clusters has recorded the confirmation.
func TestRebuiltAfterACrash(t *testing.T) {
	t.Parallel()
	stride := sampling.Size(t, 30, 2)
	for first, says := range []bool{true, false} {
		for at, ended := 1+first, false; !ended; at += stride {
			simulate(t, defaults(), func(f *fleet) {
				w := installed(f)
				f.rebuild("east", "second")
				c := f.says(w, "killed", "east")
				c.fault = func(_ string, n int) fault {
					if n == at {
						return crashAfter
					}
					return fine
				}
				if ended = c.execute() == nil; ended {
					return
				}
				time.Sleep(2 * leaseTTL)
				again := f.prepare(w, "again")
				if says || len(f.clusters["west"].record.Rebuilt)+len(f.clusters["north"].record.Rebuilt) < 2 {
					if got := refusedWith(again); !says && !slices.Equal(got, []string{"wrong-cluster"}) {
						t.Errorf("killed at write %d, before a majority recorded the rebuild: refused with %v", at, got)
					}
					again = f.says(w, "said again", "east")
				}
				f.must(again)
				f.settled(w)
				f.known()
			})
		}
	}
}

// A cluster that was unreachable while another was rebuilt still records the previous UID. That causes no refusal and no repair, and the
// next run corrects it.
func TestRebuiltWhileOthersWereSilent(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		former := cloneRecord(f.clusters["north"].record)
		f.rebuild("east", "second")
		f.must(f.says(w, "said", "east"))
		f.do(func() { f.clusters["north"].record = former })
		c := f.prepare(w, "mends")
		if len(c.plan.Steps) != 1 || c.plan.Steps[0].ID != "north/apply" {
			t.Errorf("the next plan has steps: %v", c.plan.Steps)
		}
		f.must(c)
		f.known()
		f.settled(w)
	})
}

// A rebuilt cluster has lost the lock quorum's voter list. If too few reachable clusters have it, the user must confirm with
// --exclude-region that no other run is active.
func TestRebuiltHasForgottenTheLock(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.rebuild("east", "second")
		f.silence("north", true)
		in := f.input(w, "alone")
		in.Rebuilt = map[string]string{"east": ""}
		if got := refusedWith(f.command(in, planner.Build(in), "alone")); !slices.Equal(got, []string{"no-majority"}) {
			t.Errorf("refused with %v", got)
		}
		in.Without = []string{"r-north"}
		if got := refusedWith(f.command(in, planner.Build(in), "without")); len(got) > 0 {
			t.Errorf("without north: refused with %v", got)
		}
	})
}

// The other regions continue without the evacuated one, which returns on a restore with --rebuilt.
func TestRebuiltAfterAnEvacuation(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.must(f.evacuate(w, "r-east", "evacuate"))
		f.rebuild("east", "second")
		if meanwhile := f.prepare(w, "meanwhile").plan; !meanwhile.Empty() {
			t.Errorf("the apply plan is not empty: %v, refused with %v", meanwhile.Steps, meanwhile.Refusals)
		}
		if got := refusedWith(f.says(w, "too early", "east")); !slices.Equal(got, []string{"not-rebuilt"}) {
			t.Errorf("an apply with --rebuilt is refused with %v", got)
		}
		if got := refusedWith(f.restore(w, "r-east", "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Errorf("refused with %v", got)
		}
		in := f.input(w, "restore")
		in.Returns, in.Rebuilt = []string{"r-east"}, map[string]string{"east": ""}
		f.must(f.command(in, planner.Build(in), "restore"))
		f.settled(w)
		f.known()
	})
}

// The replica count is reduced before an interrupted recovery resumes. The missing replicas are no longer members.
func TestRebuiltWithFewerReplicas(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.rebuild("east", "second")
		c := f.says(w, "killed", "east")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "east/scale/bank-1" {
				close(c.stop)
			}
		}
		if err := c.execute(); err == nil {
			t.Fatal("the run was not stopped")
		}
		w.replicas = map[string]int{"east": 2, "west": 3, "north": 3}
		// Its data has been replicated elsewhere by now.
		f.do(func() { delete(f.database.members, regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 2}) })
		f.mustApply(w, "fewer")
		f.settled(w)
		if left := f.clusters["east"].record.Returning; len(left) > 0 {
			t.Errorf("still recorded as replicas to restore: %v", left)
		}
	})
}

// A destroy does not require the rebuilt cluster to be recovered first.
func TestDestroyRebuilt(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.rebuild("east", "second")
		in := f.input(w, "destroy")
		if got := refusedWith(f.command(in, planner.BuildDestroy(in, true), "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Errorf("refused with %v", got)
		}
		in.Rebuilt = map[string]string{"east": ""}
		f.must(f.command(in, planner.BuildDestroy(in, true), "destroy"))
		if pods, claims, records, objects := f.left(); pods+claims+records+len(objects) > 0 {
			t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, claims, records, objects)
		}
	})
}

// Static members would vote again under their previous identity, but without their data.
func TestRebuiltMembersStayRefused(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installedEtcd(f, five(), "west/bank-0")
		f.rebuild("east", "second")
		if got := refusedWith(f.says(w, "said", "east")); !slices.Equal(got, []string{"member-lost-its-data"}) {
			t.Errorf("refused with %v", got)
		}
	})
}

func TestRehearsalOfARebuiltCluster(t *testing.T) {
	t.Parallel()
	w := want(imageOne)
	model := func(uids map[string]string) *fleet {
		return &fleet{Fleet: New(w.topology(t), Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second, UIDs: uids}), t: t}
	}
	run := func(f *fleet, in planner.Input, plan *planner.Plan) {
		t.Helper()
		if err := f.Run(context.Background(), in, plan, "run", func(rollout.Event) {}); err != nil {
			t.Fatal(err)
		}
	}
	live := model(nil)
	in := live.input(w, "install")
	run(live, in, planner.Build(in))
	live.rebuild("east", "second")
	in = live.input(w, "said")
	in.Rebuilt = map[string]string{"east": ""}
	saved := planner.Save(planner.Build(in), in)

	again := model(UIDs(saved))
	former, _ := Former(saved, in)
	former = again.Observe(former)
	run(again, former, planner.Build(former))
	run(again, again.Observe(in), saved.Plan)
	if broken := again.Broken(); len(broken) > 0 {
		t.Errorf("the saved plan violated invariants: %q", broken)
	}
}
