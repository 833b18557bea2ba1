package planner_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// syncCase is a change to a deployment whose existing objects Flux manages.
type syncCase struct {
	change   func(*memberFixture)
	refusals string // the distinct codes
	clusters string // that the wait covers, unless the plan is refused
}

const allThreeClusters = "euw1 use1 usw1"

func syncCases() map[string]syncCase {
	layout := func(layout string, extra ...string) func(*memberFixture) {
		return func(c *memberFixture) { c.setLayout(layout, extra...) }
	}
	const scaledUp = "us: use1*4; west: usw1*3; eu: euw1*3"
	return map[string]syncCase{
		"update":      {func(c *memberFixture) { c.image = "B" }, "", allThreeClusters},
		"scale up":    {layout(scaledUp), "", allThreeClusters},
		"scale down":  {layout("us: use1*2; west: usw1*3; eu: euw1*3"), "", allThreeClusters},
		"new cluster": {layout(nineReplicaLayout + "; asia: as1*3"), "", allThreeClusters},
		"resumed update": {func(c *memberFixture) {
			c.image = "B"
			c.setPoolState("use1/bank", "template=B partition=1 pods=A,B,B")
		}, "", allThreeClusters},
		"another update during an interrupted one": {func(c *memberFixture) {
			c.image = "C"
			c.setPoolState("use1/bank", "template=B partition=1 pods=A,B,B")
		}, "sync-partition-unpinned", ""},
		"revert of a replica that does not start": {func(c *memberFixture) {
			c.setPoolState("use1/bank", "template=B partition=2 pods=A,A,B!")
		}, "", allThreeClusters},
		"update and scale down": {func(c *memberFixture) {
			c.image = "B"
			c.setLayout("us: use1*2; west: usw1*3; eu: euw1*3")
		}, "sync-scale-down", ""},
		"released partition": {func(c *memberFixture) {
			c.setPoolState("use1/bank", "partition=0")
			c.clusters["use1"].statefulSets["bank"].released = true
			c.clusters["use1"].state.Stored.Database.Released = []string{"bank"}
		}, "sync-partition-unpinned", ""},
		"unreachable": {func(c *memberFixture) { c.clusters["euw1"].unreachable = "no route" }, "", allThreeClusters},
		"excluded":    {func(c *memberFixture) { c.excludeUnreachableRegion("eu", "euw1") }, "", "use1 usw1"},
		"evacuated":   {func(c *memberFixture) { markEvacuated(c.fakeDeployment, "euw1", time.Time{}) }, "", "use1 usw1"},
		"first installation": {func(c *memberFixture) {
			c.fakeDeployment, c.members = newFakeDeployment(c, c.topology, "A"), nil
		}, "sync-first-installation", ""},
		"deleted StatefulSet": {func(c *memberFixture) {
			clear(c.clusters["euw1"].statefulSets)
			c.addLeftoverPVCs("euw1", 3)
		}, "sync-creates-statefulset", ""},
		"removed cluster": {func(c *memberFixture) {
			c.setLayoutRemovingClusters("us: use1*3; west: usw1*3", "survive: {failure: zone}")
		}, "sync-removes-cluster", ""},
		"synced replicas": {func(c *memberFixture) {
			c.setPoolState("use1/bank", "managers=kustomize-controller,quorate-rollout")
		}, "", allThreeClusters},
		"synced replicas, scaled": {func(c *memberFixture) {
			c.setPoolState("use1/bank", "managers=kustomize-controller,quorate-rollout")
			c.setLayout(scaledUp)
		}, "sync-manages-replicas", ""},
	}
}

func expectingSync(in planner.Input) planner.Input {
	in.ExpectsSync = true
	for _, o := range in.Observed {
		for i, object := range o.Objects {
			if object.Live != nil {
				o.Objects[i].AppliedBy = "Flux"
			}
		}
	}
	return in
}

func distinctRefusalCodes(p *planner.Plan) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(refusalCodes(p)))), " ")
}

func TestChangesUnderGitOpsSync(t *testing.T) {
	t.Parallel()
	for name, test := range syncCases() {
		t.Run(name, func(t *testing.T) {
			c := newMemberFixture(t, "cockroachdb", nineReplicaLayout)
			test.change(c)
			in := expectingSync(c.plannerInput())
			p := planner.Build(in)
			assert.Equal(t, distinctRefusalCodes(p), test.refusals, formatPlan(p))
			assert.Equal(t, p.IsRefusedRegardlessOfSync(), test.refusals != "")
			if test.refusals == "" {
				assert.Equal(t, strings.Join(slices.Sorted(maps.Keys(planner.OverlaysToSync(in))), " "), test.clusters)
			}
		})
	}
}

