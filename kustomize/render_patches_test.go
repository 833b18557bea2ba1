package kustomize_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

func renderWithReferencedFiles(t testing.TB, top *regions.Topology) kustomize.Rendering {
	t.Helper()
	r := mustRender(t, top)
	assert.Equal(t, len(r.AddReferencedFiles(top, os.DirFS("testdata"), ".")), 0)
	return r
}

// statefulSetParts returns a StatefulSet's pod spec, first container and first PVC template.
func statefulSetParts(t testing.TB, objects []map[string]any, name string) (pod, container, pvc any) {
	t.Helper()
	sts := mustFindObject(t, objects, "StatefulSet", name)
	pod = valueAt(sts, "spec", "template", "spec")
	return pod, valueAt(pod, "containers").([]any)[0], valueAt(sts, "spec", "volumeClaimTemplates").([]any)[0]
}

func TestClusterOverridesAndPatchesAreApplied(t *testing.T) {
	for _, zoneMode := range []string{"podLabel", "statefulSetPerZone"} {
		top := mustParseTopology(t, "own")
		top.Spec.Locality.Zone = zoneMode
		r := renderWithReferencedFiles(t, top)
		for _, test := range []struct {
			cluster, image, class, size, cpu string
			tolerations                      any
		}{
			{
				"aws", "mirror.example.com/cockroach:v25.4.1", "gp3", "200Gi", "8",
				[]any{map[string]any{"key": "spot", "operator": "Exists"}},
			},
			{"gcp", "cockroachdb/cockroach:v25.4.1", "premium-rwo", "100Gi", "4", nil},
		} {
			if zoneMode == "statefulSetPerZone" && test.cluster == "aws" {
				continue // its patch targets the single StatefulSet
			}
			objects := buildOverlayObjects(t, r, test.cluster)
			c, _ := top.ClusterByName(test.cluster)
			assert.NilError(t, kustomize.CheckPools(top, mustLoadProfile(t, top), c, objects))
			mustFindObject(t, objects, "PodMonitor", "bank")
			for _, pool := range top.Pools(c) {
				pod, container, pvc := statefulSetParts(t, objects, pool.Name)
				assertEqual(t, "image", valueAt(container, "image"), test.image)
				assertEqual(t, "class", valueAt(pvc, "spec", "storageClassName"), test.class)
				assertEqual(t, "size", valueAt(pvc, "spec", "resources", "requests", "storage"), test.size)
				for _, side := range []string{"requests", "limits"} {
					assertEqual(t, side, valueAt(container, "resources", side), map[string]any{"cpu": test.cpu, "memory": "16Gi"})
				}
				assertEqual(t, "pull secret", valueAt(pod, "imagePullSecrets"), []any{map[string]any{"name": "regcred"}})
				assertEqual(t, "tolerations", valueAt(pod, "tolerations"), test.tolerations)
				args := valueAt(container, "args").([]any)
				assertEqual(t, "flags of component and patch", args[len(args)-2:], []any{"--vmodule=store=1", "--cache=35%"})
				assertEqual(t, "flags", len(args), 4)
			}
		}
	}
}

func TestHarmlessPatchesPassProtectedFieldCheck(t *testing.T) {
	top := mustParseTopology(t, "own")
	without := top.WithCustomizations("", nil)
	before, err := build.Objects(mustBuildYAML(t, renderWithReferencedFiles(t, without), "overlays/gcp"))
	assert.NilError(t, err)
	c, _ := top.ClusterByName("gcp")
	assert.NilError(t, kustomize.CheckProtectedFields(top, mustLoadProfile(t, top), c, before, buildOverlayObjects(t,
		renderWithReferencedFiles(t, top), "gcp")))
}

func mustBuildYAML(t testing.TB, r kustomize.Rendering, dir string) []byte {
	t.Helper()
	stream, err := build.Build(r.Files, dir)
	assert.NilError(t, err)
	return stream
}

// The output is plain kustomize, and the referenced files are copied unchanged.
func TestRenderPatchesAndComponentsGolden(t *testing.T) {
	r := renderWithReferencedFiles(t, mustParseTopology(t, "own"))
	dir := filepath.Join("testdata", "golden", "own")
	if golden.FlagUpdate() {
		writeGolden(t, dir, r.Files)
	}
	compareGolden(t, dir, r.Files)
}

