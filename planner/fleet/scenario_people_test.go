package fleet

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A paused run takes no replica down until it is resumed, even if that takes longer than any timeout. It also waits in a region that
// requires approval.
func TestPeopleKeepARunWaiting(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-north"} }
		c := f.prepare(two, "update")
		say := func(pause bool) {
			f.do(func() { // only one cluster records it, as if the others were unreachable
				f.clusters["north"].record.Control.Pause = &regions.Pause{On: pause, By: "somebody", At: f.now()}
			})
		}
		resumed, approved := false, false
		c.on = func(e rollout.Event) {
			switch {
			case e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2":
				f.clock.Go(func() {
					say(true)
					if f.clock.Wait(c.ctx, nil, 2*time.Hour) {
						resumed = true
						say(false)
					}
				})
			case e.Type == rollout.EventStepDone && e.Step == "east/partition/bank-0":
				f.clock.Go(func() {
					if f.clock.Wait(c.ctx, nil, time.Hour) {
						approved = true
						f.approve([]string{"r-north"}, "update")
					}
				})
			case e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-1" && !resumed:
				t.Error("a paused run continued")
			case e.Type == rollout.EventStepDone && e.Cluster == "north" && e.Kind == "partition" && !approved:
				t.Error("a region was updated without approval")
			}
		}
		if err := c.execute(); err != nil {
			t.Fatalf("%s\n%s", account(err), f.tail())
		}
		f.settled(two)
		if !resumed || !approved {
			t.Errorf("resumed: %t, approved: %t", resumed, approved)
		}
	})
}

func TestApprovalOfOneRegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-west", "r-east"} }
		f.approve([]string{"r-west"}, "update")
		c := f.prepare(two, "update")
		waited := ""
		c.on = func(e rollout.Event) {
			if e.Awaits == rollout.AwaitsApproval && waited == "" {
				waited = e.Cluster
				f.clock.Go(func() { f.approve([]string{"r-west", "r-east"}, "update") })
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if waited != "east" {
			t.Errorf("the run waited for approval in %q", waited)
		}
	})
}

// pauses records a pause in one cluster's state ConfigMap.
func (f *fleet) pauses() {
	f.clusters["north"].record.Control.Pause = &regions.Pause{On: true, By: "somebody", At: f.now()}
}

// A pause prevents drills and evacuations from taking replicas down, even if it comes after they started.
func TestPauseStopsDrills(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*fleet, wanted) *command{
		"drill":      func(f *fleet, w wanted) *command { return f.failover(w, "drill") },
		"evacuation": func(f *fleet, w wanted) *command { return f.evacuate(w, "r-east", "evacuation") },
	} {
		simulate(t, defaults(), func(f *fleet) {
			w := installed(f)
			c := prepare(f, w)
			f.after(time.Second, f.pauses)
			if err := c.execute(); err == nil || len(f.clusters["east"].pods) != w.replicas["east"] {
				t.Errorf("%s: %d replicas are left, %v", name, len(f.clusters["east"].pods), err)
			}
			if refused := prepare(f, w).plan.Refusals; len(refused) == 0 || !slices.ContainsFunc(refused, func(r planner.Refusal) bool {
				return r.Code == "paused"
			}) {
				t.Errorf("%s: refused with %v", name, refused)
			}
		})
	}
}

// A drill restores its replicas even while the deployment is paused, and restoring an evacuated region needs no approval.
func TestNothingKeepsReplicasAway(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-east"} }
		waits := func(e rollout.Event) {
			if e.Awaits != "" {
				t.Errorf("the run waits: %+v", e)
			}
		}
		f.must(f.evacuate(w, "r-east", "evacuate"))
		restore := f.restore(w, "r-east", "restore")
		restore.on = waits
		f.must(restore)
		drill := f.failover(w, "drill")
		f.after(4*time.Minute, f.pauses)
		drill.on = waits
		f.must(drill)
		if left := len(f.clusters["east"].pods); left != w.replicas["east"] {
			t.Errorf("%d replicas were restored", left)
		}
	})
}
