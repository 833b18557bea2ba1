package fleet

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Bootstrap, cancelling a removal, scale-down and replace all run commands that must pass --cluster-name.
func TestCommandsRepeatClusterName(t *testing.T) {
	withBase := func(base string) func(*fleet) {
		return func(f *fleet) {
			nodes := func(n int) wanted { return adoptedNodes(n).owning(func(o *own) { o.base = base }) }
			f.mustApply(nodes(5), "install")
			f.killedWhen(f.prepare(nodes(4), "killed"), f.anyMember(isLeaving))
			f.must(f.prepare(nodes(5), "cancel"))
			f.must(f.prepare(nodes(4), "scale down"))
			f.must(f.replace(nodes(4), bankIn("east", 1), "replace"))
			f.regrouped(nodes(4), 2)
		}
	}
	scenarios(t, map[string]func(*fleet){"literal": withBase("cluster-name"), "from a ConfigMap": withBase("cluster-name-variable")})
}

func TestDecommissionSurvivesRestartOfRemainingReplica(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(sevenNodes(), "install")
		f.do(func() { f.cockroachDB().moving = 10 * time.Minute })
		c, restarted := f.prepare(fiveNodes(), "scale down"), false
		c.on = func(e rollout.Event) {
			if !restarted && eventOfStep(rollout.EventStepWait, planner.KindRemove)(e) {
				restarted = true
				f.byHand("west", 0)
			}
		}
		f.must(c)
		assert.Assert(t, restarted)
		f.regrouped(fiveNodes(), 2)
	})
}

// Skipping the checks lets data keep moving while a remaining replica is down for longer than rollout.timeout.
func TestDecommissionSkipsChecksOnceStarted(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(sevenNodes(), "install")
		f.do(func() { f.cockroachDB().moving = time.Hour })
		f.killedWhen(f.prepare(fiveNodes(), "killed"), f.anyMember(isLeaving))
		f.do(func() { f.cockroachDB().requiredRegion = "r-nowhere" }) // fails every check from now on
		f.must(f.prepare(fiveNodes(), "re-run"))
		f.regrouped(fiveNodes(), 2)
	})
}

func TestCancellingRestartsDrainedNodes(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(sevenNodes(), "install")
		f.do(func() { f.cockroachDB().drainHangs = true })
		f.killedWhen(f.prepare(fiveNodes(), "killed"), func() bool { return len(f.cockroachDB().drained) > 0 })
		f.do(f.pauses)
		f.must(f.prepare(sevenNodes(), "cancel"))
		f.regrouped(sevenNodes(), 0)
		f.undisturbed(bankIn("east", 2), bankIn("north", 1))
	})
}

func TestQueriesWorkWithoutDefaultDB(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(sevenNodes(), "install")
		f.do(func() { f.cockroachDB().defaultDBDropped = true })
		f.must(f.prepare(fiveNodes().at(imageTwo), "scale down and update"))
		f.regrouped(fiveNodes().at(imageTwo), 2)
	})
}

func TestSpreadRejectsLocalityFile(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(adoptedNodes(3), "install")
		f.isRefused(f.prepare(adoptedNodes(3).renamed().owning(func(o *own) { o.base = "locality-file" }), "spread"), "not-spread")
	})
}

func TestPlanNotesBlockedEvictions(t *testing.T) {
	notes := func(from, to wanted, want bool) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			assert.Equal(f.t, noted(f.prepare(to, "scale down").plan, "evictions"), want)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"cockroachdb moves data": notes(sevenNodes(), fiveNodes(), true), "etcd does not": notes(fiveMembers(), threeMembers(), false),
	})
}

// A decommissioned replica that is restored to the topology returns with an empty volume, which is a replacement and not a repair.
func TestHistoryOfRemovalThatIsReverted(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(sevenNodes(), "install")
		f.killedWhen(f.prepare(fiveNodes(), "killed"), f.anyMember(isGone))
		in := f.input(sevenNodes(), "revert")
		changes := planner.WhatChanges(in, planner.Build(in))
		assert.Assert(t, len(changes) > 0)
		for _, change := range changes {
			assert.Check(t, change.Kind == regions.ChangeReplaced && change.Where != "", "%+v", changes)
		}
	})
}
