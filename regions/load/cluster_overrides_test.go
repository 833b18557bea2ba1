package load

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// topologyWithOverrides returns a topology whose clusters override different fields. extraSpec is appended to spec.
func topologyWithOverrides(extraSpec string) []byte {
	return []byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 100Gi}
  resources: {requests: {cpu: 2, memory: 4Gi}}
  tls: {mode: disabled}
  dns: {zone: shop.db.example.com}
` + extraSpec + `  regions:
    - name: east
      clusters: [{name: e1, replicas: 3, zones: [1, 2, 3], storage: {className: gp3, size: 200Gi}, resources: {requests: {cpu: 4}, limits: {memory: 8Gi}}}]
    - name: west
      clusters: [{name: w1, replicas: 3, zones: [1, 2, 3], image: "mirror.example.com/cockroach:v25.4.1", storage: {className: pd-ssd}}]
`)
}

func TestClusterOverridesTakePrecedence(t *testing.T) {
	top, problems := Parse(topologyWithOverrides(""), "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	east, _ := top.ClusterByName("e1")
	west, _ := top.ClusterByName("w1")
	assert.Equal(t, top.ImageOf(east), top.Spec.Image)
	assert.Equal(t, top.ImageOf(west), "mirror.example.com/cockroach:v25.4.1")
	assert.Equal(t, top.StorageOf(east), regions.Storage{Size: "200Gi", ClassName: "gp3"})
	assert.Equal(t, top.StorageOf(west), regions.Storage{Size: "100Gi", ClassName: "pd-ssd"})
	assert.DeepEqual(t, top.ResourcesOf(east), regions.Resources{
		Requests: map[string]string{"cpu": "4", "memory": "4Gi"}, Limits: map[string]string{"memory": "8Gi"},
	})
	assert.DeepEqual(t, top.ResourcesOf(west), top.Spec.Resources)
	canonical, err := CanonicalYAML(top)
	assert.NilError(t, err)
	again, _ := Parse(canonical, "")
	again.Omitted = top.Omitted // the canonical form spells out the computed goal
	assert.DeepEqual(t, again, top)
	for _, text := range [][]byte{topologyWithOverrides(""), canonical} {
		assert.NilError(t, mustCompileSchema(t).Validate(yamlToJSONValue(t, text)))
	}
}

func TestInvalidClusterOverrides(t *testing.T) {
	var output strings.Builder
	for _, edit := range [][2]string{
		{"storage: {className: pd-ssd}", "storage: {size: 1Gi}"},
		{"className: pd-ssd", "className: pd_ssd"},
		{"size: 200Gi", "size: much"},
		{"requests: {cpu: 4}", "requests: {cpu: 4, memory: 9Gi}"},
		{"requests: {cpu: 4}", "requests: {cpus: 4}"},
		{"limits: {memory: 8Gi}", "limits: {memory: 3Gi}"},
		{"image: \"mirror.example.com/cockroach:v25.4.1\"", "image: \"\""},
		{"profile: cockroachdb", "profile: generic\n  base: ./base"},
	} {
		_, problems := Parse([]byte(strings.Replace(string(topologyWithOverrides("")), edit[0], edit[1], 1)), "")
		assert.Assert(t, len(problems.Errors()) > 0, edit[1])
		fmt.Fprintf(&output, "%s:\n  %s\n", edit[1], strings.ReplaceAll(problems.Errors().Error(), "\n", "\n  "))
	}
	golden.Assert(t, output.String(), "errors-clusters.golden")
}

func TestComponentAndPatchOrder(t *testing.T) {
	text := strings.Replace(string(topologyWithOverrides("  components: [./a]\n  patches: [{path: p.yaml}]\n")), "name: w1,",
		"name: w1, components: [b], patches: [{path: q.yaml}],", 1)
	top, problems := Parse([]byte(text), "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	paths := func(t *regions.Topology, cluster string) (out []string) {
		for _, a := range t.CustomizationsOf(cluster) {
			out = append(out, a.Path+" "+a.Component+a.Patch.Path)
		}
		return out
	}
	assert.DeepEqual(t, paths(top, "e1"), []string{"spec.components[0] ./a", "spec.patches[0] p.yaml"})
	assert.DeepEqual(t, paths(top, "w1"), []string{
		"spec.components[0] ./a", "spec.regions[1].clusters[0].components[0] b", "spec.patches[0] p.yaml",
		"spec.regions[1].clusters[0].patches[0] q.yaml",
	})
	assert.Equal(t, len(paths(top.WithCustomizations("w1", top.CustomizationsOf("w1")[:3]), "w1")), 3)
	assert.Equal(t, len(paths(top.WithCustomizations("w1", top.CustomizationsOf("w1")), "e1")), 0)
	assert.Equal(t, len(paths(top, "w1")), 4)
}

func TestInvalidComponentsAndPatches(t *testing.T) {
	var output strings.Builder
	const set = "target: {kind: StatefulSet}, "
	for _, line := range []string{
		"components: [a/../..]", "components: [/etc]", "components: [.]", "components: ['https://example.com/x']", "components: [a, a]",
		"components: a",
		"patches: [{}]", "patches: [{patch: '[]', path: a.yaml}]", "patches: [{path: /a.yaml}]", "patches: [{path: ''}]",
		"patches: [{patch: 'a: ['}]", "patches: [{patch: 'just text'}]", "patches: [{patch: '# nothing'}]",
		"patches: [{patch: '- {op: add, path: /spec/x, value: 1}'}]", "patches: [{" + set +
			"patch: '[{op: add, path: /spec/x, value: 1}]'}]",
		"patches: [{" + set + "patch: '- {op: add, value: 1}'}]", "patches: [{" + set + "patch: '- {op: add, path: spec, value: 1}'}]",
		"patches: [{patch: '{kind: StatefulSet, metadata: {name: shop}}'}]", "patches: [{" + set + "patch: '{kind: StatefulSet}'}]",
		"patches: [{" + set + "patch: {spec: {template: {}}}}]",
		"patches: [{target: {}, patch: '[]'}]", "patches: [{target: {kind: '('}, patch: '[]'}]",
		"patches: [{target: {labelSelector: 'a=b=c'}, patch: '[]'}]",
		"patches: [{target: {kind: A}, options: {allowNameChange: true}, patch: '[]'}]",
	} {
		_, problems := Parse(topologyWithOverrides("  "+line+"\n"), "")
		assert.Assert(t, len(problems.Errors()) > 0, line)
		fmt.Fprintf(&output, "%s:\n  %s\n", line, strings.ReplaceAll(problems.Errors().Error(), "\n", "\n  "))
	}
	golden.Assert(t, output.String(), "errors-additions.golden")
}

// The suggested patch must be valid when pasted unchanged.
func TestManifestFieldHintSuggestsValidPatch(t *testing.T) {
	var output strings.Builder
	for _, key := range []string{"tolerations", "imagePullSecrets", "podAnnotations", "extraArgs", "serviceType", "imgae"} {
		for _, text := range []string{
			string(topologyWithOverrides("  " + key + ": x\n")), strings.Replace(string(topologyWithOverrides("")), "name: w1,",
				"name: w1, "+key+": x,", 1),
		} {
			_, problems := Parse([]byte(text), "")
			assert.Equal(t, problems.Errors()[0].Code, codeUnknownField)
			fmt.Fprintln(&output, problems.Errors()[0])
			_, patches, found := strings.Cut(problems.Errors()[0].Hint, "patches: ")
			if found {
				_, problems = Parse(topologyWithOverrides("  patches: "+patches+"\n"), "")
				assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
			}
		}
	}
	golden.Assert(t, output.String(), "hints-manifests.golden")
}
