package regions

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// historyBuilder builds one cluster's run history, oldest run first.
type historyBuilder struct {
	t      *testing.T
	record StateConfigMap
	runs   int
}

// addIncompleteRun adds a run that finished without updating any replica, because a cluster was unreachable.
func (p *historyBuilder) addIncompleteRun(text string) string {
	p.t.Helper()
	id := p.addRun(text, OutcomeDone, "")
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	runs[0].IsIncomplete = true
	p.record.Runs, err = p.record.Runs.WithRun(runs[0])
	assert.NilError(p.t, err)
	return id
}

// addRun adds a run with a topology and an outcome. For a rollback, reverts is the reverted topology.
func (p *historyBuilder) addRun(text string, outcome Outcome, reverts string) string {
	p.t.Helper()
	p.runs++
	r := RunRecord{
		ID: fmt.Sprint("run-", p.runs), Started: time.Unix(int64(p.runs), 0), Topology: TopologyID(text),
		StatefulSetsDigest: "of " + imageOfTopology(text),
		Outcome:            outcome,
	}
	if reverts != "" {
		r.Reverts = "of " + imageOfTopology(reverts)
	}
	var err error
	p.record.Runs, err = p.record.Runs.WithRun(r)
	assert.NilError(p.t, err)
	p.record.Topologies, err = p.record.Topologies.WithTopology(text)
	assert.NilError(p.t, err)
	return r.ID
}

func imageOfTopology(text string) string {
	_, image, _ := strings.Cut(text, "image: ")
	image, _, _ = strings.Cut(image, "\n")
	return image
}

func (p *historyBuilder) clusterStates() []ClusterState {
	p.record.Exists = true
	return []ClusterState{{Cluster: "silent"}, {Cluster: "one", Stored: p.record}}
}

// topologyByVersion returns a function that builds the topology with the n-th image version.
func topologyByVersion(t *testing.T) func(n int) string {
	t.Helper()
	data, err := os.ReadFile("testdata/good/bank.yaml")
	assert.NilError(t, err)
	return func(n int) string {
		return strings.Replace(string(data), "cockroachdb/cockroach:v25.4.1", fmt.Sprint("cockroachdb/cockroach:v25.4.", n), 1)
	}
}

func TestFindRollbackTarget(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	slower := strings.Replace(v(2), "soak: 30s", "soak: 60s", 1)
	for name, c := range map[string]struct {
		runs    func(*historyBuilder)
		to      string
		want    int // the image version; 0 if there is no target
		reverts int
	}{
		"no run recorded": {runs: func(*historyBuilder) {}},
		"an upgrade that failed": {runs: func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeFailed, "")
		}, want: 1, reverts: 2},
		"an upgrade that died": {
			runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), "", "") }, want: 1,
			reverts: 2,
		},
		"a successful upgrade": {
			runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeDone, "") },
			want: 1, reverts: 2,
		},
		"no successful run": {runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeFailed, ""); p.addRun(v(2), OutcomeFailed, "") }},
		"only rollout settings differ": {runs: func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeDone, "")
			p.addRun(slower, OutcomeDone, "")
		}, want: 1},
		"the same command once more": {
			runs: func(p *historyBuilder) {
				p.addRun(v(1), OutcomeDone, "")
				p.addRun(v(2), OutcomeDone, "")
				p.addRun(v(1), OutcomeDone, v(2))
			}, want: 1, reverts: 2,
		},
		"a rolled-back topology is not a rollback target": {
			runs: func(p *historyBuilder) {
				p.addRun(v(1), OutcomeDone, "")
				p.addRun(v(2), OutcomeDone, "")
				p.addRun(v(1), OutcomeDone, v(2))
				p.addRun(v(3), OutcomeFailed, "")
			}, want: 1, reverts: 3,
		},
		"further back": {
			runs: func(p *historyBuilder) {
				p.addRun(v(1), OutcomeDone, "")
				p.addRun(v(2), OutcomeDone, "")
				p.addRun(v(3), OutcomeDone, "")
				p.addRun(v(2), OutcomeDone, v(3))
			}, to: "run-1", want: 1, reverts: 2,
		},
		"an interrupted rollback resumes": {
			runs: func(p *historyBuilder) {
				p.addRun(v(1), OutcomeDone, "")
				p.addRun(v(2), OutcomeDone, "")
				p.addRun(v(3), OutcomeFailed, "")
				p.addRun(v(2), "", v(3))
			}, want: 2, reverts: 3,
		},
		"a topology that no replica ran is not a rollback target": {
			runs: func(p *historyBuilder) {
				p.addRun(v(1), OutcomeDone, "")
				p.addIncompleteRun(v(2))
				p.addRun(v(2), OutcomeFailed, "")
				p.addRun(v(3), OutcomeFailed, "")
			}, want: 1, reverts: 3,
		},
		"nor by name": {runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addIncompleteRun(v(2)) }, to: "run-2"},
		"a run by name": {runs: func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeDone, "")
			p.addRun(v(3), OutcomeDone, "")
		}, to: "run-1", want: 1, reverts: 3},
		"a run that failed": {
			runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeFailed, ""); p.addRun(v(2), OutcomeDone, "") },
			to:   "run-1",
		},
		"an unknown run": {runs: func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, "") }, to: "run-9"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &historyBuilder{t: t}
			c.runs(p)
			target, err := FindRollbackTarget(p.clusterStates(), c.to, time.Unix(100, 0), ParseRecorded)
			if c.want == 0 {
				assert.Assert(t, err != nil, "%+v", target.To)
				return
			}
			assert.NilError(t, err)
			assert.Equal(t, target.Text, v(c.want))
			if c.reverts > 0 {
				assert.Equal(t, target.Reverts, "of "+imageOfTopology(v(c.reverts)))
			}
		})
	}
}

