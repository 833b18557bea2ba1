package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// rejectPVCTemplateChange makes the API server of use1 reject the StatefulSet's desired volumeClaimTemplates.
func rejectPVCTemplateChange(w *fakeDeployment) *fakeDeployment {
	volumes := func(size string) []any { return []any{map[string]any{"spec": map[string]any{"size": size}}} }
	w.clusters["use1"].edit = func(o *regions.ObjectState) {
		if o.Ref.Kind != "StatefulSet" {
			return
		}
		o.Rejected = "StatefulSet.apps \"bank\" is invalid: spec.volumeClaimTemplates: Invalid value"
		o.After = newObject(o.Ref.APIVersion, o.Ref.Kind, "bank", "bank", map[string]any{"volumeClaimTemplates": volumes("2Gi")})
		if o.Live != nil {
			o.Rejected = "StatefulSet.apps \"bank\" is invalid: spec: Forbidden: updates to statefulset spec for fields other than " +
				"'replicas' are forbidden"
			o.Live = newObject(o.Ref.APIVersion, o.Ref.Kind, "bank", "bank", map[string]any{"volumeClaimTemplates": volumes("1Gi")})
		}
	}
	return w
}

// A refusal's hint depends on whether the object exists, whether a database exists, and whether all clusters are reachable.
func TestRefusalHints(t *testing.T) {
	t.Parallel()
	topology := mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	var out strings.Builder
	for _, test := range []struct {
		name    string
		fixture *fakeDeployment
	}{
		{"nothing is there that could be put back", rejectPVCTemplateChange(newFakeDeployment(t, topology, "A"))},
		{"there is a database", rejectPVCTemplateChange(installedDeployment(t, topology))},
		{"nobody knows whether there is a database", rejectPVCTemplateChange(newUnrecordedInstall(t))},
		{"a cluster is silent", installedDeployment(t, mustParseTopology(t, "cockroachdb",
			"us: use1*3; eu: euw1*3")).withEdit(func(w *fakeDeployment) {
			w.clusters["euw1"].unreachable = "connection refused"
		})},
		{"a Job cannot change", installedDeployment(t, topology).withEdit(editObservedObjects("use1", func(o *regions.ObjectState) {
			if o.Ref.Kind == "Service" {
				o.Ref.Kind, o.Rejected = "Job", "spec.template: field is immutable"
			}
		}))},
	} {
		p := test.fixture.buildPlan()
		if len(p.Refusals) == 0 {
			t.Fatalf("%s: nothing is refused:\n%s", test.name, formatPlan(p))
		}
		fmt.Fprintf(&out, "%s:\n    %s: %s\n", test.name, p.Refusals[0].Code, p.Refusals[0].Hint)
	}
	golden.Assert(t, out.String(), "advice.golden")
}

// newUnrecordedInstall returns a generic database with no recorded installation and no ready pod, so quorate cannot tell whether it has
// data.
func newUnrecordedInstall(t *testing.T) *fakeDeployment {
	w := installedDeployment(t, mustParseTopology(t, "generic", nineReplicaLayout))
	for name, k := range w.clusters {
		k.state.Stored.Database.Installed = "" // the run crashed before recording it
		w.setPoolState(name+"/bank", "pods=A~,A~,A~")
	}
	return w
}

// Before the database is initialised, the hint is to delete the StatefulSet, and following it must allow the installation.
func TestImmutableFieldHintBeforeInit(t *testing.T) {
	t.Parallel()
	w := rejectPVCTemplateChange(newInterruptedInstall(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal),
		"use1/names"))
	p := w.buildPlan()
	if got := refusalCodes(p); !slices.Equal(got, []string{"rejected"}) {
		t.Fatalf("refused with %v:\n%s", got, formatPlan(p))
	}
	for _, command := range []string{
		"kubectl --context use1 -n bank delete statefulset bank", "kubectl --context use1 -n bank delete pvc data-bank-0 data-bank-1 " +
			"data-bank-2",
	} {
		if !strings.Contains(p.Refusals[0].Hint, command) {
			t.Errorf("the hint lacks the command %q: %s", command, p.Refusals[0].Hint)
		}
	}
	delete(w.clusters["use1"].statefulSets, "bank")
	w.clusters["use1"].edit = nil
	p = w.buildPlan()
	if len(p.Refusals) > 0 {
		t.Fatalf("still refused after following the hint:\n%s", formatPlan(p))
	}
	w.runPlan(p)
}
