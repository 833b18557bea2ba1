package view

import (
	"io"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// restartAtStep returns a run whose step with the given number began at sampleRunStart. Each of its three steps takes five minutes.
func restartAtStep(number int) *runState {
	check := planner.Payload{Duration: "5m"}
	r := newRunState(&planner.Plan{
		Goal: planner.SurvivalGoal{Applies: true}, Estimate: &planner.RunEstimate{Length: planner.DurationEstimate{Start: 300}},
		Steps: []planner.Step{
			{ID: "before", Kind: planner.KindHealthCheck, Payload: check},
			{ID: "restart", Kind: planner.KindRestart, Needs: []string{"before"}, Disrupts: []regions.ReplicaID{{Cluster: "use1"}}},
			{ID: "after", Kind: planner.KindHealthCheck, Needs: []string{"restart"}, Payload: check},
		},
	})
	for i, step := range r.plan.Steps[:number] {
		r.applyEvent(rollout.Event{Type: rollout.EventStepStart, Step: step.ID, Number: i + 1, Time: sampleRunStart})
		if i+1 < number {
			r.applyEvent(rollout.Event{Type: rollout.EventStepDone, Step: step.ID})
		}
	}
	return &r
}

func TestLiveViewShowsRemainingTime(t *testing.T) {
	t.Parallel()
	r := restartAtStep(2)
	for elapsed, left := range map[time.Duration]time.Duration{2 * time.Minute: 8 * time.Minute, time.Hour: 5 * time.Minute} {
		assert.Check(t, cmp.Contains(r.renderFrame(Style{}, sampleRunStart.Add(elapsed), 24), FormatApproxDuration(left)))
	}
	r.applyEvent(rollout.Event{Type: rollout.EventStepWait, Step: "restart", Awaits: planner.AwaitApproval})
	assert.Equal(t, r.describeRemainingTime(sampleRunStart), "")
}

func TestLiveViewSeparatesRoutineChecksFromFailedOnes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		step            int
		elapsed         time.Duration
		failed, unknown bool
	}{
		"the first check has not finished":   {1, 0, false, false},
		"the first check fails":              {1, 0, true, true},
		"the check before the restart fails": {2, 0, true, true},
		"the replica is catching up":         {3, 0, true, false},
		"the replica does not catch up":      {3, catchUpPeriod, true, true},
	} {
		r := restartAtStep(test.step)
		r.health = sampleRunState().health
		r.health.IsUnknown, r.health.HealthCheckFailed = true, test.failed
		text := r.describeFaultTolerance(Style{}, sampleRunStart.Add(test.elapsed))
		assert.Check(t, strings.Contains(text, DescribeUnknownTolerance(r.health)) == test.unknown, "%s: %s", name, text)
		assert.Check(t, r.currentFaultTolerance() == nil, "%s: a summary would claim the unconfirmed tolerance", name)
	}
}

func TestStoppedDrillDoesNotClaimToLeaveItsSteps(t *testing.T) {
	t.Parallel()
	for isDrill, request := range map[bool]planner.Request{true: planner.Drill{}, false: planner.Restart{}} {
		var out strings.Builder
		p := NewProgressPrinter(OutputOptions{Out: &out, Err: io.Discard, Now: time.Now}, &planner.Plan{Request: request})
		p.Finish(&rollout.StoppedError{Err: rollout.ErrStopped})
		assert.Equal(t, strings.Contains(out.String(), "not rolled back"), !isDrill, out.String())
	}
}

// `drill revert` does not run the pending health check, so it cannot clear the state.
func TestStatusAfterKilledDrillNamesTheCommandThatClearsIt(t *testing.T) {
	t.Parallel()
	fixture := newStatusFixture(t)
	fixture.recordRun("quorate drill run", "")
	fixture.renewLeases(fixture.minutesAgo(10))
	fixture.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Database.Unverified = "drill" })
	s := fixture.buildStatus()
	s.evaluateCondition()
	assert.Check(t, cmp.Regexp("`quorate drill revert`.*`quorate apply`", s.nextStep))
}
