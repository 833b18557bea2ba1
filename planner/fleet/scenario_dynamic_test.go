package fleet

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Operations other than membership changes also work with a member list that quorate maintains.
func TestLifeWithAListOfMembers(t *testing.T) {
	w := fiveMembers()
	lives := func(through func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			through(f)
			f.must(f.prepare(w, "afterwards"))
			f.regrouped(w, 0)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"StatefulSets are deleted": lives(func(f *fleet) { f.deletes("east", "west", "north") }),
		"a region is evacuated": lives(func(f *fleet) {
			f.must(f.evacuate(w, "r-east", "away"))
			f.must(f.restore(w, "r-east", "back"))
		}),
		"destroyed":               lives(func(f *fleet) { f.mustDestroy(w, "destroy", false) }),
		"destroyed with its data": lives(func(f *fleet) { f.mustDestroy(w, "destroy", true) }),
		"a broken image":          lives(func(f *fleet) { _ = f.apply(w.at(imageBad), "bad") }),
		"an update without a region": lives(func(f *fleet) {
			f.lose("north", true)
			f.must(f.prepare(w.at(etcdTwo), "update"))
			f.lose("north", false)
			time.Sleep(time.Minute)
		}),
	})
}

// A second failure occurs while a member is partially added or removed.
func TestMishapsHalfway(t *testing.T) {
	halfway := func(from, to wanted, when func(*entry) bool, mishap func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			f.killedWhen(f.prepare(to, "killed"), f.anyMember(when))
			mishap(f)
			f.must(f.prepare(to, "again"))
			f.regrouped(to, -1)
		}
	}
	three, five, follows := threeMembers(), fiveMembers(), func(e *entry) bool { return e.learner && e.reported }
	seven, fewer := sevenNodes(), fiveNodes()
	forgets := func(f *fleet) {
		f.do(func() {
			for _, c := range f.clusters {
				c.record.Moves = nil
			}
		})
	}
	replaced := func(w wanted, id regions.ReplicaID, lose func(*fleet, regions.ReplicaID)) func(*fleet) {
		return func(f *fleet) {
			lose(f, id)
			_ = f.apply(w, "meanwhile")
			f.must(f.replace(w, id, "replace"))
		}
	}
	wipe, west := func(f *fleet, id regions.ReplicaID) { f.wipe(id) }, bankIn("west", 0)
	scenarios(t, map[string]func(*fleet){
		"the learner's volume is wiped":                  halfway(three, five, follows, replaced(five, bankIn("west", 1), wipe)),
		"the volume of the learner's neighbour is wiped": halfway(three, five, follows, replaced(five, west, wipe)),
		"volume lost before the membership change": func(f *fleet) {
			f.mustApply(three, "install")
			f.killedWhen(f.prepare(five, "killed"), func() bool { return len(f.clusters["west"].record.Moves) > 0 })
			replaced(five, west, wipe)(f)
			f.must(f.prepare(five, "again"))
			f.regrouped(five, 1)
		},
		"volume lost during a removal":             halfway(five, three, isGone, replaced(three, west, (*fleet).losesVolume)),
		"volume lost during a decommission":        halfway(seven, fewer, isLeaving, replaced(fewer, west, (*fleet).losesVolume)),
		"a decommissioning node loses its volume":  halfway(seven, fewer, isLeaving, func(f *fleet) { f.losesVolume(bankIn("east", 2)) }),
		"a decommissioning node's volume is wiped": halfway(seven, fewer, isLeaving, func(f *fleet) { f.wipe(bankIn("east", 2)) }),
		"recorded join is lost":                    halfway(three, five, isLearner, forgets),
		"recorded removal is lost":                 halfway(five, three, isGone, forgets),
		"recorded decommission is lost":            halfway(seven, fewer, isLeaving, forgets),
	})
}

