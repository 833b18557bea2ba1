package rollout

import (
	"errors"
	"strings"
	"testing"
	"time"
	"unicode"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Untrusted text from pods and controllers must not add lines or terminal escapes to an error.
func TestErrorsEscapeControlCharacters(t *testing.T) {
	t.Parallel()
	const forged = "x\nDone: all steps are complete.\r\x1b[2J\u202e"
	id := regions.ReplicaID{Cluster: "e1", Pool: "bank"}
	now := time.Unix(0, 0)
	checkStart := func(state regions.ClusterState) error {
		p := &startFailureTracker{timeout: time.Hour, since: map[string]time.Time{}, now: func() time.Time { return now }}
		assert.NilError(t, p.checkPodStart(state, id))
		now = now.Add(24 * time.Hour)
		return p.checkPodStart(state, id)
	}
	sts := regions.StatefulSetState{Name: "bank", Replicas: 1, CreateFailure: forged}
	pod := regions.PodState{ID: id, UID: "u", Waiting: "ImagePullBackOff", WaitingMessage: forged, Image: forged}
	all := map[string]error{
		"a pod that is not created": checkStart(regions.ClusterState{Cluster: "e1", StatefulSets: []regions.StatefulSetState{sts}}),
		"a pod that cannot start": checkStart(regions.ClusterState{
			Cluster: "e1", StatefulSets: []regions.StatefulSetState{sts}, Pods: []regions.PodState{pod},
		}),
		"a command's last output line": errors.New(lastLine("one\n" + strings.ReplaceAll(forged, "\n", "\r"))),
		"a pause": errPaused((&planExecution{
			RunConfig: RunConfig{Topology: &regions.Topology{}},
			plan:      &planner.Plan{},
		}).describePause(clusterSnapshot{
			states: map[string]regions.ClusterState{
				"e1": {Stored: regions.StateConfigMap{Control: regions.RunControl{Pause: &regions.Pause{On: true, By: forged, At: now}}}},
			},
		})),
		"another template": &planner.TemplateDriftError{Changes: []planner.FieldChange{{
			Path: forged, Before: forged, After: []any{forged},
			By: forged,
		}}},
	}
	for name, err := range all {
		assert.Assert(t, err != nil, name)
		assert.Check(t, !strings.ContainsFunc(err.Error(), func(r rune) bool {
			return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
		}), "%s: %q", name, err)
	}
}