// If the pod templates have worked before, a failure is no reason for an automatic rollback: a repair or a certificate change may have
// failed.
func TestRollbackTargetMarksKnownGoodPodTemplates(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	p := &historyBuilder{t: t}
	worked := func() bool {
		target, err := FindRollbackTarget(p.clusterStates(), "", time.Unix(100, 0), ParseRecorded)
		assert.NilError(t, err)
		return target.Worked
	}
	p.addRun(v(1), OutcomeDone, "")
	upgrade := p.addRun(v(2), OutcomeFailed, "")
	assert.Assert(t, !worked())
	p.addIncompleteRun(v(2))
	assert.Assert(t, !worked())
	assert.Equal(t, TopologyOfRun(p.clusterStates(), upgrade, time.Unix(100, 0)), v(2))
	p.addRun(v(2), OutcomeDone, "")
	p.addRun(v(2), OutcomeFailed, "")
	assert.Assert(t, worked())
}

// Deleted StatefulSets are assumed to come from the last successful run, not from one that skipped replicas in an unreachable cluster.
func TestLatestTopologyPrefersSuccessfulRun(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	for name, c := range map[string]struct {
		runs func(*historyBuilder)
		want int
	}{
		"all succeeded":         {func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeDone, "") }, 2},
		"the last failed":       {func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeFailed, "") }, 1},
		"the last is not tried": {func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addIncompleteRun(v(2)) }, 1},
		"none succeeded":        {func(p *historyBuilder) { p.addRun(v(1), OutcomeFailed, ""); p.addRun(v(2), OutcomeFailed, "") }, 2},
	} {
		p := &historyBuilder{t: t}
		c.runs(p)
		target, found := LatestTopology(p.clusterStates(), time.Unix(100, 0))
		assert.Assert(t, found, name)
		assert.Equal(t, imageOfTopology(target.Text), imageOfTopology(v(c.want)), name)
	}
}

func TestRevertedTemplatesStayMarkedUntilReapplied(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	p := &historyBuilder{t: t}
	taken := func(text string) bool {
		return FindRollbackOf(p.clusterStates(), "of "+imageOfTopology(text), time.Unix(100, 0)) != nil
	}
	p.addRun(v(1), OutcomeDone, "")
	p.addRun(v(2), OutcomeFailed, "")
	assert.Assert(t, !taken(v(2)))
	p.addRun(v(1), "", v(2))
	assert.Assert(t, taken(v(2)))
	assert.Assert(t, !taken(v(1)))
	assert.Assert(t, !taken(v(3)))
	p.addRun(v(2), OutcomeDone, "") // re-applied explicitly
	assert.Assert(t, !taken(v(2)))
}

