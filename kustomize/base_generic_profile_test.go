package kustomize_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

func TestUserBaseIsCopiedByteForByte(t *testing.T) {
	files := mustRender(t, mustParseTopology(t, "streams")).Files
	dir := filepath.Join("testdata", "streams-base")
	count := 0
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		count++
		want, err := os.ReadFile(filepath.Join(dir, name))
		if !bytes.Equal(want, files["base/"+name]) {
			t.Errorf("base/%s differs", name)
		}
		return err
	})
	if err != nil || count == 0 {
		t.Fatal(count, err)
	}
}

func TestGenericOverlaySetsOnlyReplicasImageAndNamespace(t *testing.T) {
	top := mustParseTopology(t, "streams")
	objects := renderAndBuild(t, top, "s1")
	cluster, _ := top.ClusterByName("s1")
	if err := kustomize.CheckPools(top, mustLoadProfile(t, top), cluster, objects); err != nil {
		t.Error(err)
	}
	broker := mustFindObject(t, objects, "StatefulSet", "broker")
	if got := valueAt(broker, "spec", "replicas"); got != int64(4) {
		t.Errorf("replicas are %v", got)
	}
	containers := valueAt(broker, "spec", "template", "spec", "containers").([]any)
	for i, want := range []string{"example.com/kafka:4.1.0", "example.com/exporter:1"} {
		if got := valueAt(containers[i], "image"); got != want {
			t.Errorf("container %d has image %v, want %s", i, got, want)
		}
	}
	for _, o := range objects {
		if ns := valueAt(o, "metadata", "namespace"); valueAt(o, "kind") != "Namespace" && ns != "streams-south" {
			t.Errorf("%v %v is in namespace %v", valueAt(o, "kind"), valueAt(o, "metadata", "name"), ns)
		}
	}
	mustFindObject(t, objects, "Namespace", "streams-south")
}

