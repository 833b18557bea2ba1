package kustomize_test

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
)

func statefulSetAndServiceFile() *fstest.MapFile {
	return textFile(strings.ReplaceAll(statefulSetYAML+headlessServiceYAML, "NAME", "db"))
}

// markerLabelYAML makes a kustomization add a label that shows that it was applied.
const markerLabelYAML = "\nlabels: [{pairs: {env: prod}}]\n"

// quorate can build every directory that kubectl kustomize can build.
func TestSupportedBaseLayouts(t *testing.T) {
	tests := []struct {
		name, dir string
		root      fstest.MapFS
	}{
		{"one directory", ".", fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml]" + markerLabelYAML),
			"db.yaml":            statefulSetAndServiceFile(),
		}},
		{"an overlay beside its base", "k8s/overlays/prod", fstest.MapFS{
			"k8s/overlays/prod/kustomization.yaml": textFile("resources: [../../base]" + markerLabelYAML),
			"k8s/base/kustomization.yml":           textFile("resources: [db.yaml]"), "k8s/base/db.yaml": statefulSetAndServiceFile(),
			"k8s/overlays/test/kustomization.yaml": textFile("resources: [nothing-here.yaml]"),
		}},
		{"a base that is above, but not around", "a/b/prod", fstest.MapFS{
			"a/b/prod/kustomization.yaml": textFile("resources: [../../../common/db]" + markerLabelYAML),
			"common/db/Kustomization":     textFile("resources: [db.yaml]"), "common/db/db.yaml": statefulSetAndServiceFile(),
		}},
		{"a component elsewhere", "prod", fstest.MapFS{
			"prod/kustomization.yaml":   textFile("resources: [db.yaml]\ncomponents: [../marked]"),
			"prod/db.yaml":              statefulSetAndServiceFile(),
			"marked/kustomization.yaml": textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component" + markerLabelYAML),
		}},
		{"a transformer elsewhere", "prod", fstest.MapFS{
			"prod/kustomization.yaml":   textFile("resources: [db.yaml]\ntransformers: [../marked]"),
			"prod/db.yaml":              statefulSetAndServiceFile(),
			"marked/kustomization.yaml": textFile("resources: [label.yaml]"),
			"marked/label.yaml": textFile("apiVersion: builtin\nkind: LabelTransformer\nmetadata: {name: l}\nlabels: {env: " +
				"prod}\nfieldSpecs: [{path: metadata/labels, create: true}]\n"),
		}},
		{"aliases and merges", ".", fstest.MapFS{
			"kustomization.yaml": textFile("resources: [&db db.yaml]\nlabels:\n- &l {pairs: {env: prod}}\nconfigMapGenerator:\n" +
				"- {name: c, " +
				"files: [*db]}\n"),
			"db.yaml": statefulSetAndServiceFile(),
		}},
		{"elements that are commented out", ".", fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml]\ncomponents:\npatchesStrategicMerge:\n# - a.yaml\nconfigMapGenerator:\n" +
				"- " +
				"{name: c, files: }\n" + markerLabelYAML), "db.yaml": statefulSetAndServiceFile(),
		}},
		{"text that looks like a path", ".", fstest.MapFS{
			"kustomization.yaml": textFile("metadata: {name: k, annotations: {see: ../../docs}}\nresources: [db.yaml]" + markerLabelYAML),
			"db.yaml":            statefulSetAndServiceFile(),
		}},
		{"a mounted ConfigMap", ".", fstest.MapFS{
			"..2026/kustomization.yaml": textFile("resources: [db.yaml]" + markerLabelYAML), "..2026/db.yaml": statefulSetAndServiceFile(),
			"..data":             {Data: []byte("..2026"), Mode: fs.ModeSymlink},
			"kustomization.yaml": {Data: []byte("..data/kustomization.yaml"), Mode: fs.ModeSymlink},
			"db.yaml":            {Data: []byte("..data/db.yaml"), Mode: fs.ModeSymlink},
		}},
		{"names of any characters", "Kundendaten (neu)/für alle", fstest.MapFS{
			"Kundendaten (neu)/für alle/kustomization.yaml": textFile("resources: [my store..1.yaml, ../the base]" + markerLabelYAML),
			"Kundendaten (neu)/für alle/my store..1.yaml":   statefulSetAndServiceFile(), "Kundendaten (neu)/the " +
				"base/kustomization.yaml": textFile("resources: []"),
		}},
		{"an unreferenced symlink", ".", fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml]" + markerLabelYAML), "db.yaml": statefulSetAndServiceFile(),
			"latest": {Data: []byte("/var/lib"), Mode: fs.ModeSymlink},
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			top := genericTopology()
			r, err := kustomize.RenderWithin(top, mustLoadProfile(t, top), test.root, test.dir)
			if err != nil {
				t.Fatal(err)
			}
			objects := mustBuildObjects(t, r, "overlays/c")
			if env := valueAt(mustFindObject(t, objects, "StatefulSet", "db"), "metadata", "labels", "env"); env != "prod" {
				t.Errorf("the StatefulSet is labelled %v", env)
			}
			if err := kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], objects); err != nil {
				t.Error(err)
			}
		})
	}
}

