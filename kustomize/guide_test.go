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

func TestGuideOfWhatClustersNeed(t *testing.T) {
	guide, err := os.ReadFile("../docs/guides/customizing.md")
	assert.NilError(t, err)
	beside := fstest.MapFS{
		"components/metrics/kustomization.yaml": plain("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
			"Component\ncommonAnnotations: {team: shop}\n"),
		"patches/sidecar.yaml": plain("apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: bank}\nspec: {template: {spec: " +
			"{containers: [{name: sidecar, image: 'a:1'}]}}}\n"),
	}
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(guide, -1)
	assert.Assert(t, len(blocks) >= 5)
	for _, block := range blocks {
		top := overExample(t, block[1])
		r := render(t, top)
		assert.Equal(t, len(r.AddNamed(top, beside)), 0, "%s", block[1])
		built, plain := map[string][]map[string]any{}, render(t, top.WithAdditions("", nil))
		for _, c := range top.OrderedClusters() {
			built[c.Name] = objectsOf(t, r, c.Name)
			assert.NilError(t, kustomize.CheckPools(top, profile(t, top), c, built[c.Name]))
			assert.NilError(t, kustomize.CheckKept(top, profile(t, top), c, objectsOf(t, plain, c.Name), built[c.Name]))
		}
		assert.Equal(t, len(kustomize.CheckTargets(top, built)), 0, "%s", block[1])
	}
}

// overExample overrides the spec fields of an example topology with those in part.
func overExample(t *testing.T, part []byte) *regions.Topology {
	t.Helper()
	example, err := os.ReadFile("../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	var full, over map[string]map[string]any
	var whole map[string]any
	assert.NilError(t, yaml.Unmarshal(example, &whole))
	assert.NilError(t, yaml.Unmarshal(part, &over))
	full = map[string]map[string]any{"spec": whole["spec"].(map[string]any)}
	delete(full["spec"], "rollout")
	delete(full["spec"], "survive")
	maps.Copy(full["spec"], over["spec"])
	text, err := yaml.Marshal(whole)
	assert.NilError(t, err)
	top, problems := regions.Parse(text, "")
	assert.Equal(t, len(problems.Errors()), 0, "%v\n%s", problems, part)
	return top
}
