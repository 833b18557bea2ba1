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
	"quorate.dev/quorate/regions/load"
)

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

func TestCustomizingGuideExamplesBuild(t *testing.T) {
	guide, err := os.ReadFile("../docs/guides/customizing.md")
	assert.NilError(t, err)
	topologyDir := fstest.MapFS{
		"components/metrics/kustomization.yaml": textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
			"Component\ncommonAnnotations: {team: shop}\n"),
		"patches/sidecar.yaml": textFile("apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: bank}\nspec: {template: {spec: " +
			"{containers: [{name: sidecar, image: 'a:1'}]}}}\n"),
	}
	blocks := yamlBlock.FindAllSubmatch(guide, -1)
	assert.Assert(t, len(blocks) >= 5)
	for _, block := range blocks {
		top := mergeIntoExampleTopology(t, block[1])
		r := mustRender(t, top)
		assert.Equal(t, len(r.AddReferencedFiles(top, topologyDir, ".")), 0, "%s", block[1])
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

// mergeIntoExampleTopology overrides the spec fields of the README's topology with those in part.
func mergeIntoExampleTopology(t *testing.T, part []byte) *regions.Topology {
	t.Helper()
	readme, err := os.ReadFile("../README.md")
	assert.NilError(t, err)
	var whole map[string]any
	var overrides struct{ Spec map[string]any }
	assert.NilError(t, yaml.Unmarshal(yamlBlock.FindSubmatch(readme)[1], &whole))
	assert.NilError(t, yaml.Unmarshal(part, &overrides))
	spec := whole["spec"].(map[string]any)
	delete(spec["dns"].(map[string]any), "publish") // the part may define other clusters
	spec["helperImage"] = "registry.example.com/quorate:v1.0.0"
	maps.Copy(spec, overrides.Spec)
	text, err := yaml.Marshal(whole)
	assert.NilError(t, err)
	top, problems := load.Parse(text, "")
	assert.Equal(t, len(problems.Errors()), 0, "%v\n%s", problems, part)
	return top
}
