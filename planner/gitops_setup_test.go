package planner_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	argoCDProtection    = `argocd.argoproj.io/sync-options: "Prune=confirm, Delete=false"`
	fluxProtection      = "kustomize.toolkit.fluxcd.io/prune: Disabled"
	fluxMerge           = ", kustomize.toolkit.fluxcd.io/ssa: merge"
	lastAppliedReplicas = `kubectl.kubernetes.io/last-applied-configuration: '{"spec":{"replicas":3}}'`
)

// managedBy returns an edit that gives the objects of a kind a controller and further metadata.
func managedBy(t *testing.T, controller, kind, metadata string) func(*regions.ObjectState) {
	return func(o *regions.ObjectState) {
		if o.Ref.Kind != kind {
			return
		}
		merged := maps.Clone(o.Live["metadata"].(map[string]any))
		maps.Copy(merged, decodeYAMLObject(t, metadata))
		o.AppliedBy, o.Live, o.After = controller, maps.Clone(o.Live), maps.Clone(o.After)
		o.Live["metadata"], o.After["metadata"] = merged, merged
	}
}

func TestGitOpsSetupWarnings(t *testing.T) {
	t.Parallel()
	const argo, flux, release = "Argo CD", "Flux", "helm.toolkit.fluxcd.io/name: bank"
	for name, test := range map[string]struct {
		controller, kind, annotations, labels, managers string
		expectsSync                                     bool
		want                                            string // the annotation or field manager that the only note names
	}{
		"no controller":      {annotations: lastAppliedReplicas},
		"Argo CD, protected": {controller: argo, annotations: argoCDProtection},
		"Argo CD, Namespace": {controller: argo, kind: "Namespace"}, // the apply adds the annotation
		"Argo CD, Service":   {controller: argo, kind: "Service"},
		"only Prune=false":   {controller: argo, annotations: "argocd.argoproj.io/sync-options: Prune=false", want: "Delete=false"},
		"only Delete=false":  {controller: argo, annotations: "argocd.argoproj.io/sync-options: Delete=false", want: "Prune=false"},
		"Replace": {
			controller: argo, annotations: `argocd.argoproj.io/sync-options: "Delete=false,Prune=false,Replace=true"`, want: "Replace=true",
		},
		"client-side replicas":  {controller: argo, annotations: argoCDProtection + ", " + lastAppliedReplicas, want: "last-applied"},
		"before the first sync": {annotations: lastAppliedReplicas, expectsSync: true, want: "last-applied"},
		"sole owner":            {controller: argo, annotations: argoCDProtection, managers: "argocd-controller", want: "last-applied"},
		"owned by kubectl":      {controller: argo, annotations: argoCDProtection, managers: "kubectl-patch", want: "quorate-rollout"},
		"Flux, protected":       {controller: flux, labels: fluxProtection + fluxMerge, annotations: lastAppliedReplicas},
		"Flux, Namespace":       {controller: flux, kind: "Namespace", annotations: regions.FluxPrune + ": x", want: "prune: disabled"},
		"Flux without Merge":    {controller: flux, annotations: fluxProtection, want: "ssa: Merge"},
		"HelmRelease":           {controller: flux, labels: release, want: "resource-policy"},
		"HelmRelease, kept":     {controller: flux, labels: release, annotations: "helm.sh/resource-policy: keep"},
	} {
		t.Run(name, func(t *testing.T) {
			w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
			w.setPoolState("use1/bank", "managers="+cmp.Or(test.managers, planner.RolloutManager))
			usual := w.buildPlan().Notes
			w.clusters["use1"].edit = managedBy(t, test.controller, cmp.Or(test.kind, "StatefulSet"),
				"{annotations: {"+test.annotations+"}, labels: {"+test.labels+"}}")
			in := w.buildInput()
			in.ExpectsSync = test.expectsSync
			p := planner.Build(in)
			notes := lists.Difference(p.Notes, usual)
			assert.Equal(t, distinctRefusalCodes(p), "")
			assert.Equal(t, len(notes), min(1, len(test.want)), "%q", notes)
			assert.Assert(t, strings.Contains(strings.Join(notes, ""), test.want), notes)
		})
	}
}

func TestSyncRefusesScalingWithClientSideAppliedReplicas(t *testing.T) {
	t.Parallel()
	c := newMemberFixture(t, "cockroachdb", nineReplicaLayout)
	c.setLayout("us: use1*2; west: usw1*3; eu: euw1*3")
	c.clusters["use1"].edit = managedBy(t, "Argo CD", "StatefulSet", "annotations: {"+lastAppliedReplicas+"}")
	in := c.plannerInput()
	in.ExpectsSync = true
	assert.Equal(t, distinctRefusalCodes(planner.Build(in)), "sync-manages-replicas")
}

