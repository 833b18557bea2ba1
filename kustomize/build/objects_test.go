package build_test

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"quorate.dev/quorate/kustomize/build"
)

// One cluster is named like the namespace, so its account is named like the webhook's ClusterRole.
func topologyWithWebhook() string {
	text := `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  image: registry.example.com/etcd:v3.6.16
  evictionWebhook: {image: "registry.example.com/quorate:v1.0.0"}
  storage: {size: 1Gi, className: standard}
  survive: {failure: none}
  dns: {zone: db.example.com}
  regions:
`
	for _, name := range []string{"home", "a", "c1", "c10", "c2", "db", "z"} {
		text += fmt.Sprintf("    - {name: r-%s, clusters: [{name: %s, replicas: 1}]}\n", name, name)
	}
	return text
}

func TestCopiedAccountsEqualBuiltOnes(t *testing.T) {
	const dir, prefix = "overlays/home", "quorate-drain-db."
	r := renderTopologyText(t, topologyWithWebhook())
	patch := func(target, operation string) string {
		return fmt.Sprintf("patches: [{target: %s, patch: %q}]", target, "- "+operation)
	}
	const annotate = "{op: add, path: /metadata/annotations, value: {team: data}}"
	for _, c := range []struct {
		name, component string
		isCopied        bool
	}{
		{"labels", "labels: [{pairs: {team: data}}]", true},
		{"all accounts patched", patch("{kind: ServiceAccount}", annotate), true},
		{"the first patched", patch("{name: "+prefix+"a}", annotate), true},
		{"a later one patched", patch("{name: "+prefix+"c2}", annotate), true},
		{"a pattern", patch("{name: '.*[.]c1.?'}", annotate), true},
		{"a strategic merge", `patches: [patch: "apiVersion: v1\nkind: ServiceAccount\nsecrets: [name: s]\nmetadata: {name: ` + prefix +
			`z, namespace: db}"]`, true},
		{"a reference", patch("{kind: Deployment}", "{op: add, path: /spec/template/spec/serviceAccountName, value: "+prefix+"c2}"), true},
		{"a ConfigMap of the same name", "configMapGenerator: [{name: " + prefix + "c2, literals: [a=b]}]", true},
		{"renamed", "nameSuffix: -x", false},
		{"deleted", `patches: [{target: {kind: Role}, patch: "$patch: delete\nkind: Role\nmetadata: {name: any}"}]`, false},
		{"a replacement", "replacements: [{source: {kind: Namespace}, targets: [{select: {kind: Role, name: '.*z'}, " +
			"fieldPaths: [metadata.labels.x], options: {create: true}}]}]", false},
		{"an error", patch("{kind: Role}", "{op: remove, path: /missing}"), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := maps.Clone(r.Files)
			files["extra/kustomization.yaml"] = []byte("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" + c.component)
			files[dir+"/kustomization.yaml"] = fmt.Appendf(nil, "%scomponents: [../../extra]\n", files[dir+"/kustomization.yaml"])
			assertAllMatchesBuild(t, files, []string{dir})
			assert.Equal(t, build.CopiesAccounts(files, dir), c.isCopied)
			assert.Equal(t, build.AllObjects(files, []string{dir})[0].Err != nil, c.name == "an error")
		})
	}
}

// Each text is tried in every YAML style, as a value and as a key, and as a generator's file.
func TestDirectDecodingEqualsKustomizeOutput(t *testing.T) {
	pieces := rapid.SampledFrom([]string{
		"a", "y", "on", "No", "true", "True", "null", "~", "0", "7", "-1", "010", "0x1f", "1e3", "1.0", "1_000", "12:30", "2026-01-04",
		"123456789012345678901", ".inf", "<<", "=", " ", "  ", "\n", "\n", "\t", "\r", "# c", ": ", "- ", "---", "'", `"`, `\`, "é", "…", "\u0085",
		"\u2028", "\u00a0", "\ufeff", "😀", "\x7f", "[]", "{}", "!!str ", "&a ", strings.Repeat("long words ", 15),
	})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(pieces, 0, 5).Draw(t, "text"), "")
		block := "\n    " + strings.ReplaceAll(text, "\n", "\n    ")
		files := map[string][]byte{
			"generated/kustomization.yaml": []byte("configMapGenerator: [{name: c, files: [f]}]"), "generated/f": []byte(text),
		}
		dirs := []string{"generated"}
		for i, field := range []string{
			"k: " + text, "k: " + strconv.Quote(text), "k: '" + text + "'", "k: [" + text + "]", "k: |" + block, "k: |+" + block,
			"k: |2-" + block, "k: >" + block, text + ": v", strconv.Quote(text) + ": v", "l: 1\n  l: " + text,
		} {
			dir := fmt.Sprintf("%d/style", i) // not siblings, which would share a template
			files[dir+"/kustomization.yaml"] = []byte("resources: [o.yaml]")
			files[dir+"/o.yaml"] = []byte("apiVersion: example.com/v1\nkind: K\nmetadata: {name: o}\nspec:\n  " + field + "\n# end\n")
			dirs = append(dirs, dir)
		}
		all, decoded := build.All(files, dirs), build.AllObjects(files, dirs)
		for i := range dirs {
			assert.Equal(t, fmt.Sprint(decoded[i].Err), fmt.Sprint(all[i].Err), dirs[i])
			assert.DeepEqual(t, decoded[i].Objects, all[i].Objects)
		}
	})
}