// Neither a forged run nor a forged outcome in a single cluster has any effect.
func TestRollbackTargetIgnoresMinorityHistory(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	honest := func() *historyBuilder {
		p := &historyBuilder{t: t}
		p.addRun(v(1), OutcomeDone, "")
		p.addRun(v(2), OutcomeFailed, "")
		return p
	}
	for name, c := range map[string]struct {
		tamper func(*historyBuilder)
		voters []string
		to     string
		want   int // the image version; 0 if there is no target
		doubt  bool
	}{
		"all clusters agree": {func(*historyBuilder) {}, []string{"a", "b", "c"}, "", 1, false},
		"one cluster forges a run": {func(p *historyBuilder) {
			p.addRun(v(9), OutcomeDone, "")
			p.addRun(v(8), OutcomeFailed, "")
		}, []string{"a", "b", "c"}, "", 1, false},
		"one cluster forges a run, selected by name": {
			func(p *historyBuilder) { p.addRun(v(9), OutcomeDone, "") },
			[]string{
				"a", "b",
				"c",
			},
			"run-3",
			9, true,
		},
		"one cluster forges a success": {func(p *historyBuilder) {
			p.setOutcome("run-2", OutcomeDone)
			p.addRun(v(3), OutcomeFailed, "")
		}, []string{"a", "b", "c"}, "", 1, false},
		"it alone has a vote": {func(p *historyBuilder) {
			p.addRun(v(9), OutcomeDone, "")
			p.addRun(v(8), OutcomeFailed, "")
		}, []string{"a"}, "", 9, false},
		"two clusters must both agree": {func(p *historyBuilder) {
			p.addRun(v(9), OutcomeDone, "")
			p.addRun(v(8), OutcomeFailed, "")
		}, []string{"a", "b"}, "", 0, false},
		"and then the run is named": {
			func(p *historyBuilder) { p.addRun(v(9), OutcomeDone, "") },
			[]string{"a", "b"},
			"run-1",
			1, false,
		},
		"one of two has lost a run":     {func(p *historyBuilder) { p.removeRun("run-2") }, []string{"a", "b"}, "", 0, false},
		"one of two records a rollback": {func(p *historyBuilder) { p.addRun(v(1), "", v(2)) }, []string{"a", "b"}, "", 1, false},
		"the others are unreachable":    {func(*historyBuilder) {}, []string{"a", "x", "y"}, "", 0, false},
		"and the run is named":          {func(*historyBuilder) {}, []string{"a", "x", "y"}, "run-1", 1, true},
		"one cluster disagrees about a run": {
			func(p *historyBuilder) { p.setTopology("run-1", v(9)) },
			[]string{"a", "b", "c"},
			"", 1,
			false,
		},
	} {
		tampered := honest()
		c.tamper(tampered)
		tampered.record.Exists = true
		others := honest()
		others.record.Exists = true
		states := []ClusterState{{Cluster: "a", Stored: tampered.record}}
		for _, other := range []string{"b", "c"} {
			if len(c.voters) < 2 || c.voters[1] != "x" {
				states = append(states, ClusterState{Cluster: other, Stored: others.record})
			}
		}
		target, err := StateQuorum{c.voters}.FindRollbackTarget(states, c.to, time.Unix(100, 0), ParseRecorded)
		if c.want == 0 {
			assert.Assert(t, err != nil, "%s: %+v", name, target.To)
			continue
		}
		assert.NilError(t, err, name)
		assert.Equal(t, target.Text, v(c.want), name)
		assert.Equal(t, target.Unconfirmed != "", c.doubt, "%s: %s", name, target.Unconfirmed)
	}
}

func (p *historyBuilder) setOutcome(id string, outcome Outcome) {
	p.t.Helper()
	p.editRun(id, func(r *RunRecord) { r.Outcome = outcome })
}

func (p *historyBuilder) removeRun(id string) {
	p.t.Helper()
	p.editRun(id, func(r *RunRecord) { r.ID, r.Topology = "none", "" })
}

func (p *historyBuilder) setTopology(id, text string) {
	p.t.Helper()
	p.editRun(id, func(r *RunRecord) { r.Topology, r.StatefulSetsDigest = TopologyID(text), "of "+imageOfTopology(text) })
	var err error
	p.record.Topologies, err = p.record.Topologies.WithTopology(text)
	assert.NilError(p.t, err)
}

func (p *historyBuilder) editRun(id string, change func(*RunRecord)) {
	p.t.Helper()
	runs, err := p.record.Runs.List()
	assert.NilError(p.t, err)
	p.record.Runs = ""
	for i := range runs {
		run := runs[len(runs)-1-i]
		if run.ID == id {
			change(&run)
		}
		p.record.Runs, err = p.record.Runs.WithRun(run)
		assert.NilError(p.t, err)
	}
}

// The target is the latest successful run with different StatefulSets, or the one that an interrupted run with the same StatefulSets
// recorded.
func TestAutoRollbackTarget(t *testing.T) {
	t.Parallel()
	v := topologyByVersion(t)
	for name, c := range map[string]struct {
		runs  func(*historyBuilder)
		want  int // the image version; 0 if there is no target
		begun bool
	}{
		"an upgrade begins": {func(p *historyBuilder) { p.addRun(v(1), OutcomeDone, ""); p.addRun(v(2), OutcomeDone, "") }, 2, false},
		"no successful run": {func(p *historyBuilder) { p.addRun(v(1), OutcomeFailed, "") }, 0, false},
		"interrupted": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.addRun(v(2), OutcomeDone, "")
			p.setRollbackTarget(p.addRun(v(3), "", ""), "run-1")
		}, 1, true},
		"and another one came since": {func(p *historyBuilder) {
			p.addRun(v(1), OutcomeDone, "")
			p.setRollbackTarget(p.addRun(v(3), "", ""), "run-1")
			p.addRun(v(2), OutcomeDone, "")
		}, 2, false},
	} {
		p := &historyBuilder{t: t}
		c.runs(p)
		target, err := quorumOfAllHistories(p.clusterStates()).AutoRollbackTarget(p.clusterStates(), "of "+imageOfTopology(v(3)),
			time.Unix(100, 0))
		assert.Equal(t, err != nil, c.want == 0, "%s: %v", name, err)
		if c.want > 0 {
			assert.Equal(t, target.Text, v(c.want), name)
			assert.Equal(t, target.Begun, c.begun, name)
		}
	}
}

func (p *historyBuilder) setRollbackTarget(id, before string) {
	p.t.Helper()
	p.editRun(id, func(r *RunRecord) { r.Before = before })
}
