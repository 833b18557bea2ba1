package session

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

const declaredSchedules = `  helperImage: registry.example.com/quorate:2
  monitor: {}
  schedules:
    renewal: {cron: "@hourly"}
    drills: [{drill: replica-loss, lose: e1/shop-0, cron: "@weekly"}]
`

func withSchedules(text string) string {
	return strings.Replace(text, "  regions:\n", declaredSchedules+"  regions:\n", 1)
}

// The webhook and the DNS servers of an earlier version read the recorded topology, and reject fields that they do not know.
func TestRecordedTopologyOmitsTheSchedules(t *testing.T) {
	t.Parallel()
	text, err := load.RecordedText([]byte(withSchedules(patchedTopologyYAML)))
	assert.NilError(t, err)
	recorded, err := buildDeployment(t, text)
	assert.NilError(t, err)
	assert.Assert(t, !recorded.Topology.HasSchedules() && !strings.Contains(text, "schedules") && !strings.Contains(text, "monitor"), text)
}

func TestRollbackKeepsTheSchedules(t *testing.T) {
	t.Parallel()
	const patch = "    - {target: {kind: CronJob}, patch: '- {op: add, path: /spec/failedJobsHistoryLimit, value: 9}'}\n"
	current, err := buildDeployment(t, withSchedules(patchedTopologyYAML)+patch)
	assert.NilError(t, err)
	previous, err := buildDeployment(t, patchedTopologyYAML)
	assert.NilError(t, err)
	rollback, err := (&Session{}).buildPreviousDeployment(&Clusters{Deployment: current}, regions.RollbackTarget{
		Text: patchedTopologyYAML,
		To:   regions.KnownRun{RunRecord: regions.RunRecord{ID: "r1", StatefulSetsDigest: planner.StatefulSetsDigest(previous.Desired)}},
	})
	assert.NilError(t, err)
	assert.Assert(t, len(current.Desired["e1"]) > len(previous.Desired["e1"]))
	assert.DeepEqual(t, rollback.Desired, current.Desired)
}

func TestSchedulesGiveApplyNoClusterWideWrite(t *testing.T) {
	t.Parallel()
	writes := func(text string) []regions.Permission {
		d, err := buildDeployment(t, text)
		assert.NilError(t, err)
		required := access.Requirements(access.Apply, d.PermissionContext(d.Topology.OrderedClusters()[0]))
		return lists.Filter(access.PermissionsOf(required), func(p regions.Permission) bool {
			return p.Namespace == "" && !slices.Contains([]string{"get", "list", "watch"}, p.Verb)
		})
	}
	assert.DeepEqual(t, writes(withSchedules(patchedTopologyYAML)), writes(patchedTopologyYAML))
}

func TestPeriodIsNotWonWithoutAClaim(t *testing.T) {
	t.Parallel()
	c, err := kube.NewUnreachableCluster("a", errors.New("no token"), kube.Options{})
	assert.NilError(t, err)
	s := &Session{Now: time.Now, Narration: io.Discard, Job: &Job{Task: "backup", Name: "job-1", Cluster: "a"}}
	record, err := s.claimPeriod(t.Context(), &Clusters{ByName: map[string]*kube.Cluster{"a": c}},
		[]planner.Observation{{Cluster: "a", State: regions.ClusterState{Cluster: "a"}}})
	assert.Assert(t, err != nil && record.Job == "", record)
}