func hasNoteWith(p *planner.Plan, text string) bool {
	return slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, text) })
}

func TestSyncPlanWithoutDryRunWarns(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
	for _, reason := range []string{"", "denied"} {
		w.clusters["use1"].edit = func(o *regions.ObjectState) { o.ClientSide = reason }
		assert.Equal(t, hasNoteWith(planner.Build(expectingSync(w.buildInput())), "--mode plan"), reason != "")
	}
}

func TestEqualFieldsOfControllerAreNotDrift(t *testing.T) {
	t.Parallel()
	for manager, empty := range map[string]bool{"argocd-controller": true, "kustomize-controller": true, "kubectl": false} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
		w.clusters["use1"].edit = func(o *regions.ObjectState) { o.Shared = []string{manager} }
		assert.Equal(t, w.buildPlan().Empty(), empty, manager)
	}
}

func withFluxOwning(in planner.Input, field string) planner.Input {
	for _, o := range in.Observed {
		for i := range o.State.StatefulSets {
			sts := &o.State.StatefulSets[i]
			sts.AppliedBy, sts.TemplateWriters = "Flux", []regions.FieldConflict{{Manager: "kustomize-controller", Field: field}}
		}
	}
	return in
}

func TestSyncedRolloutIsUndoneInGit(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal, "rollout: {finalizeAfter: 72h}"))
	w.image = "B"
	const want = "quorate apply --wait-for-sync"
	assert.Equal(t, planner.Build(expectingSync(w.buildInput())).Estimate.Undo.Command, want)
	w.setPoolState("use1/bank", "template=B pods=A,A,A")
	assert.Assert(t, w.buildPlan().Estimate.Undo.Command != want && hasNoteWith(w.buildPlan(), "interrupted"))
	assert.Equal(t, planner.Build(withFluxOwning(w.buildInput(), ".spec.template.spec.containers")).Estimate.Undo.Command, want)
	assert.Assert(t, !hasNoteWith(planner.Build(expectingSync(w.buildInput())), "interrupted"))
}

// A status suggests a rollback only if this plan is not refused.
func TestRollbackWithoutDryRunSeesControllerFields(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{".spec.template.spec.containers": "conflict", ".spec.template.spec.volumes": ""} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
		w.image, w.clusters["use1"].edit = "B", func(o *regions.ObjectState) { o.ClientSide = "read-only" }
		in := withFluxOwning(w.buildInput(), field)
		in.IsRollback = true
		assert.Equal(t, distinctRefusalCodes(planner.Build(in)), want)
	}
}

func TestDestroyAndClusterRemovalUnderGitOps(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		protection string
		suspended  bool
		want       string
	}{{"enabled", false, "gitops-not-suspended"}, {"enabled", true, ""}, {"", false, "gitops-not-suspended"}, {"disabled", false, ""}} {
		c := newMemberFixture(t, "cockroachdb", nineReplicaLayout+"; asia: as1*3")
		input := func() planner.Input {
			in := withFluxOwning(c.plannerInput(), ".spec.template")
			topology := *in.Topology
			topology.Spec.ScaleInProtection = test.protection
			in.Topology, in.GitOpsSuspended, in.AllowRemoval = &topology, test.suspended, []string{"as1"}
			return in
		}
		destroy := planner.BuildDestroy(input(), false)
		c.setLayoutRemovingClusters(nineReplicaLayout)
		for _, p := range []*planner.Plan{destroy, planner.Build(input())} {
			assert.Equal(t, distinctRefusalCodes(p), test.want, formatPlan(p))
			assert.Equal(t, hasNoteWith(p, "Flux"), test.want == "", formatPlan(p))
		}
	}
}

func TestDirectChangeOfASyncedTemplateWarnsWithoutAConflict(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
	w.image = "B"
	usual := w.buildPlan().Notes
	w.clusters["use1"].edit = managedBy(t, "Flux", "StatefulSet", "{annotations: {"+fluxProtection+fluxMerge+"}}")
	for suspended, want := range map[bool]int{false: 1, true: 0} {
		in := w.buildInput()
		in.GitOpsSuspended = suspended
		assert.Equal(t, len(lists.Difference(planner.Build(in).Notes, usual)), want)
	}
}

// The run applies these annotations, also to a Namespace that the controller does not sync.
func TestDeletionProtectionIsNotAwaitedFromTheController(t *testing.T) {
	t.Parallel()
	o := regions.ObjectState{
		Live:  decodeYAMLObject(t, "metadata: {name: bank}"),
		After: decodeYAMLObject(t, "metadata: {name: bank, labels: {team: a}, annotations: {"+argoCDProtection+", "+fluxProtection+"}}"),
	}
	assert.DeepEqual(t, planner.UnsyncedFields(o), []string{"metadata.labels"})
}
