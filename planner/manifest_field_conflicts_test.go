package planner_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// newDeploymentWithEditedObjects returns an installed deployment in which edit modifies the objects of one kind in use1.
func newDeploymentWithEditedObjects(t *testing.T, kind string, edit func(*regions.ObjectState)) *fakeDeployment {
	t.Helper()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.clusters["use1"].edit = func(o *regions.ObjectState) {
		if o.Ref.Kind == kind {
			edit(o)
		}
	}
	return w
}

// newDeploymentWithFieldConflict returns a deployment in which kubectl-edit has changed a field of a Service.
func newDeploymentWithFieldConflict(t *testing.T) *fakeDeployment {
	t.Helper()
	return newDeploymentWithEditedObjects(t, "Service", func(o *regions.ObjectState) {
		o.Live = newObject("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "10.0.0.1"})
		o.Conflicts = []regions.FieldConflict{{
			Manager: "kubectl-edit", Field: ".spec.clusterIP", Time: time.Date(2026, 11, 5, 4, 3, 2, 0, time.UTC),
		}}
	})
}

func TestFieldConflictNamesManagerAndCommands(t *testing.T) {
	t.Parallel()
	golden.Assert(t, formatPlan(newDeploymentWithFieldConflict(t).buildPlan()), "refusals-conflict.golden")
}

func TestForceManagerOverridesOnlyNamedManagers(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		force   []string
		refused int
		unknown string // noted as an unknown field manager
	}{
		{"nobody", nil, 1, ""},
		{"the one", []string{"kubectl-edit"}, 0, ""},
		{"another", []string{"helm"}, 1, "helm"},
		{"both", []string{"helm", "kubectl-edit"}, 0, "helm"},
	} {
		t.Run(test.name, func(t *testing.T) {
			in := newDeploymentWithFieldConflict(t).buildInput()
			in.ForceManagers = test.force
			p := planner.Build(in)
			if len(p.Refusals) != test.refused || !strings.Contains(strings.Join(p.Notes, "\n"), test.unknown) {
				t.Errorf("refusals %v, notes %v", p.Refusals, p.Notes)
			}
			if test.refused > 0 {
				return
			}
			at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.ID == "use1/apply" })
			force := p.Steps[at].Payload.Force
			if len(force) != 1 || force[0].Object.Kind != "Service" || !slices.Equal(force[0].Managers, []string{"kubectl-edit"}) {
				t.Errorf("the step forces %v", force)
			}
			if !slices.ContainsFunc(p.Objects, func(o planner.ObjectChange) bool {
				return o.Cluster == "use1" && o.Object.Kind == "Service" && strings.Contains(o.Note, "kubectl-edit")
			}) {
				t.Errorf("the plan does not name the overridden field manager:\n%s", formatPlan(p))
			}
			again, drift := planner.ReplanSaved(planner.Save(p, in), newDeploymentWithFieldConflict(t).buildInput())
			if len(drift) > 0 || len(again.Refusals) > 0 {
				t.Errorf("the saved plan loses the forced field managers: %v %v", drift, again.Refusals)
			}
		})
	}
}

// Forcing only one of two managers of an object is refused, because a forced apply would overwrite both.
func TestAllConflictingManagersMustBeForced(t *testing.T) {
	t.Parallel()
	w := newDeploymentWithFieldConflict(t)
	one := w.clusters["use1"].edit
	w.clusters["use1"].edit = func(o *regions.ObjectState) {
		if one(o); len(o.Conflicts) > 0 {
			o.Conflicts = append(o.Conflicts, regions.FieldConflict{Manager: "helm", Field: ".spec.ports"})
		}
	}
	for _, test := range []struct{ force, refused, forced []string }{
		{nil, []string{"helm", "kubectl-edit"}, nil},
		{[]string{"helm"}, []string{"kubectl-edit"}, nil},
		{[]string{"kubectl-edit"}, []string{"helm"}, nil},
		{[]string{"helm", "kubectl-edit"}, nil, []string{"helm", "kubectl-edit"}},
	} {
		in := w.buildInput()
		in.ForceManagers = test.force
		p := planner.Build(in)
		for i, manager := range test.refused {
			if len(p.Refusals) != len(test.refused) || !strings.Contains(p.Refusals[i].Message, `"`+manager+`"`) {
				t.Errorf("forcing %v: refusals %v, want those of %v", test.force, p.Refusals, test.refused)
			}
		}
		if test.forced == nil {
			continue
		}
		at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.ID == "use1/apply" })
		if force := p.Steps[at].Payload.Force; len(p.Refusals) > 0 || len(force) != 1 || !slices.Equal(force[0].Managers, test.forced) {
			t.Errorf("forcing both: refusals %v, the step forces %v", p.Refusals, force)
		}
	}
}