const statefulSetYAML = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: NAME}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:1"}]}
`

func statefulSetFile(name string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte(strings.ReplaceAll(statefulSetYAML, "NAME", name))}
}

func textFile(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

// genericTopology has one cluster with one pool, "db".
func genericTopology() *regions.Topology {
	return &regions.Topology{
		Metadata: regions.Metadata{Name: "db"},
		Spec: regions.Spec{
			Profile: "generic", Base: "./base", Image: "db:2", DNS: regions.DNS{Zone: "db.example.com"},
			Regions: []regions.Region{{Name: "r", Clusters: []regions.Cluster{
				{Name: "c", Namespace: "db", Pools: map[string]int{"db": 2}},
			}}},
		},
	}
}

// compactErrorText returns an error's message without multierror's blank lines.
func compactErrorText(err error) string {
	return strings.TrimSpace(regexp.MustCompile(`\n\n+`).ReplaceAllString(fmt.Sprint(err), "\n"))
}

func TestInvalidUserBaseIsRejected(t *testing.T) {
	list := func(entry string) *fstest.MapFile { return textFile("resources:\n  - db.yaml\n  - " + entry + "\n") }
	tests := []struct {
		name string
		base fstest.MapFS
	}{
		{
			"no kustomization",
			fstest.MapFS{"db.yaml": statefulSetFile("db"), "svc.yml": statefulSetFile("x")},
		},
		{"empty", fstest.MapFS{"README": textFile("")}},
		{"leaves the base", fstest.MapFS{"kustomization.yaml": list("../other"), "db.yaml": statefulSetFile("db")}},
		{
			"leaves deeper down", fstest.MapFS{
				"kustomization.yaml": list("sub"), "db.yaml": statefulSetFile("db"), "sub/kustomization.yaml": textFile("resources:\n" +
					"- ../../x\n"),
			},
		},
		{"the parent itself", fstest.MapFS{"kustomization.yaml": list(".."), "db.yaml": statefulSetFile("db")}},
		{
			"behind an alias", fstest.MapFS{
				"kustomization.yaml": textFile("commonAnnotations: {a: &out ../../x}\nresources: [db.yaml, *out]\n"),
				"db.yaml":            statefulSetFile("db"),
			},
		},
		{"absolute", fstest.MapFS{"kustomization.yaml": list("/etc/passwd"), "db.yaml": statefulSetFile("db")}},
		{
			"a patch outside", fstest.MapFS{
				"kustomization.yaml": textFile("resources: [db.yaml]\npatches:\n- path: ../p.yaml\n"), "db.yaml": statefulSetFile("db"),
			},
		},
		{
			"a generator's file", fstest.MapFS{
				"kustomization.yaml": textFile("resources: [db.yaml]\nsecretGenerator:\n- name: s\n  files: [key=../../tsig.key]\n"),
				"db.yaml":            statefulSetFile("db"),
			},
		},
		{"remote", fstest.MapFS{"kustomization.yaml": list("https://example.com/x.yaml"), "db.yaml": statefulSetFile("db")}},
		{"missing", fstest.MapFS{"kustomization.yaml": list("nope.yaml"), "db.yaml": statefulSetFile("db")}},
		{
			"a symbolic link", fstest.MapFS{
				"kustomization.yaml": list("x.yaml"), "db.yaml": statefulSetFile("db"), "x.yaml": {
					Data: []byte("/etc/passwd"),
					Mode: fs.ModeSymlink,
				},
			},
		},
		{"not YAML", fstest.MapFS{"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": textFile("a: [")}},
		{"not a mapping", fstest.MapFS{"kustomization.yaml": textFile("- db.yaml")}},
		{
			"an odd set", fstest.MapFS{
				"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": textFile("kind: StatefulSet\nmetadata: {name: db}\n" +
					"apiVersion: apps/v1\nspec: " +
					"{template: x}"),
			},
		},
		{
			"another pool", fstest.MapFS{
				"kustomization.yaml": textFile("resources: [a.yaml, b.yaml]"), "a.yaml": statefulSetFile("a"),
				"b.yaml": statefulSetFile("b"),
			},
		},
		{"no pool", fstest.MapFS{"kustomization.yaml": textFile("resources: []")}},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		_, err := kustomize.Render(top, mustLoadProfile(t, top), test.base)
		fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-base.golden")
}

func TestImageContainerSelection(t *testing.T) {
	two := textFile(strings.ReplaceAll(strings.Replace(statefulSetYAML, "[{name: db", "[{name: proxy, image: p}, {name: db", 1), "NAME",
		"db"))
	base := func(manifest *fstest.MapFile) fstest.MapFS {
		return fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml, svc.yaml]"), "db.yaml": manifest,
			"svc.yaml": textFile(headlessServiceYAML),
		}
	}
	tests := []struct {
		name      string
		base      fstest.MapFS
		container string
	}{
		{"the only one", base(statefulSetFile("db")), ""},
		{"the named one", base(two), "db"},
		{"none named of two", base(two), ""},
		{"no such container", base(statefulSetFile("db")), "nope"},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		top.Spec.Container = test.container
		r, err := kustomize.Render(top, mustLoadProfile(t, top), test.base)
		if err == nil {
			err = kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r, "overlays/c"))
		}
		fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-container.golden")
}

func TestNamespaceInBaseIsReused(t *testing.T) {
	top := genericTopology()
	r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml, ns.yaml]"),
		"db.yaml":            statefulSetFile("db"),
		"ns.yaml":            textFile("apiVersion: v1\nkind: Namespace\nmetadata: {name: old, labels: {team: a}}\n"),
	})
	if err != nil {
		t.Fatal(err)
	}
	ns := mustFindObject(t, mustBuildObjects(t, r, "overlays/c"), "Namespace", "db")
	if valueAt(ns, "metadata", "labels", "team") != "a" {
		t.Error("the base's Namespace was replaced")
	}
	if _, ok := r.Files["overlays/c/namespace.yaml"]; ok {
		t.Error("a second Namespace is left in the overlay")
	}
}

func TestCheckPools(t *testing.T) {
	base := func(change func(string) string) fstest.MapFS {
		return fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml, svc.yaml]"),
			"db.yaml":            textFile(change(strings.ReplaceAll(statefulSetYAML, "NAME", "db"))),
			"svc.yaml":           textFile(headlessServiceYAML),
		}
	}
	strategy := func(s string) func(string) string {
		return func(m string) string { return strings.Replace(m, "spec:\n", "spec:\n  updateStrategy: "+s+"\n", 1) }
	}
	tests := []struct {
		name string
		base fstest.MapFS
	}{
		{"good", base(strategy("{type: RollingUpdate}"))},
		{"a partition", base(strategy("{type: RollingUpdate, rollingUpdate: {partition: 0}}"))},
		{"OnDelete", base(strategy("{type: OnDelete}"))},
		{"another set", base(func(m string) string { return m + "---\n" + strings.ReplaceAll(statefulSetYAML, "NAME", "extra") })},
		{
			"renamed behind", fstest.MapFS{
				"kustomization.yaml": textFile("resources: [db.yaml]\npatches: [{target: {kind: StatefulSet}, options: {allowNameChange: " +
					"true}, patch: '[{\"op\": \"replace\", \"path\": \"/metadata/name\", \"value\": \"other\"}]'}]"),
				"db.yaml": statefulSetFile("db"),
			},
		},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		r, err := kustomize.Render(top, mustLoadProfile(t, top), test.base)
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		err = kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r, "overlays/c"))
		fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-pools.golden")
}

func mustBuildObjects(t testing.TB, r kustomize.Rendering, dir string) []map[string]any {
	t.Helper()
	stream, err := build.Build(r.Files, dir)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := build.Objects(stream)
	if err != nil {
		t.Fatal(err)
	}
	return objects
}