// unreadableKeyFS denies access to *.key files.
type unreadableKeyFS struct{ fstest.MapFS }

func (l unreadableKeyFS) ReadFile(name string) ([]byte, error) {
	if path.Ext(name) == ".key" {
		return nil, fs.ErrPermission
	}
	return l.MapFS.ReadFile(name)
}

// The rendered output may be inside the base directory. The base must not grow with every render.
func TestBaseExcludesOutputGitAndUnreadableFiles(t *testing.T) {
	top := genericTopology()
	r, err := kustomize.Render(top, mustLoadProfile(t, top), unreadableKeyFS{fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": statefulSetAndServiceFile(), "my.key": textFile(""),
		"out/" + kustomize.RenderedChecksumFile: textFile(""), "out/base/kustomization.yaml": textFile(""), ".git/config": textFile(""),
		"sub/.git": textFile("gitdir: x"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	for name := range r.Files {
		if strings.HasPrefix(name, "base/out") || strings.Contains(name, ".git") || strings.Contains(name, ".key") {
			t.Errorf("%s is treated as part of the base", name)
		}
	}
}

func TestInvalidBaseLayoutsAreRejected(t *testing.T) {
	large := make([]byte, 9<<20)
	tests := []struct {
		name string
		root fstest.MapFS
	}{
		{"a file of another directory", fstest.MapFS{
			"k/prod/kustomization.yaml": textFile("resources: [../db.yaml]"),
			"k/db.yaml":                 statefulSetAndServiceFile(),
		}},
		{
			"a patch of another directory", fstest.MapFS{
				"k/prod/kustomization.yaml": textFile("resources: [db.yaml]\npatches: [{path: ../p.yaml}]"),
				"k/prod/db.yaml":            statefulSetAndServiceFile(),
				"k/p.yaml":                  statefulSetAndServiceFile(),
			},
		},
		{
			"a patch from elsewhere", fstest.MapFS{
				"k/prod/kustomization.yaml": textFile("resources: [db.yaml]\npatches: [{path: 'https://example.com/p.yaml'}]"),
				"k/prod/db.yaml":            statefulSetAndServiceFile(),
			},
		},
		{
			"the directory around it", fstest.MapFS{
				"k/prod/kustomization.yaml": textFile("resources: [..]"), "k/kustomization.yaml": textFile("resources: []"),
			},
		},
		{"no kustomization there", fstest.MapFS{
			"k/prod/kustomization.yaml": textFile("resources: [../base]"),
			"k/base/db.yaml":            statefulSetAndServiceFile(),
		}},
		{"a fault in the base", fstest.MapFS{
			"k/prod/kustomization.yaml": textFile("resources: [../base]"), "k/base/kustomization.yaml": textFile("resources:\n- db.yaml"),
			"k/base/db.yaml": textFile("a: 1\n\tb: 2\n"),
		}},
		{
			"a kustomization that leads elsewhere", fstest.MapFS{"k/prod/kustomization.yaml": {
				Data: []byte("../base/kustomization.yaml"),
				Mode: fs.ModeSymlink,
			}},
		},
		{"a file behind two links", fstest.MapFS{
			"k/prod/kustomization.yaml": textFile("resources: [db.yaml]\nconfigMapGenerator: [{name: m, files: [x]}]"),
			"k/prod/db.yaml":            statefulSetAndServiceFile(),
			"k/prod/x":                  {Data: []byte("d/x"), Mode: fs.ModeSymlink},
			"k/prod/d":                  {Data: []byte("../../other"), Mode: fs.ModeSymlink}, "other/x": textFile("x"),
		}},
		{
			"two kustomizations", fstest.MapFS{
				"k/prod/kustomization.yaml": textFile("resources: [db.yaml]"), "k/prod/kustomization.yml": textFile(""),
				"k/prod/db.yaml": statefulSetAndServiceFile(),
			},
		},
		{"links in a circle", fstest.MapFS{
			"k/prod/kustomization.yaml": {Data: []byte("a"), Mode: fs.ModeSymlink},
			"k/prod/a":                  {Data: []byte("kustomization.yaml"), Mode: fs.ModeSymlink},
		}},
		{
			"the directory above", fstest.MapFS{
				"k/prod/base/kustomization.yaml": textFile(""), "k/prod/overlays/x/kustomization.yaml": textFile(""),
			},
		},
		{"too large", fstest.MapFS{
			"k/prod/kustomization.yaml": textFile("resources: [../base]"), "k/base/kustomization.yaml": textFile(""),
			"k/prod/a.bin": {Data: large}, "k/base/b.bin": {Data: large[:8<<20]},
		}},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		_, err := kustomize.RenderWithin(top, mustLoadProfile(t, top), test.root, "k/prod")
		fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-layouts.golden")
}
