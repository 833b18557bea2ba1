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
func TestPlanWaitsForPendingDeletions(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)
	deleted := func(kind string, ago time.Duration) func(*planner.Observation) {
		return editObjectsOfKind(kind, func(o *regions.ObjectState) {
			o.Live, o.After = withDeletionTimestamp(o.Live, now.Add(-ago)), withDeletionTimestamp(o.After, now.Add(-ago))
		})
	}
	unlisted := func(o *planner.Observation) { o.State.StatefulSets = nil }
	for name, test := range map[string]struct {
		edits                   []func(*planner.Observation)
		waits, transient, noted bool
	}{
		"nothing is deleted":       {},
		"StatefulSet just deleted": {edits: observationEdits(deleted("StatefulSet", 0), unlisted), waits: true, transient: true},
		"StatefulSet deleted long ago": {
			edits: observationEdits(deleted("StatefulSet", time.Hour), unlisted), waits: true,
			transient: true,
		},
		"StatefulSet deleted after listing": {edits: observationEdits(deleted("StatefulSet", 0)), waits: true, transient: true},
		"StatefulSet only in the diff":      {edits: observationEdits(unlisted), waits: true, transient: true},
		"StatefulSet only in the list": {
			edits: observationEdits(editObjectsOfKind("StatefulSet", func(o *regions.ObjectState) { o.Live = nil })), waits: true,
			transient: true,
		},
		"terminating StatefulSet only in the list": {
			edits: observationEdits(editObjectsOfKind("StatefulSet", func(o *regions.ObjectState) { o.Live = nil }), unlisted,
				func(o *planner.Observation) { o.State.Terminating = []string{"bank"} }),
			waits: true, transient: true,
		},
		"a Service was deleted just now": {edits: observationEdits(deleted("Service", time.Second)), waits: true, noted: true},
		"a Service was deleted long ago": {edits: observationEdits(deleted("Service", time.Hour)), noted: true},
		"namespace is terminating":       {edits: observationEdits(deleted("StatefulSet", 0), markNamespaceTerminating), noted: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
			in.Now = now
			baselineNotes := len(planner.Build(in).Notes)
			for _, edit := range test.edits {
				edit(&in.Observed[1])
			}
			p := planner.Build(in)
			assert.Equal(t, len(planner.PendingDeletions(in)) > 0, test.waits)
			assert.Equal(t, p.HasOnlyTransientRefusals(), test.transient, "%v", p.Refusals)
			if !test.transient {
				assert.DeepEqual(t, refusalCodes(p), []string(nil))
				assert.Equal(t, len(p.Notes) > baselineNotes, test.noted, "%q", p.Notes)
			}
		})
	}
}

func observationEdits(all ...func(*planner.Observation)) []func(*planner.Observation) { return all }

func markNamespaceTerminating(o *planner.Observation) { o.State.NamespaceTerminating = true }

func editObjectsOfKind(kind string, edit func(*regions.ObjectState)) func(*planner.Observation) {
	return func(o *planner.Observation) {
		for i := range o.Objects {
			if o.Objects[i].Ref.Kind == kind {
				edit(&o.Objects[i])
			}
		}
	}
}

func withDeletionTimestamp(object map[string]any, at time.Time) map[string]any {
	out, metadata := maps.Clone(object), maps.Clone(object["metadata"].(map[string]any))
	metadata["deletionTimestamp"], metadata["finalizers"] = at.Format(time.RFC3339), []any{"example.com/slow"}
	out["metadata"] = metadata
	return out
}

// The refusal codes are those of a missing StatefulSet, but the messages differ.
func TestTerminatingStatefulSetIsNotReportedMissing(t *testing.T) {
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
			in := newMemberFixture(t, "cockroachdb", nineReplicaLayout).plannerInput()
			state := &in.Observed[0].State
			state.StatefulSets, state.Terminating = nil, []string{"bank"}
			for i, pod := range state.Pods {
				state.Pods[i].Orphaned = &regions.OrphanedPod{
					Labels: planner.SelectorOf(desiredStatefulSet(in, "use1")),
					PVCs:   pvcNamesOfReplica(in, pod.ID),
				}
			}
			if !test.pods {
				state.Pods = nil
			}
			p := test.build(in)
			assert.Assert(t, slices.Contains(refusalCodes(p), test.code), formatNotesAndRefusals(p))
			assert.Assert(t, !strings.Contains(formatNotesAndRefusals(p), "bank is missing"), formatNotesAndRefusals(p))
		})
	}
}
