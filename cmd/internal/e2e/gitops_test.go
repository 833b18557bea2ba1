package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// writeGitOpsKustomization combines an overlay with the patches of the Argo CD or Flux example, and returns the directory.
func (d *testDeployment) writeGitOpsKustomization(name, overlay string) string {
	d.t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../docs/examples/pipelines", name+".yaml"))
	assert.NilError(d.t, err)
	type patches []map[string]any
	var example struct {
		Spec struct {
			Patches  patches // Flux
			Template struct {
				Spec struct {
					Source struct{ Kustomize struct{ Patches patches } }
				}
			}
		}
	}
	assert.NilError(d.t, yaml.Unmarshal(text, &example))
	applied := slices.Concat(example.Spec.Patches, example.Spec.Template.Spec.Source.Kustomize.Patches)
	assert.Assert(d.t, len(applied) > 0, "%s has no patches", name)
	dir := filepath.Join(d.dir, name)
	assert.NilError(d.t, os.MkdirAll(dir, 0o750))
	resource, err := filepath.Rel(dir, overlay)
	assert.NilError(d.t, err)
	kustomization, err := yaml.Marshal(map[string]any{"resources": []string{resource}, "patches": applied})
	assert.NilError(d.t, err)
	assert.NilError(d.t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), kustomization, 0o600))
	d.expectReplicasAndPartitionUnset(dir)
	return dir
}

func (d *testDeployment) expectReplicasAndPartitionUnset(dir string) {
	d.t.Helper()
	sets := 0
	for text := range strings.SplitSeq(d.sandbox.kubectl(d.t, "", "kustomize", dir), "\n---\n") {
		var object struct {
			Kind string
			Spec struct {
				Replicas       *int
				UpdateStrategy struct{ RollingUpdate *struct{ Partition *int } }
			}
		}
		assert.NilError(d.t, yaml.Unmarshal([]byte(text), &object))
		if object.Kind == "StatefulSet" {
			sets++
			rolling := object.Spec.UpdateStrategy.RollingUpdate
			assert.Assert(d.t, object.Spec.Replicas == nil && (rolling == nil || rolling.Partition == nil), text)
		}
	}
	assert.Equal(d.t, sets, 1)
}

// Applying the rendered overlays with kubectl, or as the Argo CD and Flux examples do, restarts no pod. The next apply rolls out the new
// version one replica at a time, without field conflicts.
func TestOverlaysAppliedByGitOpsTools(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "gitops")
	d.mustApply()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "gitops")
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	rendered := filepath.Join(d.dir, "rendered")
	d.expectExit(0, "render", "-o", rendered)
	server := []string{"--server-side", "--force-conflicts", "--field-manager"}
	overlay := func(cluster string) string { return filepath.Join(rendered, "overlays", cluster) }
	for cluster, args := range map[string][]string{
		"use1": {overlay("use1")},
		"usw1": append([]string{d.writeGitOpsKustomization("flux", overlay("usw1"))}, append(server, "kustomize-controller")...),
		"euw1": append([]string{d.writeGitOpsKustomization("argocd", overlay("euw1"))}, append(server, "argocd-controller")...),
	} {
		d.sandbox.kubectl(t, "", append([]string{"--context", cluster, "apply", "-k"}, args...)...)
	}
	if plan := d.mustPlan(); len(plan.Refusals) > 0 || plan.Summary.Disruptive != 6 || plan.Summary.Create+plan.Summary.Delete > 0 {
		t.Errorf("the plan has %+v, refusals %v", plan.Summary, plan.Refusals)
	}
	d.mustApply()
	podEvents.Close()
	order := podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:])
	slices.Sort(order)
	if len(slices.Compact(order)) != 6 {
		t.Errorf("updated replicas: %v", order)
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}
