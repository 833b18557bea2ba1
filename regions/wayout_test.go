package regions

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestWayOut(t *testing.T) {
	t.Parallel()
	v := versions(t)
	for name, c := range map[string]struct {
		runs func(*past)
		want int // the desired image version
		out  *WayOut
	}{
		"no run recorded": {func(*past) {}, 1, nil},
		"all is well":     {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeDone, "") }, 2, nil},
		"an upgrade failed": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
		}, 2, &WayOut{"run-2", "run-1"}},
		"the next one is wanted": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
		}, 3, &WayOut{"run-2", "run-1"}},
		"the previous topology is wanted again": {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeFailed, "") }, 1, nil},
		"a cluster became unreachable": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed,
				"")
			p.silence()
		}, 2, nil},
		"stopped by a user":       {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeStopped, "") }, 2, nil},
		"the installation failed": {func(p *past) { p.run(v(1), OutcomeFailed, "") }, 1, nil},
		"a repair failed": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
		}, 2, nil},
		"rolled back": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
			p.run(v(1), OutcomeDone, v(2))
		}, 2, nil},
		"the rollback failed": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
			p.run(v(1), OutcomeFailed, v(2))
		}, 2, nil},
		"something else was done since": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
			p.aside(OutcomeDone)
		}, 2, &WayOut{"run-2", "run-1"}},
	} {
		p := past{t: t}
		c.runs(&p)
		got, _ := everybody(p.states()).WayOut(p.states(), "of "+image(v(c.want)), time.Unix(100, 0))
		assert.DeepEqual(t, got, c.out)
		if t.Failed() {
			t.Fatal(name)
		}
	}
}

// aside adds a run that does not change the StatefulSets, such as an evacuation.
func (p *past) aside(outcome Outcome) {
	p.t.Helper()
	p.runs++
	var err error
	p.record.Runs, err = p.record.Runs.With(RunRecord{ID: "aside", Started: time.Unix(int64(p.runs), 0), Outcome: outcome})
	assert.NilError(p.t, err)
}

// silence applies to the latest run.
func (p *past) silence() {
	p.t.Helper()
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	runs[0].Silence = true
	p.record.Runs, err = p.record.Runs.With(runs[0])
	assert.NilError(p.t, err)
}

// A cluster that became unreachable during a run keeps a stale record of it, which must not hide why the run failed.
func TestNoRollbackIsSuggestedAfterUnreachableCluster(t *testing.T) {
	t.Parallel()
	v := versions(t)
	stale, current := past{t: t}, past{t: t}
	stale.run(v(1), OutcomeDone, "")
	stale.run(v(2), "", "")
	current.run(v(1), OutcomeDone, "")
	current.run(v(2), OutcomeFailed, "")
	current.silence()
	stale.record.Exists, current.record.Exists = true, true
	for name, records := range map[string][]Record{
		"a majority recorded the failure":  {stale.record, current.record, current.record},
		"no majority agrees on an outcome": {stale.record, current.record, {}},
	} {
		votes, states := voters(records...)
		runs, err := votes.Runs(states, time.Unix(100, 0))
		assert.NilError(t, err)
		assert.Check(t, runs[0].Outcome == OutcomeFailed && runs[0].Silence, name)
		out, _ := votes.WayOut(states, "of "+image(v(2)), time.Unix(100, 0))
		assert.Check(t, out == nil, name)
	}
}
