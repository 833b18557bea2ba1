package kustomize_test

import (
	"maps"
	"os"
	"regexp"
	"testing"
	"testing/fstest"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

func TestCustomizingGuideExamplesBuild(t *testing.T) {
	guide, err := os.ReadFile("../docs/guides/customizing.md")
	assert.NilError(t, err)
	topologyDir := fstest.MapFS{
		"components/metrics/kustomization.yaml": textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
			"Component\ncommonAnnotations: {team: shop}\n"),
		"patches/sidecar.yaml": textFile("apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: bank}\nspec: {template: {spec: " +
			"{containers: [{name: sidecar, image: 'a:1'}]}}}\n"),
	}
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(guide, -1)
	assert.Assert(t, len(blocks) >= 5)
	for _, block := range blocks {
		top := mergeIntoExampleTopology(t, block[1])
		r := mustRender(t, top)
		assert.Equal(t, len(r.AddReferencedFiles(top, topologyDir)), 0, "%s", block[1])
		built, plain := map[string][]map[string]any{}, mustRender(t, top.WithCustomizations("", nil))
		for _, c := range top.OrderedClusters() {
			built[c.Name] = buildOverlayObjects(t, r, c.Name)
			assert.NilError(t, kustomize.CheckPools(top, mustLoadProfile(t, top), c, built[c.Name]))
			assert.NilError(t, kustomize.CheckProtectedFields(top, mustLoadProfile(t, top), c, buildOverlayObjects(t, plain, c.Name),
				built[c.Name]))
		}
		assert.Equal(t, len(kustomize.CheckPatchTargets(top, built)), 0, "%s", block[1])
	}
}

// mergeIntoExampleTopology overrides the spec fields of an example topology with those in part.
func mergeIntoExampleTopology(t *testing.T, part []byte) *regions.Topology {
	t.Helper()
	example, err := os.ReadFile("../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	var full, overrides map[string]map[string]any
	var whole map[string]any
	assert.NilError(t, yaml.Unmarshal(example, &whole))
	assert.NilError(t, yaml.Unmarshal(part, &overrides))
	full = map[string]map[string]any{"spec": whole["spec"].(map[string]any)}
	delete(full["spec"], "rollout")
	delete(full["spec"], "survive")
	maps.Copy(full["spec"], overrides["spec"])
	text, err := yaml.Marshal(whole)
	assert.NilError(t, err)
	top, problems := regions.Parse(text, "")
	assert.Equal(t, len(problems.Errors()), 0, "%v\n%s", problems, part)
	return top
}
