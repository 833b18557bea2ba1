package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// asExample combines an overlay with the patches of the Argo CD or Flux example, and returns the directory.
func (b *bank) asExample(name, overlay string) string {
	b.t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../docs/examples/pipelines", name+".yaml"))
	assert.NilError(b.t, err)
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
	assert.NilError(b.t, yaml.Unmarshal(text, &example))
	applied := slices.Concat(example.Spec.Patches, example.Spec.Template.Spec.Source.Kustomize.Patches)
	assert.Assert(b.t, len(applied) > 0, "%s has no patches", name)
	dir := filepath.Join(b.dir, name)
	assert.NilError(b.t, os.MkdirAll(dir, 0o750))
	resource, err := filepath.Rel(dir, overlay)
	assert.NilError(b.t, err)
	kustomization, err := yaml.Marshal(map[string]any{"resources": []string{resource}, "patches": applied})
	assert.NilError(b.t, err)
	assert.NilError(b.t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), kustomization, 0o600))
	b.leavesRollout(dir)
	return dir
}

func (b *bank) leavesRollout(dir string) {
	b.t.Helper()
	sets := 0
	for text := range strings.SplitSeq(b.sandbox.kubectl(b.t, "", "kustomize", dir), "\n---\n") {
		var object struct {
			Kind string
			Spec struct {
				Replicas       *int
				UpdateStrategy struct{ RollingUpdate *struct{ Partition *int } }
			}
		}
		assert.NilError(b.t, yaml.Unmarshal([]byte(text), &object))
		if object.Kind == "StatefulSet" {
			sets++
			rolling := object.Spec.UpdateStrategy.RollingUpdate
			assert.Assert(b.t, object.Spec.Replicas == nil && (rolling == nil || rolling.Partition == nil), text)
		}
	}
	assert.Equal(b.t, sets, 1)
}

// Applying the rendered overlays with kubectl, or as the Argo CD and Flux examples do, restarts no pod. The next apply rolls out the new
// version one replica at a time, without field conflicts.
func TestOverlaysAppliedByOthers(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "gitops")
	b.apply()
	before := len(b.journals())
	recorded := podwatch.Record(t, b.sandbox.clients, "gitops")
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	rendered := filepath.Join(b.dir, "rendered")
	b.expect(0, "render", "-o", rendered)
	server := []string{"--server-side", "--force-conflicts", "--field-manager"}
	overlay := func(cluster string) string { return filepath.Join(rendered, "overlays", cluster) }
	for cluster, how := range map[string][]string{
		"use1": {overlay("use1")},
		"usw1": append([]string{b.asExample("flux", overlay("usw1"))}, append(server, "kustomize-controller")...),
		"euw1": append([]string{b.asExample("argocd", overlay("euw1"))}, append(server, "argocd-controller")...),
	} {
		b.sandbox.kubectl(t, "", append([]string{"--context", cluster, "apply", "-k"}, how...)...)
	}
	if plan := b.plan(); len(plan.Refusals) > 0 || plan.Summary.Disruptive != 6 || plan.Summary.Create+plan.Summary.Delete > 0 {
		t.Errorf("the plan has %+v, refusals %v", plan.Summary, plan.Refusals)
	}
	b.apply()
	recorded.Close()
	order := recorded.Judge(t, b.journals()[before:])
	slices.Sort(order)
	if len(slices.Compact(order)) != 6 {
		t.Errorf("updated replicas: %v", order)
	}
	b.expectSettled()
	b.expectEmpty()
}
