package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"
)

const patchedTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 100Gi, className: ssd}
  resources: {requests: {cpu: 2, memory: 4Gi}}
  tls: {mode: disabled}
  dns: {zone: shop.db.example.com}
  regions:
    - {name: east, clusters: [{name: e1, replicas: 3, zones: [1, 2, 3]}]}
    - {name: west, clusters: [{name: w1, replicas: 3, zones: [1, 2, 3]}]}
  patches:
    - {target: {kind: StatefulSet}, patch: "- {op: add, path: /spec/template/spec/priorityClassName, value: databases}"}
`

// buildDeployment builds a topology in a temporary directory. files alternates between names and contents.
func buildDeployment(t *testing.T, topology string, files ...string) (*Deployment, error) {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		assert.NilError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		assert.NilError(t, os.WriteFile(name, []byte(files[i+1]), 0o600))
	}
	parsed, err := ParseTopology([]byte(topology), filepath.Join(dir, "topology.yaml"))
	if err != nil {
		return nil, err
	}
	return (&Session{}).BuildDeployment(parsed)
}

func TestPatchesAndComponentsApplyToEveryCluster(t *testing.T) {
	component := "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\ncommonAnnotations: {team: shop}\n"
	d, err := buildDeployment(t, patchedTopologyYAML+"  components: [./parts/team]\n", "parts/team/kustomization.yaml", component)
	assert.NilError(t, err)
	for _, cluster := range []string{"e1", "w1"} {
		text := fmt.Sprint(d.Desired[cluster])
		assert.Assert(t, strings.Contains(text, "priorityClassName:databases") && strings.Contains(text, "team:shop"), text)
	}
}

// Each error is reported once for all clusters.
func TestPatchErrorsReportTheirLine(t *testing.T) {
	patch := func(operations string) string {
		return `    - {target: {kind: StatefulSet}, patch: "- ` + operations + `"}` + "\n"
	}
	const container = "/spec/template/spec/containers/0"
	component := "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
	var output strings.Builder
	for _, test := range []struct {
		name, more string
		files      []string
	}{
		{"nowhere", patch("{op: replace, path: /spec/nothing/there, value: 1}"), nil},
		{"replicas", patch("{op: replace, path: /spec/replicas, value: 1}"), nil},
		{"locality", patch("{op: replace, path: " + container + "/args, value: []}"), nil},
		{
			"a port and a partition", patch("{op: replace, path: "+container+"/ports/0/containerPort, value: 1}") +
				patch("{op: add, path: /spec/updateStrategy/rollingUpdate, value: {partition: 1}}"), nil,
		},
		{
			"a target that chooses nothing", "    - {target: {kind: StatefulSet, name: shpo}, patch: '- {op: add, path: " +
				"/metadata/annotations, value: {a: b}}'}\n", nil,
		},
		{"another object", "    - {patch: '{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shpo}}'}\n", nil},
		{"no file", "    - {path: ./none.yaml}\n", nil},
		{"no component", "  components: [./none]\n", nil},
		{"a component that renames", "  components: [./parts]\n", []string{"parts/kustomization.yaml", component + "namePrefix: x-\n"}},
	} {
		_, err := buildDeployment(t, patchedTopologyYAML+test.more, test.files...)
		assert.Assert(t, err != nil, test.name)
		text := err.Error()
		if at := strings.Index(text, "topology.yaml"); at >= 0 {
			text = text[at:]
		}
		fmt.Fprintf(&output, "%s:\n%s\n\n", test.name, text)
	}
	golden.Assert(t, output.String(), "errors-additions.golden")
}

// The error points to the inline patch, and contains no Secret value from the patch or the base.
func TestInvalidPatchErrorsHideSecretValues(t *testing.T) {
	for name, data := range map[string]string{
		"a block":             "stringData: |\n  hunter2\n  more",
		"an escaped text":     `stringData: "hunter2\nb"`,
		"a control character": `stringData: {a: "\u0084", b: hunter2}`,
		"another kind":        "stringData: {a: {b: hunter2}}",
	} {
		t.Run(name, func(t *testing.T) {
			patch := "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n" + data
			topology := strings.Replace(customBaseTopologyYAML, "BASE", "k", 1) + "  patches:\n    - patch: |-\n        " +
				strings.ReplaceAll(patch, "\n", "\n        ") + "\n"
			_, output, err := loadFromFileTree(t, "t.yaml", map[string]string{
				"t.yaml": topology, "k/kustomization.yaml": "resources: [db.yaml, s.yaml]\n", "k/db.yaml": statefulSetYAML,
				"k/s.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {password: hunter2}\n",
			})
			invalid, isInvalid := errors.AsType[InvalidTopologyError](err)
			assert.Assert(t, isInvalid, output)
			assert.Equal(t, invalid.Problems[0].Path, "spec.patches[0]")
			assert.Assert(t, !strings.Contains(output, secretMarker), output)
		})
	}
}
