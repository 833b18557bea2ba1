package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// broke clears the recorded invariant violations, and reports whether one of them contained the text.
func (f *fleet) broke(text string) (found bool) {
	f.do(func() {
		found = slices.ContainsFunc(f.violations, func(v string) bool { return strings.Contains(v, text) })
		f.violations = nil
	})
	return found
}

func (f *fleet) waiting(id regions.ReplicaID) (why string) {
	f.look(func() { why = f.clusters[id.Cluster].pods[id.Pod()].waiting })
	return why
}

// Two members with empty volumes that cannot reach the third bootstrap a second cluster with static membership. With dynamic membership
// they exit with an error.
func TestTwoEmptyDisks(t *testing.T) {
	emptied := func(f *fleet, w wanted) {
		f.mustApply(w, "install")
		f.lose("north", true)
		f.wipe(bankIn("east", 0), bankIn("west", 0))
	}
	scenarios(t, map[string]func(*fleet){
		"static": func(f *fleet) {
			if emptied(f, wantEtcd(etcdOne)); !f.broke("second database") {
				f.t.Errorf("no second database was bootstrapped\n%s", f.tail())
			}
		},
		"dynamic": func(f *fleet) {
			emptied(f, threeMembers())
			_ = f.apply(threeMembers(), "without north")
			f.lose("north", false)
			_ = f.apply(threeMembers(), "with north")
			_ = f.replace(threeMembers(), bankIn("east", 0), "replace").execute()
			time.Sleep(10 * time.Minute)
			if east, west := f.waiting(bankIn("east", 0)), f.waiting(bankIn("west", 0)); east != crashLoop || west != crashLoop {
				f.t.Errorf("the pods wait for %q and %q\n%s", east, west, f.tail())
			}
		},
	})
}

// A replica with an unusable volume stays down, whatever is applied, until it is replaced.
func TestReplace(t *testing.T) {
	id := bankIn("east", 0)
	type mishap struct {
		happens func(*fleet)
		kept    int
	}
	all := map[string]func(*fleet){}
	for how, m := range map[string]mishap{
		"healthy":      {func(*fleet) {}, 1},
		"lost":         {func(f *fleet) { f.losesVolume(id) }, 0},
		"damaged":      {func(f *fleet) { f.spoils(id, func(v *volume) { v.damaged = true }) }, 1},
		"node is gone": {func(f *fleet) { f.spoils(id, func(v *volume) { v.nodeGone = "node-7" }) }, 1},
		"emptied":      {func(f *fleet) { f.wipe(id) }, -1},
	} {
		for name, w := range map[string]wanted{"etcd": threeMembers(), "cockroachdb": fiveNodes()} {
			if how == "healthy" && name == "etcd" {
				w = fiveMembers()
			}
			all[name+" "+how] = func(f *fleet) {
				f.mustApply(w, "install")
				m.happens(f)
				_ = f.apply(w, "meanwhile")
				if f.etcd() != nil && how != "healthy" && f.waiting(id) == "" {
					f.t.Errorf("the replica came back\n%s", f.tail())
				}
				f.must(f.replace(w, id, "replace"))
				f.regrouped(w, m.kept)
				f.undisturbed(id)
			}
		}
	}
	scenarios(t, all)
}

// Several volumes, or a whole cluster, are lost at once. The replicas are replaced sequentially.
func TestReplaceOfSeveral(t *testing.T) {
	first, second := bankIn("east", 0), bankIn("east", 1)
	lost := func(w wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			f.losesVolume(first)
			f.losesVolume(second)
			f.isRefused(f.replace(w, bankIn("west", 0), "a healthy one"), "breaks-promise")
			f.replaceAll(w, "replace", second, first)
			f.mustApply(w, "rest")
			f.regrouped(w, 0)
		}
	}
	rebuilt := func(w wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			f.rebuild("east", "second")
			if f.must(f.says(w, "said", "east")); f.clusters["east"].state().MemberList.Missing() {
				f.t.Errorf("east has no member list\n%s", f.tail())
			}
			for _, r := range w.topology(f.t).Replicas() {
				if r.ID.Cluster == "east" {
					f.replaceAll(w, "replace", r.ID)
				}
			}
			f.mustApply(w, "rest")
			f.regrouped(w, 0)
			f.undisturbed()
		}
	}
	scenarios(t, map[string]func(*fleet){
		"etcd": lost(fiveMembers()), "cockroachdb": lost(sevenNodes()), "rebuilt etcd": rebuilt(fiveMembers()),
		"rebuilt etcd by zone": rebuilt(zoned(fiveMembers(), five())), "rebuilt cockroachdb": rebuilt(fiveNodes()),
	})
}

// The member list stays in bootstrap mode until every initial member has started or been replaced.
func TestFounderThatNeverStarted(t *testing.T) {
	id, w := bankIn("north", 0), threeMembers()
	begun := func(f *fleet) {
		f.killedWhen(f.prepare(w, "install"), func() bool { return f.clusters["east"].pods[id.Pod()] != nil })
		f.do(func() { f.clusters["north"].provide(id).volume.damaged = true })
		if err := f.apply(w, "again"); err == nil || !f.clusters["north"].state().MemberList.Founds() {
			f.t.Errorf("the run ended with %v, and the member list is %+v", err, f.clusters["north"].list)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"starts later": func(f *fleet) {
			begun(f)
			f.do(func() { f.diskOf(id).damaged = false })
			time.Sleep(5 * time.Minute)
			f.mustApply(w, "rest")
			f.regrouped(w, 0)
		},
		"is replaced": func(f *fleet) {
			begun(f)
			f.must(f.replace(w, id, "replace"))
			f.mustApply(w, "rest")
			f.regrouped(w, 1)
		},
	})
}

// A member list that is missing or still open is closed before any other step.
func TestListsAreClosedFirst(t *testing.T) {
	w := fiveMembers()
	mended := func(spoil func(*fleet, *cluster), next func(*fleet) *command) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			f.do(func() { spoil(f, f.clusters["east"]) })
			time.Sleep(time.Minute)
			c := next(f)
			if len(c.plan.Steps) == 0 || c.plan.Steps[0].Kind != planner.KindList {
				f.t.Errorf("unexpected first step: %v, refused with %v", c.plan.Steps, c.plan.Refusals)
			}
			f.must(c)
			time.Sleep(time.Minute)
			f.regrouped(w, 0)
		}
	}
	missing := func(_ *fleet, c *cluster) { c.list = regions.MemberList{} }
	stuck := func(f *fleet, c *cluster) { missing(f, c); f.byHand("east", 0) }
	open := func(f *fleet, c *cluster) { c.setList(kustomize.FoundingList(f.topology, w.loadProfile(f.t))) }
	apply := func(f *fleet) *command { return f.prepare(w, "next") }
	restart := func(f *fleet) *command { return f.restart(w, "east/bank-1", "next") }
	scenarios(t, map[string]func(*fleet){
		"missing": mended(missing, apply), "a pod waits for the list": mended(stuck, apply), "open": mended(open, apply),
		"missing before a restart": mended(missing, restart), "open before a restart": mended(open, restart),
	})
}
