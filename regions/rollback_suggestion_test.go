package regions

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestRollbackIsSuggestedOnlyAfterFailure(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	for name, c := range map[string]struct {
		runs func(*historyBuilder)
		want int // the desired image version
		out  *RollbackSuggestion
	}{
		"no run recorded": {func(*historyBuilder) {}, 1, nil},
		"all is well":     {func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeDone, "") }, 2, nil},
		"an upgrade failed": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
		}, 2, &RollbackSuggestion{"run-2", "run-1"}},
		"the next one is wanted": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
		}, 3, &RollbackSuggestion{"run-2", "run-1"}},
		"the previous topology is wanted again": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2),
				OutcomeFailed, "")
		}, 1, nil},
		"a cluster became unreachable": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed,
				"")
			p.markFailedByUnreachableCluster()
		}, 2, nil},
		"stopped by a user": {
			func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeStopped, "") }, 2,
			nil,
		},
		"the installation failed": {func(p *historyBuilder) { p.addRun(v(1), OutcomeFailed, "") }, 1, nil},
		"a repair failed": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
		}, 2, nil},
		"rolled back": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
			p.addRun(v(1), OutcomeDone, v(2))
		}, 2, nil},
		"the rollback failed": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
			p.addRun(v(1), OutcomeFailed, v(2))
		}, 2, nil},
		"something else was done since": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
			p.addRunWithoutTopology(OutcomeDone)
		}, 2, &RollbackSuggestion{"run-2", "run-1"}},
	} {
		p := historyBuilder{t: t}
		c.runs(&p)
		got, _ := quorumOfAllHistories(p.clusterStates()).SuggestRollback(p.clusterStates(), "of "+imageOfTopology(v(c.want)),
			time.Unix(100, 0), ParseRecorded)
		assert.DeepEqual(t, got, c.out)
		if t.Failed() {
			t.Fatal(name)
		}
	}
}

// addRunWithoutTopology adds a run that does not change the StatefulSets, such as an evacuation.
func (p *historyBuilder) addRunWithoutTopology(outcome Outcome) {
	p.t.Helper()
	p.runs++
	var err error
	p.record.Runs, err = p.record.Runs.WithRun(RunRecord{ID: "aside", Started: time.Unix(int64(p.runs), 0), Outcome: outcome})
	assert.NilError(p.t, err)
}

// markFailedByUnreachableCluster applies to the latest run.
func (p *historyBuilder) markFailedByUnreachableCluster() {
	p.t.Helper()
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	runs[0].WasUnreachable = true
	p.record.Runs, err = p.record.Runs.WithRun(runs[0])
	assert.NilError(p.t, err)
}

// A cluster that became unreachable during a run keeps a stale record of it, which must not hide why the run failed.
func TestNoRollbackIsSuggestedAfterUnreachableCluster(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	stale, current := historyBuilder{t: t}, historyBuilder{t: t}
	stale.addRun(v(1), OutcomeDone, "")
	stale.addRun(v(2), "", "")
	current.addRun(v(1), OutcomeDone, "")
	current.addRun(v(2), OutcomeFailed, "")
	current.markFailedByUnreachableCluster()
	stale.record.Exists, current.record.Exists = true, true
	for name, records := range map[string][]StateConfigMap{
		"a majority recorded the failure":  {stale.record, current.record, current.record},
		"no majority agrees on an outcome": {stale.record, current.record, {}},
	} {
		votes, states := newQuorumWithStates(records...)
		runs, err := votes.RecordedRuns(states, time.Unix(100, 0))
		assert.NilError(t, err)
		assert.Check(t, runs[0].Outcome == OutcomeFailed && runs[0].WasUnreachable, name)
		out, _ := votes.SuggestRollback(states, "of "+imageOfTopology(v(2)), time.Unix(100, 0), ParseRecorded)
		assert.Check(t, out == nil, name)
	}
}
