package regions

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestChangeDescriptionsAreSingleLine(t *testing.T) {
	t.Parallel()
	for kind := range changeTemplates() {
		for _, c := range []Change{{kind, "use1", "a", "b"}, {kind, "x\ny", "x\ny", "x\ny"}} {
			assert.Assert(t, c.String() != "" && !strings.ContainsAny(c.String(), "\n{}"), "%s: %q", kind, c)
		}
	}
	assert.Equal(t, Change{Kind: "of\nlater"}.String(), `"of\nlater"`)
	assert.Equal(t, Change{Kind: ChangeRestarted}.String(), "restart")
	assert.Equal(t, VersionChange("db:v1", "db:v2").String(), "v1 → v2")
	assert.Equal(t, VersionChange("a/db:v1", "b/db:v1").String(), "a/db:v1 → b/db:v1")
	assert.Equal(t, VersionChange("host:5000/db", "host:5000/other").String(), "host:5000/db → host:5000/other")
}

// The latest run must always be kept.
func TestChangeHistoryIsBounded(t *testing.T) {
	t.Parallel()
	var many []Change
	for i := range 200 {
		many = append(many, Change{Kind: ChangeReplicas, Where: strings.Repeat("x", 300), From: fmt.Sprint(i), To: "4"})
	}
	var known []RunChanges
	for i := range 50 {
		known = PrependRunChanges(known, fmt.Sprint(i), many[:1+i*4])
		known = PrependRunChanges(known, fmt.Sprint(i), many[:1+i*4]) // a retry after a lost response
		assert.Equal(t, known[0].Run, fmt.Sprint(i))
	}
	text, err := json.Marshal(known)
	assert.NilError(t, err)
	assert.Assert(t, len(text) <= maxChangeHistoryBytes && len(known) > 1 && known[0].Run != known[1].Run, "%d bytes", len(text))
	assert.Equal(t, len(PrependRunChanges(known, "none", nil)), len(known))
}

func TestRecordedChangesFollowMajority(t *testing.T) {
	t.Parallel()
	state := func(to string) ClusterState {
		return ClusterState{Stored: StateConfigMap{Changes: PrependRunChanges(nil, "run", []Change{{
			Kind: ChangeVersion, From: "v1",
			To: to,
		}})}}
	}
	assert.Equal(t, RecordedChanges([]ClusterState{state("v9"), state("v2"), {}, state("v2")}, "run")[0].To, "v2")
	assert.Equal(t, len(RecordedChanges([]ClusterState{state("v9"), state("v2")}, "run")), 0)
	assert.Equal(t, len(RecordedChanges([]ClusterState{state("v2")}, "other")), 0)
}

func TestLegacyRunChangesComeFromTopologyDiff(t *testing.T) {
	t.Parallel()
	text := func(image, cpu string, replicas int) string {
		return fmt.Sprintf("apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: bank}\nspec:\n  profile: cockroachdb\n"+
			"  image: db:%s\n  resources: {requests: {cpu: %q}}\n  regions: [{name: east, clusters: [{name: use1, replicas: %d}]}]\n",
			image, cpu, replicas)
	}
	var state ClusterState
	var err error
	for i, topology := range []string{text("v1", "1", 3), text("v2", "1", 3), text("v2", "1", 3), text("v2", "2", 4)} {
		state.Stored.Topologies, err = state.Stored.Topologies.WithTopology(topology)
		assert.NilError(t, err)
		state.Stored.Runs, err = state.Stored.Runs.WithRun(RunRecord{
			ID: fmt.Sprint(i), Started: time.Unix(int64(i), 0), Topology: TopologyID(topology), Outcome: OutcomeDone,
		})
		assert.NilError(t, err)
	}
	states := []ClusterState{state}
	runs, err := KnownRuns(states, time.Unix(9, 0))
	assert.NilError(t, err)
	FillRunChanges(states, runs, ParseRecorded)
	var summaries []string
	for _, r := range runs {
		summaries = append(summaries, SummarizeChanges(r.Changes, 9))
	}
	assert.DeepEqual(t, summaries, []string{"use1 3 → 4 replicas, resources", "", "v1 → v2", ""})
}
