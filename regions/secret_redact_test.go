package regions

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/yamlnode"
)

const testPassword = "hunter2"

func TestPatchRedactsOnlySecretValues(t *testing.T) {
	t.Parallel()
	secret := "apiVersion: v1\nkind: Secret\nmetadata: {name: s, labels: {app: bank}}\n"
	add := "- {op: add, path: /stringData/password, value: " + testPassword + "}\n"
	set := "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: s}\nspec: {template: {spec: {priorityClassName: " + testPassword +
		"}}}\n"
	for name, c := range map[string]struct {
		target  *PatchTarget
		patch   string
		secrets int // the number of redacted values
	}{
		"stringData":       {patch: secret + "stringData: {password: " + testPassword + ", more: [" + testPassword + "]}\n", secrets: 2},
		"data, as a block": {patch: secret + "data:\n  password: |-\n    " + testPassword + "\n    " + testPassword + "\n", secrets: 1},
		"with a comment":   {patch: secret + "# once " + testPassword + "\nstringData: {password: x} # " + testPassword + "\n", secrets: 1},
		"an annotation": {
			patch: "kind: Secret\napiVersion: v1\nmetadata: {name: s, annotations: {a: " + testPassword + "}}\n", secrets: 1,
		},
		"the second document": {
			patch: set[:strings.Index(set, "spec:")] + "---\n" + secret + "stringData: {password: " + testPassword + "}\n", secrets: 1,
		},
		"in a list": {
			patch: "apiVersion: v1\nkind: List\nmetadata: {name: l}\nitems:\n- " +
				strings.ReplaceAll(strings.TrimSpace(secret), "\n", "\n  ") + "\n  data: {p: " + testPassword + "}\n", secrets: 1,
		},
		"by an anchor":   {patch: secret + "stringData: {a: &a " + testPassword + ", b: *a}\n", secrets: 2},
		"by a merge key": {patch: secret + "<<: {stringData: {a: " + testPassword + "}}\n", secrets: 1},
		"as JSON": {
			target: &PatchTarget{Kind: "Secret"}, patch: `[{"op": "add", "path": "/stringData/a", "value": "` + testPassword + `"}]`,
			secrets: 1,
		},
		"operations by kind":               {target: &PatchTarget{Kind: "Secret"}, patch: add, secrets: 1},
		"operations by an expression":      {target: &PatchTarget{Kind: "S.*t"}, patch: add, secrets: 1},
		"operations by a group that is no": {target: &PatchTarget{Group: "apps"}, patch: add},
		"operations by name":               {target: &PatchTarget{Name: "s"}, patch: add, secrets: 1},
		"operations by label":              {target: &PatchTarget{LabelSelector: "a=b"}, patch: add, secrets: 1},
		"operations on a whole field": {
			target: &PatchTarget{Name: "s"}, patch: "- op: add\n  path: /data\n  value: {a: " + testPassword + "}\n", secrets: 1,
		},
		"operations that copy": {
			target: &PatchTarget{Name: "s"}, patch: "- {op: add, path: /spec, value: " + testPassword +
				"}\n- {op: move, from: /spec, path: /data}\n", secrets: 1,
		},
		"operations that make a Secret": {
			target: &PatchTarget{Kind: "ConfigMap"}, patch: "- {op: replace, path: /kind, value: Secret}\n" + add, secrets: 1,
		},
		"merged into a target": {
			target: &PatchTarget{Kind: "Secret"}, patch: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: any}\n" +
				"data: {a: " + testPassword +
				"}\n", secrets: 1,
		},
		"merged into any kind": {
			target: &PatchTarget{LabelSelector: "a=b"}, patch: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: any}\n" +
				"data: {a: " + testPassword +
				"}\n", secrets: 1,
		},

		"a StatefulSet":           {patch: set},
		"a StatefulSet by target": {target: &PatchTarget{Kind: "StatefulSet"}, patch: set},
		"a StatefulSet by name":   {target: &PatchTarget{Name: "s"}, patch: set},
		"operations on a StatefulSet": {
			target: &PatchTarget{Name: "s"}, patch: "- {op: add, path: /spec/template/spec/priorityClassName, value: " + testPassword +
				"}\n",
		},
		"labels of everything": {
			target: &PatchTarget{LabelSelector: "a=b"}, patch: "- {op: add, path: /metadata/labels/team, value: " + testPassword + "}\n",
		},
		"a Secret's labels and deletion": {patch: secret + "$patch: delete\n"},
		"a Secret's value taken away":    {patch: secret + "data: {a: null}\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := Patch{Target: c.target, Patch: c.patch}
			without, some := p.RedactSecrets()
			assert.Equal(t, some, c.secrets > 0)
			if !some {
				assert.Equal(t, without, p)
				return
			}
			assert.Assert(t, !strings.Contains(without.Patch, testPassword), without.Patch)
			assert.Equal(t, strings.Count(without.Patch, RedactedValue), c.secrets, without.Patch)
			again, some := without.RedactSecrets()
			assert.Assert(t, some)
			assert.Equal(t, again, without)
			problem, _ := ValidatePatch(without, without.Patch)
			assert.Equal(t, problem, "", without.Patch)
		})
	}
}

