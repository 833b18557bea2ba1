package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func renderPlanText(p *planner.Plan) string {
	var out strings.Builder
	WritePlan(&out, Style{}, p)
	return out.String()
}

func TestPlanWithoutChanges(t *testing.T) {
	t.Parallel()
	p := samplePlan()
	p.Steps, p.Objects, p.Summary, p.Goal.Now = nil, nil, planner.Summary{}, p.Goal.SteadyState
	golden.Assert(t, renderPlanText(p), "plan-no-changes.golden")
	p.Clusters[1].Reachable, p.Clusters[1].Error = false, "connection refused"
	assert.Check(t, strings.HasPrefix(renderPlanText(p), "No changes. "), renderPlanText(p))
}

// A survival goal that the placement does not meet is never shown as a fact.
func TestPlanWithUnmetGoal(t *testing.T) {
	t.Parallel()
	p := samplePlan()
	p.Steps = nil
	p.Goal = planner.SurvivalGoal{
		Failure: regions.FailureNode, WhileUpdating: regions.FailureNone, Applies: true, Source: "live",
		Guaranteed: &planner.SchedulingGuarantee{Failure: regions.FailureNone, WhileUpdating: regions.FailureNone},
	}
	var out strings.Builder
	writePlanFaultTolerance(&out, Style{}, p)
	golden.Assert(t, out.String(), "plan-goal-not-met.golden")
}

// Generated changes to the DNS servers take one line. Other changes to them, and overwritten manual edits, are shown in full.
func TestPlanSummarisesDNSConfiguration(t *testing.T) {
	t.Parallel()
	p := samplePlan()
	p.Objects = nil
	update := func(cluster, apiVersion, kind, path string) {
		p.Objects = append(p.Objects, planner.ObjectChange{
			Cluster: cluster, Action: planner.ActionUpdate,
			Object: regions.ObjectRef{APIVersion: apiVersion, Kind: kind, Name: regions.DNSServerName("bank")},
			Fields: []planner.FieldChange{{Path: path, Before: "sha256:a" + cluster, After: "sha256:b" + cluster}},
		})
	}
	for _, cluster := range []string{"use1", "usw1"} {
		update(cluster, "v1", "ConfigMap", "data['topology.yaml']")
		update(cluster, "apps/v1", "Deployment", "spec.template.metadata.annotations['quorate.dev/authority']")
	}
	var out strings.Builder
	writePlanChanges(&out, Style{}, p)
	p.Objects[0].Fields[0].By = "set by kubectl-edit"
	p.Objects[1].Fields = append(p.Objects[1].Fields, planner.FieldChange{Path: "spec.replicas", Before: 1, After: 2})
	writePlanChanges(&out, Style{}, p)
	golden.Assert(t, out.String(), "plan-dns-configuration.golden")
}
