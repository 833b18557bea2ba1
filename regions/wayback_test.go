package regions

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// past builds one cluster's run history, oldest run first.
type past struct {
	t      *testing.T
	record Record
	runs   int
}

// untried adds a run that finished without updating any replica, because a cluster was unreachable.
func (p *past) untried(text string) string {
	p.t.Helper()
	id := p.run(text, OutcomeDone, "")
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	runs[0].Untried = true
	p.record.Runs, err = p.record.Runs.With(runs[0])
	assert.NilError(p.t, err)
	return id
}

// run adds a run with a topology and an outcome. For a rollback, reverts is the reverted topology.
func (p *past) run(text string, outcome Outcome, takesBack string) string {
	p.t.Helper()
	p.runs++
	r := RunRecord{
		ID: fmt.Sprint("run-", p.runs), Started: time.Unix(int64(p.runs), 0), Topology: TopologyID(text), Sets: "of " + image(text),
		Outcome: outcome,
	}
	if takesBack != "" {
		r.TakesBack = "of " + image(takesBack)
	}
	var err error
	p.record.Runs, err = p.record.Runs.With(r)
	assert.NilError(p.t, err)
	p.record.Topologies, err = p.record.Topologies.With(text)
	assert.NilError(p.t, err)
	return r.ID
}

func image(text string) string {
	_, image, _ := strings.Cut(text, "image: ")
	image, _, _ = strings.Cut(image, "\n")
	return image
}

func (p *past) states() []ClusterState {
	p.record.Exists = true
	return []ClusterState{{Cluster: "silent"}, {Cluster: "one", Record: p.record}}
}

// versions returns a function that gives the topology with the n-th image version.
func versions(t *testing.T) func(n int) string {
	t.Helper()
	data, err := os.ReadFile("testdata/good/bank.yaml")
	assert.NilError(t, err)
	return func(n int) string {
		return strings.Replace(string(data), "cockroachdb/cockroach:v25.4.1", fmt.Sprint("cockroachdb/cockroach:v25.4.", n), 1)
	}
}

func TestFindWayBack(t *testing.T) {
	t.Parallel()
	v := versions(t)
	slower := strings.Replace(v(2), "soak: 30s", "soak: 60s", 1)
	for name, c := range map[string]struct {
		runs   func(*past)
		to     string
		want   int // the image version; 0 if there is no target
		leaves int
	}{
		"no run recorded": {runs: func(*past) {}},
		"an upgrade that failed": {runs: func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeFailed, "")
		}, want: 1, leaves: 2},
		"an upgrade that died": {runs: func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), "", "") }, want: 1, leaves: 2},
		"a successful upgrade": {runs: func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeDone, "") }, want: 1, leaves: 2},
		"no successful run":    {runs: func(p *past) { p.run(v(1), OutcomeFailed, ""); p.run(v(2), OutcomeFailed, "") }},
		"only rollout settings differ": {runs: func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeDone, "")
			p.run(slower, OutcomeDone, "")
		}, want: 1},
		"the same command once more": {
			runs: func(p *past) {
				p.run(v(1), OutcomeDone, "")
				p.run(v(2), OutcomeDone, "")
				p.run(v(1), OutcomeDone, v(2))
			}, want: 1, leaves: 2,
		},
		"a rolled-back topology is not a rollback target": {
			runs: func(p *past) {
				p.run(v(1), OutcomeDone, "")
				p.run(v(2), OutcomeDone, "")
				p.run(v(1), OutcomeDone, v(2))
				p.run(v(3), OutcomeFailed, "")
			}, want: 1, leaves: 3,
		},
		"further back": {
			runs: func(p *past) {
				p.run(v(1), OutcomeDone, "")
				p.run(v(2), OutcomeDone, "")
				p.run(v(3), OutcomeDone, "")
				p.run(v(2), OutcomeDone, v(3))
			}, to: "run-1", want: 1, leaves: 2,
		},
		"an interrupted rollback resumes": {
			runs: func(p *past) {
				p.run(v(1), OutcomeDone, "")
				p.run(v(2), OutcomeDone, "")
				p.run(v(3), OutcomeFailed, "")
				p.run(v(2), "", v(3))
			}, want: 2, leaves: 3,
		},
		"a topology that no replica ran is not a rollback target": {
			runs: func(p *past) {
				p.run(v(1), OutcomeDone, "")
				p.untried(v(2))
				p.run(v(2), OutcomeFailed, "")
				p.run(v(3), OutcomeFailed, "")
			}, want: 1, leaves: 3,
		},
		"nor by name": {runs: func(p *past) { p.run(v(1), OutcomeDone, ""); p.untried(v(2)) }, to: "run-2"},
		"a run by name": {runs: func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeDone, "")
			p.run(v(3), OutcomeDone, "")
		}, to: "run-1", want: 1, leaves: 3},
		"a run that failed": {runs: func(p *past) { p.run(v(1), OutcomeFailed, ""); p.run(v(2), OutcomeDone, "") }, to: "run-1"},
		"an unknown run":    {runs: func(p *past) { p.run(v(1), OutcomeDone, "") }, to: "run-9"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &past{t: t}
			c.runs(p)
			way, err := FindWayBack(p.states(), c.to, time.Unix(100, 0))
			if c.want == 0 {
				assert.Assert(t, err != nil, "%+v", way.To)
				return
			}
			assert.NilError(t, err)
			assert.Equal(t, way.Text, v(c.want))
			if c.leaves > 0 {
				assert.Equal(t, way.Leaves, "of "+image(v(c.leaves)))
			}
		})
	}
}