func TestFieldChangesAreAttributedToManagers(t *testing.T) {
	t.Parallel()
	for field, specs := range map[string]struct{ before, after map[string]any }{
		`.spec.template.spec.containers[name="db"].image`: {
			map[string]any{"template": podTemplateForImage("A")}, map[string]any{"template": podTemplateForImage("B")},
		},
		`.spec.ports[port=80,protocol="TCP"].targetPort`: {
			map[string]any{"ports": []any{map[string]any{"port": int64(80), "targetPort": int64(1)}}},
			map[string]any{"ports": []any{map[string]any{"port": int64(80), "targetPort": int64(2)}}},
		},
		`.spec.selector.app.kubernetes.io/name`: {
			map[string]any{"selector": map[string]any{"app.kubernetes.io/name": "a"}},
			map[string]any{"selector": map[string]any{"app.kubernetes.io/name": "b"}},
		},
		`.spec.selector`: {
			map[string]any{"selector": map[string]any{"app": "a"}}, map[string]any{"selector": map[string]any{"app": "b"}},
		},
	} {
		w := newDeploymentWithEditedObjects(t, "Service", func(o *regions.ObjectState) {
			o.Live, o.After = newObject("v1", "Service", "bank", "bank", specs.before), newObject("v1", "Service", "bank", "bank",
				specs.after)
			o.Conflicts = []regions.FieldConflict{{Manager: "hand", Field: field}}
		})
		p := w.buildPlan()
		if !slices.ContainsFunc(p.Objects, func(o planner.ObjectChange) bool {
			return slices.ContainsFunc(o.Fields, func(f planner.FieldChange) bool { return strings.Contains(f.By, `"hand"`) })
		}) {
			t.Errorf("%s is not attributed:\n%s", field, formatPlan(p))
		}
	}
}

func TestManuallyDeletedObjectsAreRecreated(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	for ref := range w.clusters["euw1"].objects {
		if ref.Kind != "Namespace" {
			delete(w.clusters["euw1"].objects, ref)
		}
	}
	p := w.buildPlan()
	golden.Assert(t, formatNotesAndRefusals(p), "notes-removed-by-hand.golden")
	if p.Summary.Create != 2 || p.Summary.Disruptive > 0 {
		t.Errorf("%+v", p.Summary)
	}
	w.runPlan(p)
	if again := w.buildPlan(); !again.Empty() || len(again.Notes) > 0 {
		t.Errorf("the object is not recreated:\n%s", formatPlan(again))
	}
}

// The hint gives the exact topology edit that adopts the replicas. After that edit, quorate owns the replica count.
func TestAdoptManuallyAddedReplicas(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.setPoolState("use1/bank", "replicas=5 pods=A,A,A,A,A managers=kubectl")
	in := w.buildInput()
	in.ReplicasAt = map[string]string{"use1": "topology.yaml:31"}
	p := planner.Build(in)
	golden.Assert(t, formatNotesAndRefusals(p), "refusals-replicas-by-hand.golden")
	w.topology = mustParseTopology(t, "cockroachdb", "us: use1*5; west: usw1*3; eu: euw1*3", surviveRegionGoal)
	p = w.buildPlan()
	if len(p.Refusals) > 0 || p.Summary.Disruptive > 0 || p.Summary.Added > 0 {
		t.Errorf("after the edit:\n%s", formatPlan(p))
	}
	w.runPlan(p)
	if managers := w.clusters["use1"].statefulSets["bank"].managers; !slices.Equal(managers, []string{planner.RolloutManager}) {
		t.Errorf("replicas is still managed by %v", managers)
	}
}

