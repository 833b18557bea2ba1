package planner_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A change to any other Job is refused.
func TestChangedHelmHookJobsAreRecreated(t *testing.T) {
	t.Parallel()
	job := func(image string, annotations map[string]any) map[string]any {
		return map[string]any{
			"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]any{
				"name": "start", "namespace": "bank",
				"annotations": annotations,
			},
			"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{map[string]any{
				"name":  "start",
				"image": image,
			}}}}},
		}
	}
	for name, test := range map[string]struct {
		annotations map[string]any
		refused     bool
	}{
		"a hook": {map[string]any{"helm.sh/hook": "post-install"}, false},
		"hook with a delete policy": {
			map[string]any{"helm.sh/hook": "post-install", "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded"}, false,
		},
		"hook that is not deleted before creation": {map[string]any{
			"helm.sh/hook":               "post-install",
			"helm.sh/hook-delete-policy": "hook-succeeded",
		}, true},
		"plain Job":           {map[string]any{}, true},
		"without annotations": {nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
			in := w.buildInput()
			before, after := job("db:v1", test.annotations), job("db:v2", test.annotations)
			in.Desired["use1"] = append(in.Desired["use1"], after)
			for i := range in.Observed {
				if in.Observed[i].Cluster == "use1" {
					in.Observed[i].Objects = append(in.Observed[i].Objects, regions.ObjectState{
						Ref: planner.RefOf(after), Live: before, After: after,
						Rejected: `Job.batch "start" is invalid: spec.template: Invalid value: {"spec":{}}: field is immutable`,
					})
				}
			}
			p := planner.Build(in)
			assert.Equal(t, slices.Contains(refusalCodes(p), "rejected"), test.refused, formatPlan(p))
			recreated := slices.ContainsFunc(p.Steps, func(s planner.Step) bool {
				return slices.Contains(s.Payload.Recreate, planner.RefOf(after))
			})
			assert.Equal(t, recreated, !test.refused, formatPlan(p))
		})
	}
}