// topologyWithPatches returns a topology with a patch for all clusters and one for use1.
func topologyWithPatches(t *testing.T, all, one string) string {
	t.Helper()
	data, err := os.ReadFile("testdata/good/bank.yaml")
	assert.NilError(t, err)
	var doc yaml.Node
	assert.NilError(t, yaml.Unmarshal(data, &doc))
	add := func(owner *yaml.Node, patch string) {
		var entry yaml.Node
		assert.NilError(t, entry.Encode(map[string]any{"patches": []Patch{{Patch: patch}}}))
		owner.Content = append(owner.Content, entry.Content...)
	}
	spec := yamlnode.At(yamlnode.Root(&doc), "spec")
	add(spec, all)
	add(yamlnode.At(yamlnode.At(spec, "regions").Content[0], "clusters").Content[0], one)
	text, err := EncodeYAMLNode(&doc)
	assert.NilError(t, err)
	return text
}

func secretPatchYAML(name, password string) string {
	return "apiVersion: v1\nkind: Secret\nmetadata: {name: " + name + "}\nstringData: {password: " + password + "}\n"
}

func TestRestoreSecretsUsesSameLocation(t *testing.T) {
	t.Parallel()
	previous := topologyWithPatches(t, secretPatchYAML("a", testPassword), secretPatchYAML("b", testPassword+"b"))
	kept, some, err := RedactSecrets(previous)
	assert.NilError(t, err)
	assert.Assert(t, some && !strings.Contains(kept, testPassword), kept)
	_, problems := Parse([]byte(kept), "")
	assert.Assert(t, len(problems.Errors()) > 0, "a file with a placeholder would be applied")

	for name, c := range map[string]struct {
		current string
		missing int
	}{
		"as it was":          {previous, 0},
		"other values":       {topologyWithPatches(t, secretPatchYAML("a", "x1"), secretPatchYAML("b", "x2")), 0},
		"another object":     {topologyWithPatches(t, secretPatchYAML("other", "x1"), secretPatchYAML("b", "x2")), 1},
		"for other clusters": {topologyWithPatches(t, secretPatchYAML("b", "x1"), secretPatchYAML("a", "x2")), 2},
		"a placeholder":      {kept, 2},
	} {
		filled, missing, err := RestoreSecrets(kept, []byte(c.current))
		assert.NilError(t, err, name)
		assert.Equal(t, len(missing), c.missing, "%s: %v", name, missing)
		assert.Assert(t, !strings.Contains(filled, RedactedValue), name)
		if c.missing == 0 {
			want, _ := Parse([]byte(c.current), "")
			got, problems := Parse([]byte(filled), "")
			assert.Equal(t, len(problems.Errors()), 0, "%s: %v", name, problems)
			assert.Equal(t, passwordsInPatches(t, got), passwordsInPatches(t, want), name)
		}
	}
	filled, missing, err := RestoreSecrets("a: b # as it is", nil)
	assert.NilError(t, err)
	assert.Equal(t, len(missing), 0)
	assert.Equal(t, filled, "a: b # as it is")
}

func passwordsInPatches(t *testing.T, topology *Topology) string {
	t.Helper()
	var out []string
	for _, patches := range [][]Patch{
		topology.Spec.Patches, topology.OrderedClusters()[0].Patches, topology.Spec.Regions[0].Clusters[0].Patches,
	} {
		for _, p := range patches {
			var object struct {
				StringData map[string]string `yaml:"stringData"`
			}
			assert.NilError(t, yaml.Unmarshal([]byte(p.Patch), &object))
			out = append(out, object.StringData["password"])
		}
	}
	return strings.Join(out, " ")
}