func TestSyncRefusesVolumeChanges(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*volumeFixture){
		"size": func(s *volumeFixture) { s.want.Size = "20Gi" },
		"class": func(s *volumeFixture) {
			s.want.Class, s.editInput = "nvme", func(in *planner.Input) { in.NewVolumesOnly = true }
		},
	} {
		s := newVolumeFixture(t, "cockroachdb")
		change(s)
		assert.Equal(t, distinctRefusalCodes(planner.Build(expectingSync(s.plannerInput()))),
			"gitops-not-suspended sync-creates-statefulset", name)
	}
}

func TestSyncRefusesUpdateWithPeerListChange(t *testing.T) {
	t.Parallel()
	withIdentity := func(layout string) *regions.Topology {
		topology := mustParseTopology(t, "generic", layout)
		topology.Spec.Identity, topology.Spec.Regions[0].Clusters[0].ReplicaIDBase = "enabled", new(10)
		return topology
	}
	for image, want := range map[string]string{"A": "", "B": "sync-peer-list"} {
		w := installedDeployment(t, withIdentity("us: use1*3"))
		w.topology, w.image = withIdentity("us: use1*5"), image
		assert.Equal(t, distinctRefusalCodes(planner.Build(expectingSync(w.buildInput()))), want)
	}
}

// A conflict with another manager stays refused, but a sync may resolve it, because the controllers force their fields.
func TestSyncLeavesFieldsToController(t *testing.T) {
	t.Parallel()
	for manager, want := range map[string]string{"argocd-controller": "", "kustomize-controller": "", "kubectl-edit": "conflict"} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout))
		w.clusters["use1"].edit = func(o *regions.ObjectState) {
			o.Conflicts, o.Shared = []regions.FieldConflict{{Manager: manager, Field: ".spec.a"}}, []string{manager}
		}
		assert.Equal(t, distinctRefusalCodes(w.buildPlan()), "conflict")
		p := planner.Build(expectingSync(w.buildInput()))
		assert.Equal(t, distinctRefusalCodes(p), want)
		assert.Equal(t, p.Empty(), want == "", formatPlan(p))
		assert.Assert(t, !p.IsRefusedRegardlessOfSync())
	}
}

func decodeYAMLObject(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	assert.NilError(t, yaml.Unmarshal([]byte(text), &object))
	return object
}

func TestOverlaysToSyncOmitHooksAndTrustAnnotation(t *testing.T) {
	t.Parallel()
	in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout)).buildInput()
	in.Desired["use1"] = []map[string]any{
		decodeYAMLObject(t, "{kind: Job, metadata: {annotations: {helm.sh/hook: post-install}}}"),
		decodeYAMLObject(t, "{spec: {template: {metadata: {annotations: {a: b, quorate.dev/trust: '1'}}}}}"),
	}
	assert.DeepEqual(t, planner.OverlaysToSync(in)["use1"],
		[]map[string]any{decodeYAMLObject(t, "{spec: {template: {metadata: {annotations: {a: b}}}}}")})
}

func TestUnsyncedFields(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ live, after, clientSide, want string }{
		"changed":             {"{spec: {a: 1}}", "{spec: {a: 2}}", "", "spec.a"},
		"removed":             {"{spec: {a: 1}}", "{spec: {}}", "", "spec.a"},
		"removed, no dry run": {"{spec: {a: 1}}", "{spec: {a: null}}", "denied", ""},
		"changed, no dry run": {"{spec: {a: 1, b: 1}}", "{spec: {a: 2}}", "denied", "spec.a"},
		"new label":           {"{metadata: {labels: {}}}", "{metadata: {labels: {a: b}}}", "", "metadata.labels.a"},
		"controller's marks": {
			"{metadata: {labels: {kustomize.toolkit.fluxcd.io/name: a}, annotations: {argocd.argoproj.io/tracking-id: a}}}",
			"{metadata: {labels: {}}}", "", "",
		},
		"pod label": {
			"{spec: {template: {metadata: {labels: {a: b}}}}}", "{spec: {template: {metadata: {}}}}", "", "spec.template.metadata.labels",
		},
	} {
		live, after := decodeYAMLObject(t, test.live), decodeYAMLObject(t, test.after)
		o := regions.ObjectState{Live: live, After: after, ClientSide: test.clientSide}
		assert.Check(t, strings.Join(planner.UnsyncedFields(o), " ") == test.want, "%s: %v", name, planner.UnsyncedFields(o))
	}
}
