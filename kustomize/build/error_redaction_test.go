package build_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/build"
)

// The error must still locate the problem.
func TestErrorsRedactSecretValues(t *testing.T) {
	t.Parallel()
	const (
		password = "hunter2"
		head     = "apiVersion: v1\nkind: Secret\nmetadata: {name: pass}\n"
		secret   = head + "stringData: {password: " + password + "}\n"
		k        = "resources: [s.yaml]\n"
	)
	inline := func(patch string) string {
		return k + "patches:\n- patch: |\n    " + strings.ReplaceAll(patch, "\n", "\n    ") + "\n"
	}
	for name, c := range map[string]struct{ kustomization, manifest, patch, wantText string }{
		"a control character": {
			k, head + `stringData: {motto: "\u00c3\u0084pfel", password: ` + password + "}\n", "", "Secret pass as YAML: stringData.motto",
		},
		"one in a list": {k, head + `x: [a, {b: "\u0084"}, ` + password + "]\n", "", "x.1.b"},
		"a field twice": {k, secret + "stringData: {a: " + password + "}\n", "", "Secret pass"},
		"an inline patch without name": {
			inline("apiVersion: v1\nkind: Secret\nstringData: {p: " + password + "}"), secret, "", "k/kustomization.yaml:3",
		},
		"one with wrong indentation": {
			inline(head + "stringData:\npassword: " + password + "\n  a: b"), secret, "", "k/kustomization.yaml:3",
		},
		"scalar instead of a mapping": {inline(head + "stringData: " + password), secret, "", "expected MappingNode"},
		"a block where fields belong": {inline(head + "stringData: |\n  " + password + "\n  more"), secret, "", "expected MappingNode"},
		"mapping instead of a scalar": {inline(head + "stringData: {password: {" + password + ": 1}}"), secret, "", "expected ScalarNode"},
		"the old field of patches": {
			k + "patchesStrategicMerge:\n- |\n  kind: Secret\n  stringData: {p: " + password + "}\n", secret, "",
			"PatchStrategicMergeTransformer",
		},
		"a patch in a file": {
			k + "patches: [{path: p.yaml}]\n", secret, "kind: Secret\nstringData: {p: " + password + "}\n", "p.yaml",
		},
		"a patch without a match": {
			k + "patches: [{path: p.yaml}]\n", secret, strings.Replace(secret, "pass", "other", 1), "Secret.v1.[noGrp]/other.[noNs]",
		},
		"operations": {
			k + "patches: [{target: {kind: Secret}, patch: '[{op: test, path: /stringData/password, value: " + password + "x}]'}]\n",
			secret,
			"", "k/kustomization.yaml",
		},
		"literals": {
			"secretGenerator: [{name: s, literals: [user=bank, password=" + password + ", comment]}]\n", "", "", "k/kustomization.yaml:1",
		},
		"a replacement": {
			k + "replacements:\n- source: {kind: Secret, name: pass, fieldPath: stringData.password, options: {delimiter: u, index: " +
				"7}}\n  targets: [{select: {kind: Secret}, fieldPaths: [a]}]\n", secret, "", "out of bounds",
		},
		"a transformer": {
			k + "transformers:\n- |\n  apiVersion: builtin\n  kind: PatchTransformer\n  metadata: {name: x}\n  patch: 'kind: Secret, " +
				password + "'\n", secret, "", "PatchTransformer",
		},
		"a kind that is misspelt": {
			k, "apiVersion: v1\nkind: Secert\nmetadata: {name: pass}\ndata: {a: \"\u0084\", b: " + password + "}\n", "", "s.yaml",
		},
		"an undefined alias": {k, head + "stringData: {password: *" + password + "}\n", "", "s.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, as := range []string{"resources", "components"} {
				kind := "Kustomization"
				if as == "components" {
					kind = "Component"
				}
				_, err := build.Build(map[string][]byte{
					"o/kustomization.yaml": []byte(as + ": [../k]\n"), "k/s.yaml": []byte(c.manifest), "k/p.yaml": []byte(c.patch),
					"k/kustomization.yaml": []byte(c.kustomization + "kind: " + kind + "\n"),
				}, "o")
				assert.Assert(t, err != nil, as)
				output := err.Error()
				assert.Assert(t, !strings.Contains(output, password), "%s: %s", as, output)
				assert.Assert(t, strings.Contains(output, c.wantText), "%s: %s", as, output)
			}
		})
	}
}

func TestErrorsAreNotRedactedWithoutSecrets(t *testing.T) {
	t.Parallel()
	_, err := build.Build(map[string][]byte{
		"kustomization.yaml": []byte("resources: [s.yaml]\npatches: [{patch: 'kind: StatefulSet, gently'}]\n"),
		"s.yaml": []byte("apiVersion: v1\nkind: Pod\nmetadata: {name: p}\nspec: {volumes: [{name: v, secret: {secretName: " +
			"s}}]}\n"),
	}, ".")
	assert.ErrorContains(t, err, "gently")
}