// Refusals for immutable fields name the field and give a hint. Other refusals quote the API server.
func TestImmutableFieldRefusals(t *testing.T) {
	t.Parallel()
	const forbidden = "StatefulSet.apps \"bank\" is invalid: spec: Forbidden: updates to statefulset spec for fields other than " +
		"'replicas', 'template' are forbidden"
	tests := []struct {
		name, kind, rejected string
		change               func(spec map[string]any)
	}{
		{
			"serviceName", "StatefulSet", forbidden, func(spec map[string]any) { spec["serviceName"] = "other" },
		},
		{
			"volumes", "StatefulSet", forbidden,
			func(spec map[string]any) {
				spec["volumeClaimTemplates"] = []any{map[string]any{"spec": map[string]any{"size": "2Gi"}}}
			},
		},
		{
			"another class", "StatefulSet", forbidden,
			func(spec map[string]any) {
				spec["volumeClaimTemplates"] = []any{map[string]any{"spec": map[string]any{"storageClassName": "other"}}}
			},
		},
		{
			"clusterIP", "Service", `Service "bank" is invalid: spec.clusterIPs[0]: Invalid value: ["10.0.0.1"]: may not change once set`,
			func(spec map[string]any) { spec["clusterIPs"] = []any{"10.0.0.1"} },
		},
		{
			"address in use", "Service",
			`Service "bank" is invalid: spec.clusterIPs: Invalid value: ["10.96.0.53"]: failed to allocate IP 10.96.0.53: provided IP is already allocated`, func(spec map[string]any) {
				spec["clusterIPs"] = []any{"10.96.0.53"}
			},
		},
		{
			"another refusal", "Service", "spec.ports: Required value", func(spec map[string]any) { spec["ports"] = nil },
		},
	}
	var out strings.Builder
	for _, test := range tests {
		w := newDeploymentWithEditedObjects(t, test.kind, func(o *regions.ObjectState) {
			spec := maps.Clone(o.Live["spec"].(map[string]any))
			if test.kind == "StatefulSet" {
				o.Live["spec"].(map[string]any)["volumeClaimTemplates"] = []any{map[string]any{"spec": map[string]any{"size": "1Gi"}}}
				spec["volumeClaimTemplates"] = []any{map[string]any{"spec": map[string]any{"size": "1Gi"}}}
			}
			test.change(spec)
			o.After = newObject(o.Ref.APIVersion, o.Ref.Kind, "bank", "bank", spec)
			o.Rejected = test.rejected
		})
		p := w.buildPlan()
		if got := refusalCodes(p); !slices.Equal(got, []string{"rejected"}) {
			t.Errorf("%s: refused with %v", test.name, got)
		}
		fmt.Fprintf(&out, "%s:\n%s", test.name, formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "refusals-immutable.golden")
}

func TestReadOnlyPlanNotesItsLimitations(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	for _, k := range w.clusters {
		k.edit = func(o *regions.ObjectState) {
			o.ClientSide = "read-only"
			if o.Live != nil { // only the live object has server defaults
				o.Live["filledIn"] = "by the server"
			}
		}
	}
	w.image = "B"
	in := w.buildInput()
	in.ReadOnly = true
	p := planner.Build(in)
	assertPlanInvariants(t, p)
	got := formatPlan(p)
	golden.Assert(t, formatNotesAndRefusals(p), "notes-read-only.golden")
	if !p.ReadOnly || strings.Contains(got, "filledIn") || p.Summary.Disruptive != 9 {
		t.Errorf("read only %t:\n%s", p.ReadOnly, got)
	}
}