func TestProtectedFieldChangesAreRejected(t *testing.T) {
	const pod, container = "/spec/template/spec", "/spec/template/spec/containers/0"
	var output strings.Builder
	for _, test := range []struct{ topology, cluster, kind, operation string }{
		{"three", "use1", "StatefulSet", "{op: replace, path: " + container + "/args, value: [--cache=35%]}"},
		{"three", "use1", "StatefulSet", "{op: add, path: " + container + "/args/-, value: '--locality=region=moon'}"},
		{"three", "use1", "StatefulSet", "{op: add, path: " + container + "/args/-, value: --advertise-port=1}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: " + container + "/name, value: db}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: " + container + "/ports/0/containerPort, value: 5432}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: " + container + "/env/0, value: {name: POD_NAME, value: x}}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: /spec/template/metadata/labels/app.kubernetes.io~1instance, value: x}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: /spec/selector/matchLabels/app.kubernetes.io~1instance, value: x}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: /spec/podManagementPolicy, value: OrderedReady}"},
		{"three", "use1", "StatefulSet", "{op: replace, path: /spec/volumeClaimTemplates/0/metadata/name, value: data}"},
		{"three", "use1", "Service", "{op: replace, path: /spec/ports/0/port, value: 1}"},
		{"perzone", "", "StatefulSet", "{op: replace, path: " + pod + "/affinity, value: {}}"},
	} {
		top := mustParseTopology(t, test.topology)
		c := top.Spec.Regions[0].Clusters[0]
		before := buildOverlayObjects(t, mustRender(t, top), c.Name)
		top.Spec.Patches = []regions.Patch{{Target: &regions.PatchTarget{Kind: test.kind}, Patch: "- " + test.operation}}
		after := buildOverlayObjects(t, mustRender(t, top), c.Name)
		err := kustomize.CheckProtectedFields(top, mustLoadProfile(t, top), c, before, after)
		assert.Assert(t, err != nil, test.operation)
		fmt.Fprintf(&output, "%s:\n%s\n", test.operation, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-kept.golden")
}

// kustomize silently ignores a target that matches nothing.
func TestUnmatchedPatchTargetsAreReported(t *testing.T) {
	top := mustParseTopology(t, "own")
	target := func(patchTarget regions.PatchTarget) regions.Patch {
		return regions.Patch{Target: &patchTarget, Patch: "- {op: add, path: /metadata/annotations, value: {a: b}}"}
	}
	top.Spec.Patches = []regions.Patch{
		target(regions.PatchTarget{Kind: "StatefulSet", Name: "ba.*", Group: "apps", Version: "v1"}),
		target(regions.PatchTarget{Kind: "StatefulSet", Name: "bnk"}),
		target(regions.PatchTarget{LabelSelector: "app.kubernetes.io/component=database"}),
		target(regions.PatchTarget{LabelSelector: "app.kubernetes.io/component=none"}),
		target(regions.PatchTarget{Kind: "PodMonitor"}),
	}
	built := map[string][]map[string]any{}
	r := renderWithReferencedFiles(t, top)
	for _, c := range []string{"aws", "gcp"} {
		built[c] = buildOverlayObjects(t, r, c)
	}
	var paths []string
	for _, p := range kustomize.CheckPatchTargets(top, built) {
		paths = append(paths, p.Path)
	}
	assert.DeepEqual(t, paths, []string{"spec.patches[1].target", "spec.patches[3].target"})
}

func TestInvalidReferencedFilesAreReported(t *testing.T) {
	component := func(more string) *fstest.MapFile {
		return textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" + more)
	}
	topologyDir := fstest.MapFS{
		"good/kustomization.yaml": component("resources: [../common, a.yaml]\n"), "good/a.yaml": textFile("{}"),
		"common/kustomization.yaml":  textFile("resources: []\n"),
		"base/kustomization.yaml":    textFile("kind: Kustomization\n"),
		"empty/a.yaml":               textFile(""),
		"remote/kustomization.yaml":  component("resources: [https://example.com/a.yaml]\n"),
		"git/kustomization.yaml":     component("resources: [\"github.com/acme/parts?ref=v1\"]\n"),
		"fetches/kustomization.yaml": component("patches: [{path: \"https://example.com/a.yaml\"}]\n"),
		"outside/kustomization.yaml": component("resources: [../../a.yaml]\n"),
		"odd/kustomization.yaml":     textFile("a: ["),
		"a.yaml":                     textFile("spec: {}"),
	}
	top := mustParseTopology(t, "own")
	top.Spec.Components = []string{"./good", "common", "base", "empty", "none", "remote", "git", "fetches", "outside", "odd", "a.yaml"}
	top.Spec.Patches = []regions.Patch{{Path: "a.yaml"}, {Path: "none.yaml"}, {Path: "good"}}
	top.Spec.Regions[0].Clusters[0].Patches = nil
	r := mustRender(t, top)
	var output strings.Builder
	for _, p := range r.AddReferencedFiles(top, topologyDir, ".") {
		fmt.Fprintln(&output, p)
	}
	golden.Assert(t, output.String(), "errors-beside.golden")
	for _, name := range []string{"topology/good/a.yaml", "topology/common/kustomization.yaml", "overlays/aws/topology/a.yaml"} {
		assert.Assert(t, r.Files[name] != nil, name)
	}
}
