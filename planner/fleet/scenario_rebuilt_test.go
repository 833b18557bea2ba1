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

// rebuild makes a Kubernetes cluster anew, under the same name. Nothing is in it, and it cannot be told apart from an
// entirely different one.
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
			s.spec.replicas, s.seen.replicas = 0, 0 // its controller makes none any more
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

// says prepares a run with which somebody says that clusters were rebuilt.
func (f *fleet) says(w wanted, id string, rebuilt ...string) *command {
	f.t.Helper()
	in := f.input(w, id)
	in.Rebuilt = map[string]string{}
	for _, cluster := range rebuilt {
		in.Rebuilt[cluster] = ""
	}
	return f.command(in, planner.Build(in), id)
}

// refusedWith returns the codes for which a plan may not run.
func refusedWith(c *command) []string {
	var out []string
	for _, r := range c.plan.Refusals {
		out = append(out, r.Code)
	}
	return out
}

// known checks that every cluster has the UIDs of all others on record.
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

// A rebuilt cluster is refused until somebody says that it was rebuilt. Then its replicas come back, and nobody has to
// say it again.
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
		f.rebuild("east", "third") // which takes another word
		if got := refusedWith(f.prepare(w, "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Fatalf("refused with %v", got)
		}
		f.must(f.says(w, "said again", "east"))
		f.settled(w)
		f.known()
	})
}

// A run that was killed at any write goes on when the command is given again. The cluster need not be named as rebuilt
// again once most of the others have that on record.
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

// A cluster that was silent while another one was replaced has the former UID on record. That refuses nothing, brings
// nothing back, and is mended by the next run.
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

// A rebuilt cluster has forgotten who decides on the lock. If too few clusters remember, somebody has to say that no
// other run is under way.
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

// The region was evacuated before its cluster was rebuilt. The others go on without it, and it comes back when a person
// says so.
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

// Fewer replicas are wanted by the time that a run goes on which was bringing them back: the missing ones are no longer
// members.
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
		// its data has copies elsewhere by now
		f.do(func() { delete(f.database.members, regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 2}) })
		f.mustApply(w, "fewer")
		f.settled(w)
		if left := f.clusters["east"].record.Returning; len(left) > 0 {
			t.Errorf("still recorded as replicas to restore: %v", left)
		}
	})
}

// A deployment can be taken out of its clusters although one of them was rebuilt. Nothing has to be brought back first.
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

// Members with a fixed list would vote again under their former identity.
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

// A saved plan that brings a rebuilt cluster back can be rehearsed.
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
