package regions

import (
	"reflect"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// voters returns one voting cluster for each state ConfigMap.
func voters(records ...Record) (Votes, []ClusterState) {
	var v Votes
	var states []ClusterState
	for i, r := range records {
		name := string(rune('a' + i))
		v.clusters = append(v.clusters, name)
		states = append(states, ClusterState{Cluster: name, Record: r})
	}
	return v, states
}

func TestHearPauses(t *testing.T) {
	t.Parallel()
	said := func(on bool, minute int) Record {
		return Record{
			Exists: true, Control: Control{Pause: &Pause{On: on, By: "ada", At: time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)}},
		}
	}
	nothing := Record{Exists: true}
	far := said(false, 0)
	far.Control.Pause.At = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		records []Record
		paused  bool
	}{
		"nothing recorded":                  {[]Record{nothing, nothing, nothing}, false},
		"one records a pause":               {[]Record{nothing, said(true, 1), nothing}, true},
		"one records the end":               {[]Record{said(true, 1), said(false, 2), said(true, 1)}, true},
		"one records it with a future time": {[]Record{said(true, 1), far, said(true, 1)}, true},
		"a majority records the end":        {[]Record{said(true, 1), said(false, 2), said(false, 2)}, false},
		"paused again":                      {[]Record{said(true, 3), said(false, 2), said(false, 2)}, true},
		"one of two records the end":        {[]Record{said(true, 1), said(false, 2)}, true},
		"only one records it":               {[]Record{said(false, 2)}, false},
		"one is back without its state":     {[]Record{said(false, 2), said(false, 2), {}}, false},
	} {
		v, states := voters(test.records...)
		heard := v.Hear(states)
		assert.Equal(t, Paused(heard) != nil, test.paused, name)
		assert.Assert(t, reflect.DeepEqual(v.Hear(heard), heard), name) // idempotent
	}
}

func TestHearApprovals(t *testing.T) {
	t.Parallel()
	said := func(run string) Record {
		return Record{Exists: true, Control: Control{Approved: map[string]string{"eu": run}}}
	}
	for name, test := range map[string]struct {
		records  []Record
		approved bool
	}{
		"a majority records it": {[]Record{said("run"), said("run"), said("")}, true},
		"one records it":        {[]Record{said("run"), {Exists: true}, {Exists: true}}, false},
		"of another run":        {[]Record{said("run"), said("other"), said("other")}, false},
		"one of two does":       {[]Record{said("run"), {Exists: true}}, false},
	} {
		v, states := voters(test.records...)
		assert.Equal(t, Approved(v.Hear(states), "eu", "run"), test.approved, name)
	}
}

func TestHearEvacuations(t *testing.T) {
	t.Parallel()
	said := func(on bool, run string, minute int) Record {
		at := time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)
		return Record{Exists: true, Evacuations: map[string]Evacuation{"a": {On: on, By: run, At: at}}}
	}
	nothing := Record{Exists: true}
	silent := Record{Exists: true, Drills: []DrillRecord{{}}} // a marker: this cluster is dropped below
	for name, test := range map[string]struct {
		records []Record
		away    bool
		doubt   bool
	}{
		"a majority records it":         {[]Record{said(true, "one", 1), said(true, "one", 1), nothing}, true, false},
		"one records it":                {[]Record{nothing, said(true, "one", 9), nothing}, false, true},
		"one records the end":           {[]Record{said(true, "one", 1), said(false, "two", 9), said(true, "one", 1)}, true, false},
		"one of two records it":         {[]Record{said(true, "one", 1), nothing}, true, true},
		"one of three, one unreachable": {[]Record{said(true, "one", 1), nothing, silent}, true, true},
		"a majority records the end":    {[]Record{said(true, "one", 1), said(false, "two", 2), said(false, "two", 2)}, false, true},
		"all record the end":            {[]Record{said(false, "two", 2), said(false, "two", 2), said(false, "two", 2)}, false, false},
		"one alone, another rebuilt":    {[]Record{said(true, "one", 1), {}}, true, false},
	} {
		v, states := voters(test.records...)
		if len(states) == 3 && len(states[2].Record.Drills) > 0 {
			states = states[:2]
		}
		heard := v.Hear(states)
		for range 2 { // idempotent
			e := heard[1].Record.Evacuations["a"]
			assert.Equal(t, e.On, test.away, name)
			assert.Equal(t, e.Doubt != "", test.doubt, "%s: %s", name, e.Doubt)
			heard = v.Hear(heard)
		}
	}
}
