package planner_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Planning waits for terminating objects, and is refused while a StatefulSet is terminating.
func TestObjectsThatAreBeingDeleted(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)
	deleted := func(kind string, ago time.Duration) func(*planner.Observation) {
		return eachOfKind(kind, func(o *regions.ObjectState) {
			o.Live, o.After = deletedAt(o.Live, now.Add(-ago)), deletedAt(o.After, now.Add(-ago))
		})
	}
	unlisted := func(o *planner.Observation) { o.State.StatefulSets = nil }
	for name, test := range map[string]struct {
		edits               []func(*planner.Observation)
		waits, early, noted bool
	}{
		"nothing is deleted":                {},
		"StatefulSet just deleted":          {edits: edits(deleted("StatefulSet", 0), unlisted), waits: true, early: true},
		"StatefulSet deleted long ago":      {edits: edits(deleted("StatefulSet", time.Hour), unlisted), waits: true, early: true},
		"StatefulSet deleted after listing": {edits: edits(deleted("StatefulSet", 0)), waits: true, early: true},
		"StatefulSet only in the diff":      {edits: edits(unlisted), waits: true, early: true},
		"StatefulSet only in the list": {
			edits: edits(eachOfKind("StatefulSet", func(o *regions.ObjectState) { o.Live = nil })), waits: true, early: true,
		},
		"terminating StatefulSet only in the list": {
			edits: edits(eachOfKind("StatefulSet", func(o *regions.ObjectState) { o.Live = nil }), unlisted,
				func(o *planner.Observation) { o.State.Ending = []string{"bank"} }),
			waits: true, early: true,
		},
		"a Service was deleted just now": {edits: edits(deleted("Service", time.Second)), waits: true, noted: true},
		"a Service was deleted long ago": {edits: edits(deleted("Service", time.Hour)), noted: true},
		"namespace is terminating":       {edits: edits(deleted("StatefulSet", 0), namespaceGoes), noted: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := installed(t, deployment(t, "cockroachdb", three, promised)).input()
			in.Now = now
			usual := len(planner.Build(in).Notes)
			for _, edit := range test.edits {
				edit(&in.Observed[1])
			}
			p := planner.Build(in)
			assert.Equal(t, len(planner.Fleeting(in)) > 0, test.waits)
			assert.Equal(t, p.Early(), test.early, "%v", p.Refusals)
			if !test.early {
				assert.DeepEqual(t, refused(p), []string(nil))
				assert.Equal(t, len(p.Notes) > usual, test.noted, "%q", p.Notes)
			}
		})
	}
}

func edits(all ...func(*planner.Observation)) []func(*planner.Observation) { return all }

func namespaceGoes(o *planner.Observation) { o.State.NamespaceTerminating = true }

func eachOfKind(kind string, edit func(*regions.ObjectState)) func(*planner.Observation) {
	return func(o *planner.Observation) {
		for i := range o.Objects {
			if o.Objects[i].Ref.Kind == kind {
				edit(&o.Objects[i])
			}
		}
	}
}

func deletedAt(object map[string]any, at time.Time) map[string]any {
	out, metadata := maps.Clone(object), maps.Clone(object["metadata"].(map[string]any))
	metadata["deletionTimestamp"], metadata["finalizers"] = at.Format(time.RFC3339), []any{"example.com/slow"}
	out["metadata"] = metadata
	return out
}

// The refusal codes are those of a missing StatefulSet, but the messages differ.
func TestASetThatEndsIsNotCalledGone(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		build func(planner.Input) *planner.Plan
		pods  bool // whether its pods keep running
		code  string
	}{
		"apply":              {planner.Build, true, "not-yet"},
		"apply without pods": {planner.Build, false, "not-yet"},
		"restart": {
			func(in planner.Input) *planner.Plan { return planner.BuildRestart(in, planner.Restart{}) }, true, "set-gone",
		},
		"evacuate": {
			func(in planner.Input) *planner.Plan {
				return planner.BuildEvacuate(in, planner.Evacuation{Region: "eu"})
			}, true, "set-gone",
		},
		"replace": {func(in planner.Input) *planner.Plan {
			return planner.BuildReplace(in, regions.ReplicaID{Cluster: "use1", Pool: "bank"})
		}, true, "set-gone"},
	} {
		t.Run(name, func(t *testing.T) {
			in := newCrew(t, "cockroachdb", three).in()
			state := &in.Observed[0].State
			state.StatefulSets, state.Ending = nil, []string{"bank"}
			for i, pod := range state.Pods {
				state.Pods[i].Loose = &regions.LoosePod{Labels: planner.SelectorOf(desiredSetOf(in, "use1")), Claims: claimsFor(in, pod.ID)}
			}
			if !test.pods {
				state.Pods = nil
			}
			p := test.build(in)
			assert.Assert(t, slices.Contains(refused(p), test.code), remarks(p))
			assert.Assert(t, !strings.Contains(remarks(p), "bank is missing"), remarks(p))
		})
	}
}
