package fleet

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// runAndPauseAt runs a command and pauses the deployment at the first event that matches.
func (f *fleet) runAndPauseAt(c *command, matches func(rollout.Event) bool) error {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	paused := false
	c.on = func(e rollout.Event) {
		if !paused && matches(e) {
			paused = true
			f.pauses() // events are delivered with the simulator's mutex held
		}
		if e.Awaits == rollout.AwaitsResume {
			c.cancel() // do not simulate the seven-day wait
		}
	}
	err := c.execute()
	assert.Assert(f.t, paused, "the run ended before the pause: %v", err)
	return err
}

func eventOfStep(t rollout.EventType, kind planner.Kind) func(rollout.Event) bool {
	return func(e rollout.Event) bool { return e.Type == t && e.Kind == string(kind) }
}

// assertStoppedByPause checks the error of a paused run, how many members were removed, and that the lock is free.
func (f *fleet) assertStoppedByPause(err error, removed int) {
	f.t.Helper()
	assert.Assert(f.t, errors.Is(err, rollout.ErrRemovalPaused) && errors.Is(err, rollout.ErrStopped), "%v\n%s", err, f.tail())
	f.do(func() {
		assert.Check(f.t, len(f.database.roll)-len(f.database.roll.present()) == removed, f.tail())
		for _, c := range f.clusters {
			assert.Check(f.t, c.silent || c.lease.holder == "", "%s is still locked", c.name)
		}
	})
}

func (f *fleet) clearPause() { f.do(func() { f.clusters["north"].record.Control.Pause = nil }) }

func TestPauseStopsRemovalAndAllowsCancelling(t *testing.T) {
	cancelled := func(from, to wanted, at rollout.EventType) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			if db, slow := f.played.(*cockroachDB); slow {
				f.do(func() { db.moving = time.Hour })
			}
			f.assertStoppedByPause(f.runAndPauseAt(f.prepare(to, "remove"), eventOfStep(at, planner.KindRemove)), 0)
			assert.Equal(f.t, f.anyMember(isLeaving)(), at == rollout.EventStepWait)
			f.assertStoppedByPause(f.apply(to, "re-run"), 0)
			f.must(f.prepare(from, "cancel"))
			f.regrouped(from, 0)
			f.undisturbed()
		}
	}
	scenarios(t, map[string]func(*fleet){
		"cockroachdb before decommissioning": cancelled(sevenNodes(), fiveNodes(), rollout.EventStepStart),
		"cockroachdb while decommissioning":  cancelled(sevenNodes(), fiveNodes(), rollout.EventStepWait),
		"cockroachdb cluster":                cancelled(withSouth(fiveNodes(), 2), fiveNodes(), rollout.EventStepWait),
		"etcd":                               cancelled(fiveMembers(), threeMembers(), rollout.EventStepStart),
		"etcd cluster":                       cancelled(withSouth(threeMembers(), 2), threeMembers(), rollout.EventStepStart),
	})
}

func TestPauseStopsForcedRemoval(t *testing.T) {
	cancelled := func(w wanted, at rollout.EventType) func(*fleet) {
		return func(f *fleet) {
			all := withSouth(w, 2)
			f.mustApply(all, "install")
			if db, slow := f.played.(*cockroachDB); slow {
				f.do(func() { db.moving = time.Hour })
			}
			f.do(func() { f.silence("south", true) })
			f.assertStoppedByPause(f.runAndPauseAt(f.givesUp(w, "r-south", "expel"), eventOfStep(at, planner.KindExpel)), 0)
			f.do(func() { f.silence("south", false) })
			f.must(f.prepare(all, "cancel"))
			f.regrouped(all, 0)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"cockroachdb": cancelled(fiveNodes(), rollout.EventStepWait),
		"etcd":        cancelled(threeMembers(), rollout.EventStepStart),
		"after a kill": func(f *fleet) {
			all := withSouth(fiveNodes(), 2)
			f.mustApply(all, "install")
			f.do(func() { f.silence("south", true) })
			f.killedWhen(f.givesUp(fiveNodes(), "r-south", "killed"), f.anyMember(isLeaving))
			f.do(f.pauses)
			f.assertStoppedByPause(f.givesUp(fiveNodes(), "r-south", "re-run").execute(), 0)
			f.do(func() { f.silence("south", false) })
			f.must(f.prepare(all, "cancel"))
			f.regrouped(all, 0)
		},
	})
}

func TestPauseFinishesCurrentMember(t *testing.T) {
	replaced := func(w wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			err := f.runAndPauseAt(f.replace(w, bankIn("east", 1), "replace"), eventOfStep(rollout.EventStepDone, planner.KindGiveUp))
			assert.NilError(f.t, err)
			f.regrouped(w, 1)
			f.assertStoppedByPause(f.replace(w, bankIn("west", 1), "another").execute(), 1)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"replace in cockroachdb": replaced(fiveNodes()),
		"replace in etcd":        replaced(fiveMembers()),
		"first of two etcd members": func(f *fleet) {
			f.mustApply(fiveMembers(), "install")
			fewer := threeMembers().and(func(t *regions.Topology) { t.Spec.Rollout.Soak = "6h" })
			began := f.now()
			f.assertStoppedByPause(f.runAndPauseAt(f.prepare(fewer, "remove"), eventOfStep(rollout.EventStepDone, planner.KindRemove)), 1)
			assert.Assert(f.t, len(regions.Moving(f.states()...)) == 0)
			assert.Assert(f.t, f.since(began) < 6*time.Hour, "the run held the lock for the whole soak")
			f.clearPause()
			f.mustApply(threeMembers(), "continue")
			f.regrouped(threeMembers(), 2)
		},
		"re-run after the removal became final": func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			f.killedWhen(f.prepare(fiveNodes(), "killed"), f.anyMember(isGone))
			assert.NilError(f.t, f.runAndPauseAt(f.prepare(fiveNodes(), "re-run"), eventOfStep(rollout.EventStepStart, planner.KindRemove)))
			f.regrouped(fiveNodes(), 2)
		},
	})
}

// A run that adds replicas before it removes others would otherwise hold the lock while paused, and remove them after `quorate resume`.
func TestPauseStopsRunWithLaterRemoval(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(fiveNodes(), "install")
		f.do(f.pauses)
		c := f.prepare(fiveNodes().with(1, 2, 2), "move")
		assert.Check(t, !slices.ContainsFunc(c.plan.Outlook.Waits, func(a planner.Await) bool { return a.For == planner.AwaitResume }))
		f.assertStoppedByPause(f.runAndPauseAt(c, eventOfStep(rollout.EventStepStart, planner.KindScale)), 0)
	})
}
