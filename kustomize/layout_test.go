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

func pair() *fstest.MapFile { return plain(strings.ReplaceAll(set+headless, "NAME", "db")) }

// marks makes a kustomization add a label that shows that it was applied.
const marks = "\nlabels: [{pairs: {env: prod}}]\n"

// quorate can build every directory that kubectl kustomize can build.
func TestLayoutsOfBases(t *testing.T) {
	tests := []struct {
		name, dir string
		root      fstest.MapFS
	}{
		{"one directory", ".", fstest.MapFS{"kustomization.yaml": plain("resources: [db.yaml]" + marks), "db.yaml": pair()}},
		{"an overlay beside its base", "k8s/overlays/prod", fstest.MapFS{
			"k8s/overlays/prod/kustomization.yaml": plain("resources: [../../base]" + marks),
			"k8s/base/kustomization.yml":           plain("resources: [db.yaml]"), "k8s/base/db.yaml": pair(),
			"k8s/overlays/test/kustomization.yaml": plain("resources: [nothing-here.yaml]"),
		}},
		{"a base that is above, but not around", "a/b/prod", fstest.MapFS{
			"a/b/prod/kustomization.yaml": plain("resources: [../../../common/db]" + marks),
			"common/db/Kustomization":     plain("resources: [db.yaml]"), "common/db/db.yaml": pair(),
		}},
		{"a component elsewhere", "prod", fstest.MapFS{
			"prod/kustomization.yaml": plain("resources: [db.yaml]\ncomponents: [../marked]"), "prod/db.yaml": pair(),
			"marked/kustomization.yaml": plain("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component" + marks),
		}},
		{"a transformer elsewhere", "prod", fstest.MapFS{
			"prod/kustomization.yaml": plain("resources: [db.yaml]\ntransformers: [../marked]"), "prod/db.yaml": pair(),
			"marked/kustomization.yaml": plain("resources: [label.yaml]"),
			"marked/label.yaml": plain("apiVersion: builtin\nkind: LabelTransformer\nmetadata: {name: l}\nlabels: {env: " +
				"prod}\nfieldSpecs: [{path: metadata/labels, create: true}]\n"),
		}},
		{"aliases and merges", ".", fstest.MapFS{
			"kustomization.yaml": plain("resources: [&db db.yaml]\nlabels:\n- &l {pairs: {env: prod}}\nconfigMapGenerator:\n- {name: c, " +
				"files: [*db]}\n"),
			"db.yaml": pair(),
		}},
		{"elements that are commented out", ".", fstest.MapFS{
			"kustomization.yaml": plain("resources: [db.yaml]\ncomponents:\npatchesStrategicMerge:\n# - a.yaml\nconfigMapGenerator:\n- " +
				"{name: c, files: }\n" + marks), "db.yaml": pair(),
		}},
		{"text that looks like a path", ".", fstest.MapFS{
			"kustomization.yaml": plain("metadata: {name: k, annotations: {see: ../../docs}}\nresources: [db.yaml]" + marks),
			"db.yaml":            pair(),
		}},
		{"a mounted ConfigMap", ".", fstest.MapFS{
			"..2026/kustomization.yaml": plain("resources: [db.yaml]" + marks), "..2026/db.yaml": pair(),
			"..data":             {Data: []byte("..2026"), Mode: fs.ModeSymlink},
			"kustomization.yaml": {Data: []byte("..data/kustomization.yaml"), Mode: fs.ModeSymlink},
			"db.yaml":            {Data: []byte("..data/db.yaml"), Mode: fs.ModeSymlink},
		}},
		{"names of any characters", "Kundendaten (neu)/für alle", fstest.MapFS{
			"Kundendaten (neu)/für alle/kustomization.yaml": plain("resources: [my store..1.yaml, ../the base]" + marks),
			"Kundendaten (neu)/für alle/my store..1.yaml":   pair(), "Kundendaten (neu)/the " +
				"base/kustomization.yaml": plain("resources: []"),
		}},
		{"an unreferenced symlink", ".", fstest.MapFS{
			"kustomization.yaml": plain("resources: [db.yaml]" + marks), "db.yaml": pair(),
			"latest": {Data: []byte("/var/lib"), Mode: fs.ModeSymlink},
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			top := generic()
			r, err := kustomize.RenderWithin(top, profile(t, top), test.root, test.dir)
			if err != nil {
				t.Fatal(err)
			}
			objects := mustBuild(t, r, "overlays/c")
			if env := at(object(t, objects, "StatefulSet", "db"), "metadata", "labels", "env"); env != "prod" {
				t.Errorf("the StatefulSet is labelled %v", env)
			}
			if err := kustomize.CheckPools(top, profile(t, top), top.Spec.Regions[0].Clusters[0], objects); err != nil {
				t.Error(err)
			}
		})
	}
}

