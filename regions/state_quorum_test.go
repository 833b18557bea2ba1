package regions

import (
	"reflect"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// newQuorumWithStates returns one voting cluster for each state ConfigMap.
func newQuorumWithStates(records ...StateConfigMap) (StateQuorum, []ClusterState) {
	var v StateQuorum
	var states []ClusterState
	for i, r := range records {
		name := string(rune('a' + i))
		v.clusters = append(v.clusters, name)
		states = append(states, ClusterState{Cluster: name, Stored: r})
	}
	return v, states
}

func TestPauseNeedsOneClusterResumeNeedsMajority(t *testing.T) {
	t.Parallel()
	recorded := func(on bool, minute int) StateConfigMap {
		return StateConfigMap{
			Exists: true, Control: RunControl{Pause: &Pause{On: on, By: "ada", At: time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)}},
		}
	}
	nothing := StateConfigMap{Exists: true}
	far := recorded(false, 0)
	far.Control.Pause.At = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		records []StateConfigMap
		paused  bool
	}{
		"nothing recorded":                  {[]StateConfigMap{nothing, nothing, nothing}, false},
		"one records a pause":               {[]StateConfigMap{nothing, recorded(true, 1), nothing}, true},
		"one records the end":               {[]StateConfigMap{recorded(true, 1), recorded(false, 2), recorded(true, 1)}, true},
		"one records it with a future time": {[]StateConfigMap{recorded(true, 1), far, recorded(true, 1)}, true},
		"a majority records the end":        {[]StateConfigMap{recorded(true, 1), recorded(false, 2), recorded(false, 2)}, false},
		"paused again":                      {[]StateConfigMap{recorded(true, 3), recorded(false, 2), recorded(false, 2)}, true},
		"one of two records the end":        {[]StateConfigMap{recorded(true, 1), recorded(false, 2)}, true},
		"only one records it":               {[]StateConfigMap{recorded(false, 2)}, false},
		"one is back without its state":     {[]StateConfigMap{recorded(false, 2), recorded(false, 2), {}}, false},
	} {
		v, states := newQuorumWithStates(test.records...)
		view := v.MajorityView(states)
		assert.Equal(t, ActivePause(view) != nil, test.paused, name)
		assert.Assert(t, reflect.DeepEqual(v.MajorityView(view), view), name) // idempotent
	}
}

func TestApprovalNeedsMajority(t *testing.T) {
	t.Parallel()
	recorded := func(run string) StateConfigMap {
		return StateConfigMap{Exists: true, Control: RunControl{Approved: map[string]string{"eu": run}}}
	}
	for name, test := range map[string]struct {
		records  []StateConfigMap
		approved bool
	}{
		"a majority records it": {[]StateConfigMap{recorded("run"), recorded("run"), recorded("")}, true},
		"one records it":        {[]StateConfigMap{recorded("run"), {Exists: true}, {Exists: true}}, false},
		"of another run":        {[]StateConfigMap{recorded("run"), recorded("other"), recorded("other")}, false},
		"one of two does":       {[]StateConfigMap{recorded("run"), {Exists: true}}, false},
	} {
		v, states := newQuorumWithStates(test.records...)
		assert.Equal(t, IsRegionApproved(v.MajorityView(states), "eu", "run"), test.approved, name)
	}
}

func TestEvacuationFollowsMajority(t *testing.T) {
	t.Parallel()
	recorded := func(on bool, run string, minute int) StateConfigMap {
		at := time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)
		return StateConfigMap{Exists: true, Evacuations: map[string]Evacuation{"a": {On: on, By: run, At: at}}}
	}
	nothing := StateConfigMap{Exists: true}
	unreachable := StateConfigMap{Exists: true, Drills: []DrillRecord{{}}} // a marker: this cluster is dropped below
	for name, test := range map[string]struct {
		records   []StateConfigMap
		evacuated bool
		doubt     bool
	}{
		"a majority records it": {[]StateConfigMap{recorded(true, "one", 1), recorded(true, "one", 1), nothing}, true, false},
		"one records it":        {[]StateConfigMap{nothing, recorded(true, "one", 9), nothing}, false, true},
		"one records the end": {[]StateConfigMap{recorded(true, "one", 1), recorded(false, "two", 9), recorded(true, "one",
			1)}, true, false},
		"one of two records it":         {[]StateConfigMap{recorded(true, "one", 1), nothing}, true, true},
		"one of three, one unreachable": {[]StateConfigMap{recorded(true, "one", 1), nothing, unreachable}, true, true},
		"a majority records the end": {[]StateConfigMap{recorded(true, "one", 1), recorded(false, "two", 2), recorded(false, "two",
			2)}, false, true},
		"all record the end": {[]StateConfigMap{recorded(false, "two", 2), recorded(false, "two", 2), recorded(false, "two",
			2)}, false, false},
		"one alone, another rebuilt": {[]StateConfigMap{recorded(true, "one", 1), {}}, true, false},
	} {
		v, states := newQuorumWithStates(test.records...)
		if len(states) == 3 && len(states[2].Stored.Drills) > 0 {
			states = states[:2]
		}
		view := v.MajorityView(states)
		for range 2 { // idempotent
			e := view[1].Stored.Evacuations["a"]
			assert.Equal(t, e.On, test.evacuated, name)
			assert.Equal(t, e.Unconfirmed != "", test.doubt, "%s: %s", name, e.Unconfirmed)
			view = v.MajorityView(view)
		}
	}
}
