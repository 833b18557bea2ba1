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

func complete(t testing.TB, top *regions.Topology) kustomize.Rendering {
	t.Helper()
	r := render(t, top)
	assert.Equal(t, len(r.AddNamed(top, os.DirFS("testdata"))), 0)
	return r
}

// ofSet returns a StatefulSet's pod spec, first container and first PVC template.
func ofSet(t testing.TB, objects []map[string]any, name string) (pod, container, claim any) {
	t.Helper()
	set := object(t, objects, "StatefulSet", name)
	pod = at(set, "spec", "template", "spec")
	return pod, at(pod, "containers").([]any)[0], at(set, "spec", "volumeClaimTemplates").([]any)[0]
}

func TestClustersHaveWhatTheTopologyAdds(t *testing.T) {
	for _, way := range []string{"podLabel", "statefulSetPerZone"} {
		top := topology(t, "own")
		top.Spec.Locality.Zone = way
		r := complete(t, top)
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
			if way == "statefulSetPerZone" && test.cluster == "aws" {
				continue // its patch targets the single StatefulSet
			}
			objects := objectsOf(t, r, test.cluster)
			c, _ := top.ClusterByName(test.cluster)
			assert.NilError(t, kustomize.CheckPools(top, profile(t, top), c, objects))
			object(t, objects, "PodMonitor", "bank")
			for _, pool := range top.Pools(c) {
				pod, container, claim := ofSet(t, objects, pool.Name)
				want(t, "image", at(container, "image"), test.image)
				want(t, "class", at(claim, "spec", "storageClassName"), test.class)
				want(t, "size", at(claim, "spec", "resources", "requests", "storage"), test.size)
				for _, side := range []string{"requests", "limits"} {
					want(t, side, at(container, "resources", side), map[string]any{"cpu": test.cpu, "memory": "16Gi"})
				}
				want(t, "pull secret", at(pod, "imagePullSecrets"), []any{map[string]any{"name": "regcred"}})
				want(t, "tolerations", at(pod, "tolerations"), test.tolerations)
				args := at(container, "args").([]any)
				want(t, "flags of component and patch", args[len(args)-2:], []any{"--vmodule=store=1", "--cache=35%"})
				want(t, "flags", len(args), 4)
			}
		}
	}
}

func TestWhatIsReliedOnStays(t *testing.T) {
	top := topology(t, "own")
	without := top.WithAdditions("", nil)
	before, err := build.Objects(mustYAML(t, complete(t, without), "overlays/gcp"))
	assert.NilError(t, err)
	c, _ := top.ClusterByName("gcp")
	assert.NilError(t, kustomize.CheckKept(top, profile(t, top), c, before, objectsOf(t, complete(t, top), "gcp")))
}

func mustYAML(t testing.TB, r kustomize.Rendering, dir string) []byte {
	t.Helper()
	stream, err := build.Build(r.Files, dir)
	assert.NilError(t, err)
	return stream
}

// The output is plain kustomize, and the referenced files are copied unchanged.
func TestRenderedAdditions(t *testing.T) {
	r := complete(t, topology(t, "own"))
	dir := filepath.Join("testdata", "golden", "own")
	if golden.FlagUpdate() {
		writeGolden(t, dir, r.Files)
	}
	compareGolden(t, dir, r.Files)
}

func TestReliedOnIsNamed(t *testing.T) {
	const pod, container = "/spec/template/spec", "/spec/template/spec/containers/0"
	var said strings.Builder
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
		top := topology(t, test.topology)
		c := top.Spec.Regions[0].Clusters[0]
		before := objectsOf(t, render(t, top), c.Name)
		top.Spec.Patches = []regions.Patch{{Target: &regions.PatchTarget{Kind: test.kind}, Patch: "- " + test.operation}}
		after := objectsOf(t, render(t, top), c.Name)
		err := kustomize.CheckKept(top, profile(t, top), c, before, after)
		assert.Assert(t, err != nil, test.operation)
		fmt.Fprintf(&said, "%s:\n%s\n", test.operation, told(err))
	}
	golden.Assert(t, said.String(), "errors-kept.golden")
}

// kustomize silently ignores a target that matches nothing.
func TestTargetsThatChooseNothing(t *testing.T) {
	top := topology(t, "own")
	target := func(of regions.PatchTarget) regions.Patch {
		return regions.Patch{Target: &of, Patch: "- {op: add, path: /metadata/annotations, value: {a: b}}"}
	}
	top.Spec.Patches = []regions.Patch{
		target(regions.PatchTarget{Kind: "StatefulSet", Name: "ba.*", Group: "apps", Version: "v1"}),
		target(regions.PatchTarget{Kind: "StatefulSet", Name: "bnk"}),
		target(regions.PatchTarget{LabelSelector: "app.kubernetes.io/component=database"}),
		target(regions.PatchTarget{LabelSelector: "app.kubernetes.io/component=none"}),
		target(regions.PatchTarget{Kind: "PodMonitor"}),
	}
	built := map[string][]map[string]any{}
	r := complete(t, top)
	for _, c := range []string{"aws", "gcp"} {
		built[c] = objectsOf(t, r, c)
	}
	var paths []string
	for _, p := range kustomize.CheckTargets(top, built) {
		paths = append(paths, p.Path)
	}
	assert.DeepEqual(t, paths, []string{"spec.patches[1].target", "spec.patches[3].target"})
}

func TestFilesBesideTheTopology(t *testing.T) {
	component := func(more string) *fstest.MapFile {
		return plain("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" + more)
	}
	beside := fstest.MapFS{
		"good/kustomization.yaml": component("resources: [../common, a.yaml]\n"), "good/a.yaml": plain("a: 1"),
		"common/kustomization.yaml":  plain("resources: []\n"),
		"base/kustomization.yaml":    plain("kind: Kustomization\n"),
		"empty/a.yaml":               plain(""),
		"remote/kustomization.yaml":  component("resources: [https://example.com/a.yaml]\n"),
		"git/kustomization.yaml":     component("resources: [\"github.com/acme/parts?ref=v1\"]\n"),
		"fetches/kustomization.yaml": component("patches: [{path: \"https://example.com/a.yaml\"}]\n"),
		"outside/kustomization.yaml": component("resources: [../../a.yaml]\n"),
		"odd/kustomization.yaml":     plain("a: ["),
		"a.yaml":                     plain("spec: {}"),
	}
	top := topology(t, "own")
	top.Spec.Components = []string{"./good", "common", "base", "empty", "none", "remote", "git", "fetches", "outside", "odd", "a.yaml"}
	top.Spec.Patches = []regions.Patch{{Path: "a.yaml"}, {Path: "none.yaml"}, {Path: "good"}}
	top.Spec.Regions[0].Clusters[0].Patches = nil
	r := render(t, top)
	var said strings.Builder
	for _, p := range r.AddNamed(top, beside) {
		fmt.Fprintln(&said, p)
	}
	golden.Assert(t, said.String(), "errors-beside.golden")
	for _, name := range []string{"topology/good/a.yaml", "topology/common/kustomization.yaml", "overlays/aws/topology/a.yaml"} {
		assert.Assert(t, r.Files[name] != nil, name)
	}
}