// locked denies access to *.key files.
type locked struct{ fstest.MapFS }

func (l locked) ReadFile(name string) ([]byte, error) {
	if path.Ext(name) == ".key" {
		return nil, fs.ErrPermission
	}
	return l.MapFS.ReadFile(name)
}

// The rendered output may be inside the base directory. The base must not grow with every render.
func TestBaseLeavesOutWhatIsNoManifest(t *testing.T) {
	top := generic()
	r, err := kustomize.Render(top, profile(t, top), locked{fstest.MapFS{
		"kustomization.yaml": plain("resources: [db.yaml]"), "db.yaml": pair(), "my.key": plain(""),
		"out/" + kustomize.RenderedList: plain(""), "out/base/kustomization.yaml": plain(""), ".git/config": plain(""),
		"sub/.git": plain("gitdir: x"),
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

func TestLayoutsRefused(t *testing.T) {
	large := make([]byte, 9<<20)
	tests := []struct {
		name string
		root fstest.MapFS
	}{
		{"a file of another directory", fstest.MapFS{"k/prod/kustomization.yaml": plain("resources: [../db.yaml]"), "k/db.yaml": pair()}},
		{
			"a patch of another directory", fstest.MapFS{
				"k/prod/kustomization.yaml": plain("resources: [db.yaml]\npatches: [{path: ../p.yaml}]"), "k/prod/db.yaml": pair(),
				"k/p.yaml": pair(),
			},
		},
		{
			"a patch from elsewhere", fstest.MapFS{
				"k/prod/kustomization.yaml": plain("resources: [db.yaml]\npatches: [{path: 'https://example.com/p.yaml'}]"),
				"k/prod/db.yaml":            pair(),
			},
		},
		{
			"the directory around it", fstest.MapFS{
				"k/prod/kustomization.yaml": plain("resources: [..]"), "k/kustomization.yaml": plain("resources: []"),
			},
		},
		{"no kustomization there", fstest.MapFS{"k/prod/kustomization.yaml": plain("resources: [../base]"), "k/base/db.yaml": pair()}},
		{"a fault in the base", fstest.MapFS{
			"k/prod/kustomization.yaml": plain("resources: [../base]"), "k/base/kustomization.yaml": plain("resources:\n- db.yaml"),
			"k/base/db.yaml": plain("a: 1\n\tb: 2\n"),
		}},
		{
			"a kustomization that leads elsewhere", fstest.MapFS{"k/prod/kustomization.yaml": {
				Data: []byte("../base/kustomization.yaml"),
				Mode: fs.ModeSymlink,
			}},
		},
		{"a file behind two links", fstest.MapFS{
			"k/prod/kustomization.yaml": plain("resources: [db.yaml]\nconfigMapGenerator: [{name: m, files: [x]}]"),
			"k/prod/db.yaml":            pair(),
			"k/prod/x":                  {Data: []byte("d/x"), Mode: fs.ModeSymlink},
			"k/prod/d":                  {Data: []byte("../../other"), Mode: fs.ModeSymlink}, "other/x": plain("x"),
		}},
		{
			"two kustomizations", fstest.MapFS{
				"k/prod/kustomization.yaml": plain("resources: [db.yaml]"), "k/prod/kustomization.yml": plain(""), "k/prod/db.yaml": pair(),
			},
		},
		{"links in a circle", fstest.MapFS{
			"k/prod/kustomization.yaml": {Data: []byte("a"), Mode: fs.ModeSymlink},
			"k/prod/a":                  {Data: []byte("kustomization.yaml"), Mode: fs.ModeSymlink},
		}},
		{
			"the directory above", fstest.MapFS{
				"k/prod/base/kustomization.yaml": plain(""), "k/prod/overlays/x/kustomization.yaml": plain(""),
			},
		},
		{"too large", fstest.MapFS{
			"k/prod/kustomization.yaml": plain("resources: [../base]"), "k/base/kustomization.yaml": plain(""),
			"k/prod/a.bin": {Data: large}, "k/base/b.bin": {Data: large[:8<<20]},
		}},
	}
	var said strings.Builder
	for _, test := range tests {
		top := generic()
		_, err := kustomize.RenderWithin(top, profile(t, top), test.root, "k/prod")
		fmt.Fprintf(&said, "%s: %s\n", test.name, told(err))
	}
	golden.Assert(t, said.String(), "errors-layouts.golden")
}