// If the pod templates have worked before, a failure is no reason for an automatic rollback: a repair or a certificate change may have
// failed.
func TestWorkedBefore(t *testing.T) {
	t.Parallel()
	v := versions(t)
	p := &past{t: t}
	worked := func() bool {
		way, err := FindWayBack(p.states(), "", time.Unix(100, 0))
		assert.NilError(t, err)
		return way.Worked
	}
	p.run(v(1), OutcomeDone, "")
	upgrade := p.run(v(2), OutcomeFailed, "")
	assert.Assert(t, !worked())
	p.untried(v(2))
	assert.Assert(t, !worked())
	assert.Equal(t, TopologyOf(p.states(), upgrade, time.Unix(100, 0)), v(2))
	p.run(v(2), OutcomeDone, "")
	p.run(v(2), OutcomeFailed, "")
	assert.Assert(t, worked())
}

// Deleted StatefulSets are assumed to come from the last successful run, not from one that skipped replicas in an unreachable cluster.
func TestLatestTopology(t *testing.T) {
	t.Parallel()
	v := versions(t)
	for name, c := range map[string]struct {
		runs func(*past)
		want int
	}{
		"all succeeded":         {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeDone, "") }, 2},
		"the last failed":       {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeFailed, "") }, 1},
		"the last is not tried": {func(p *past) { p.run(v(1), OutcomeDone, ""); p.untried(v(2)) }, 1},
		"none succeeded":        {func(p *past) { p.run(v(1), OutcomeFailed, ""); p.run(v(2), OutcomeFailed, "") }, 2},
	} {
		p := &past{t: t}
		c.runs(p)
		way, found := LatestTopology(p.states(), time.Unix(100, 0))
		assert.Assert(t, found, name)
		assert.Equal(t, image(way.Text), image(v(c.want)), name)
	}
}

func TestTakenBack(t *testing.T) {
	t.Parallel()
	v := versions(t)
	p := &past{t: t}
	taken := func(text string) bool { return TakenBack(p.states(), "of "+image(text), time.Unix(100, 0)) != nil }
	p.run(v(1), OutcomeDone, "")
	p.run(v(2), OutcomeFailed, "")
	assert.Assert(t, !taken(v(2)))
	p.run(v(1), "", v(2))
	assert.Assert(t, taken(v(2)))
	assert.Assert(t, !taken(v(1)))
	assert.Assert(t, !taken(v(3)))
	p.run(v(2), OutcomeDone, "") // re-applied explicitly
	assert.Assert(t, !taken(v(2)))
}