// A replace crashes before it changes its replica, and another replica loses its volume. The survival goal now forbids taking the first
// one down, so the second is replaced first.
func TestLostDiskBeforeAnUntouchedOne(t *testing.T) {
	first, lost := bankIn("east", 1), bankIn("west", 0)
	overtakes := func(w wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			f.killedWhen(f.replace(w, first, "killed"), func() bool { return len(f.clusters["east"].record.Moves) > 0 })
			f.isRefused(f.replace(w, lost, "a healthy one"), "members-moving")
			f.losesVolume(lost)
			f.isRefused(f.replace(w, first, "too early"), "breaks-promise")
			f.must(f.replace(w, lost, "lost"))
			f.must(f.replace(w, first, "again"))
			f.regrouped(w, 1)
		}
	}
	scenarios(t, map[string]func(*fleet){"etcd": overtakes(fiveMembers()), "cockroachdb": overtakes(sevenNodes())})
}

// A topology file without `membership: dynamic` would remove the protection against bootstrapping a second cluster.
func TestFixedListComesBack(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		warns := func(w wanted) bool {
			return strings.Contains(strings.Join(f.prepare(w, "next").plan.Notes, " "), "back to a static member list")
		}
		static := wantEtcd(etcdOne)
		if f.mustApply(static, "install"); warns(static.at(etcdTwo)) {
			t.Error("a static etcd gets the note about returning to a static member list")
		}
		if f.mustApply(threeMembers(), "dynamic"); !warns(static) || warns(threeMembers().at(etcdTwo)) {
			t.Errorf("without the field, the notes are %q", f.prepare(static, "next").plan.Notes)
		}
	})
}

// A learner has no vote, so the plan, like the status, reports the same fault tolerance as before it joined.
func TestPromiseBesideALearner(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(threeMembers(), "install")
		f.killedWhen(f.prepare(fiveMembers(), "killed"), f.anyMember(func(e *entry) bool { return e.learner && e.reported }))
		for _, w := range []wanted{threeMembers(), fiveMembers()} {
			p := f.prepare(w, "again").plan.Promise
			if !p.AtRest.Survives[regions.FailureRegion] || !p.Now.Survives[regions.FailureRegion] {
				t.Errorf("steady state %s, now %s", p.AtRest, p.Now)
			}
		}
	})
}

// Once a replica's previous member is removed, the database has one voter fewer. The replica must not also count as a voter that is down.
func TestQuorumWhileOneIsReplaced(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, id := threeMembers(), bankIn("north", 0)
		f.mustApply(w, "install")
		f.losesVolume(id)
		f.killedWhen(f.replace(w, id, "killed"), f.anyMember(isGone))
		in := f.input(w, "status")
		var states []regions.ClusterState
		for _, o := range in.Observed {
			states = append(states, o.State)
		}
		twoVoters := []regions.Replication{{Of: "the member list", Voters: 2}}
		if now := planner.ExposureShown(twoVoters, in.Topology, states, nil); now.Slack != 0 {
			t.Errorf("two of two voters are up, but got %s", now)
		}
	})
}

// The second member to be removed fails after planning. Removing the first would leave no quorum margin, so the run times out, and the
// next run removes the failed member first.
func TestAnotherLeaverFails(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(fiveMembers(), "install")
		c := f.prepare(threeMembers(), "fewer")
		f.losesVolume(c.plan.Removed()[1])
		if err := c.execute(); err == nil || f.anyMember(isGone)() {
			t.Errorf("the removal started, but ended with %v\n%s", err, f.tail())
		}
		f.must(f.prepare(threeMembers(), "again"))
		f.regrouped(threeMembers(), 1)
	})
}

// If the database cannot list its members, a volume can still be replaced, but a scale-down is refused.
func TestMembersThatCannotBeListed(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, id := sevenNodes(), bankIn("east", 0)
		w.profile = func(p *kustomize.Profile) { p.Members = kustomize.Members{} }
		f.mustApply(w, "install")
		f.isRefused(f.prepare(w.with(2, 2, 1), "fewer"), "scale-in")
		f.must(f.replace(w, id, "replace"))
		f.settled(w)
		if kept := f.clusters["east"].atRest(f); kept != 1 {
			t.Errorf("%d volumes are retained", kept)
		}
	})
}