// Neither a forged run nor a forged outcome in a single cluster has any effect.
func TestWayBackByMost(t *testing.T) {
	t.Parallel()
	v := versions(t)
	honest := func() *past {
		p := &past{t: t}
		p.run(v(1), OutcomeDone, "")
		p.run(v(2), OutcomeFailed, "")
		return p
	}
	for name, c := range map[string]struct {
		lie    func(*past)
		voters []string
		to     string
		want   int // the image version; 0 if there is no target
		doubt  bool
	}{
		"all clusters agree": {func(*past) {}, []string{"a", "b", "c"}, "", 1, false},
		"one cluster forges a run": {func(p *past) {
			p.run(v(9), OutcomeDone, "")
			p.run(v(8), OutcomeFailed, "")
		}, []string{"a", "b", "c"}, "", 1, false},
		"one cluster forges a run, selected by name": {func(p *past) { p.run(v(9), OutcomeDone, "") }, []string{"a", "b", "c"}, "run-3",
			9, true},
		"one cluster forges a success": {func(p *past) {
			p.ends("run-2", OutcomeDone)
			p.run(v(3), OutcomeFailed, "")
		}, []string{"a", "b", "c"}, "", 1, false},
		"it alone has a vote": {func(p *past) {
			p.run(v(9), OutcomeDone, "")
			p.run(v(8), OutcomeFailed, "")
		}, []string{"a"}, "", 9, false},
		"two clusters must both agree": {func(p *past) {
			p.run(v(9), OutcomeDone, "")
			p.run(v(8), OutcomeFailed, "")
		}, []string{"a", "b"}, "", 0, false},
		"and then the run is named":         {func(p *past) { p.run(v(9), OutcomeDone, "") }, []string{"a", "b"}, "run-1", 1, false},
		"one of two has lost a run":         {func(p *past) { p.forgets("run-2") }, []string{"a", "b"}, "", 0, false},
		"one of two records a rollback":     {func(p *past) { p.run(v(1), "", v(2)) }, []string{"a", "b"}, "", 1, false},
		"the others are unreachable":        {func(*past) {}, []string{"a", "x", "y"}, "", 0, false},
		"and the run is named":              {func(*past) {}, []string{"a", "x", "y"}, "run-1", 1, true},
		"one cluster disagrees about a run": {func(p *past) { p.changes("run-1", v(9)) }, []string{"a", "b", "c"}, "", 1, false},
	} {
		liar := honest()
		c.lie(liar)
		liar.record.Exists = true
		others := honest()
		others.record.Exists = true
		states := []ClusterState{{Cluster: "a", Record: liar.record}}
		for _, other := range []string{"b", "c"} {
			if len(c.voters) < 2 || c.voters[1] != "x" {
				states = append(states, ClusterState{Cluster: other, Record: others.record})
			}
		}
		way, err := Votes{c.voters}.WayBack(states, c.to, time.Unix(100, 0))
		if c.want == 0 {
			assert.Assert(t, err != nil, "%s: %+v", name, way.To)
			continue
		}
		assert.NilError(t, err, name)
		assert.Equal(t, way.Text, v(c.want), name)
		assert.Equal(t, way.Doubt != "", c.doubt, "%s: %s", name, way.Doubt)
	}
}

func (p *past) ends(id string, outcome Outcome) {
	p.t.Helper()
	p.rewrite(id, func(r *RunRecord) { r.Outcome = outcome })
}

func (p *past) forgets(id string) {
	p.t.Helper()
	p.rewrite(id, func(r *RunRecord) { r.ID, r.Topology = "none", "" })
}

func (p *past) changes(id, text string) {
	p.t.Helper()
	p.rewrite(id, func(r *RunRecord) { r.Topology, r.Sets = TopologyID(text), "of "+image(text) })
	var err error
	p.record.Topologies, err = p.record.Topologies.With(text)
	assert.NilError(p.t, err)
}

func (p *past) rewrite(id string, change func(*RunRecord)) {
	p.t.Helper()
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	p.record.Runs = ""
	for i := range runs {
		run := runs[len(runs)-1-i]
		if run.ID == id {
			change(&run)
		}
		p.record.Runs, err = p.record.Runs.With(run)
		assert.NilError(p.t, err)
	}
}

// The target is the latest successful run with different StatefulSets, or the one that an interrupted run with the same StatefulSets
// recorded.
func TestWayFrom(t *testing.T) {
	t.Parallel()
	v := versions(t)
	for name, c := range map[string]struct {
		runs  func(*past)
		want  int // the image version; 0 if there is no target
		begun bool
	}{
		"an upgrade begins": {func(p *past) { p.run(v(1), OutcomeDone, ""); p.run(v(2), OutcomeDone, "") }, 2, false},
		"no successful run": {func(p *past) { p.run(v(1), OutcomeFailed, "") }, 0, false},
		"interrupted": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.run(v(2), OutcomeDone, "")
			p.from(p.run(v(3), "", ""), "run-1")
		}, 1, true},
		"and another one came since": {func(p *past) {
			p.run(v(1), OutcomeDone, "")
			p.from(p.run(v(3), "", ""), "run-1")
			p.run(v(2), OutcomeDone, "")
		}, 2, false},
	} {
		p := &past{t: t}
		c.runs(p)
		way, err := everybody(p.states()).WayFrom(p.states(), "of "+image(v(3)), time.Unix(100, 0))
		assert.Equal(t, err != nil, c.want == 0, "%s: %v", name, err)
		if c.want > 0 {
			assert.Equal(t, way.Text, v(c.want), name)
			assert.Equal(t, way.Begun, c.begun, name)
		}
	}
}

func (p *past) from(id, before string) {
	p.t.Helper()
	p.rewrite(id, func(r *RunRecord) { r.Before = before })
}
