package adopt_test

import (
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// adoptionResult is the parsed topology and the objects that its overlays build.
type adoptionResult struct {
	topology     *regions.Topology
	statefulSets map[string]map[string]any // by cluster
	notes        []string
	objects      map[string][]map[string]any // by cluster
	profile      profiles.Profile
}

// mustAdopt converts live objects to built ones, like `quorate adopt` followed by `quorate plan`.
func mustAdopt(t *testing.T, cs []adopt.Cluster, o adopt.Options) adoptionResult {
	t.Helper()
	result, err := adopt.GenerateFiles(cs, o)
	if err != nil {
		t.Fatal(err)
	}
	return buildGeneratedTopology(t, result, "topology.yaml")
}

func buildGeneratedTopology(t *testing.T, result adopt.Result, file string) adoptionResult {
	t.Helper()
	top, problems := load.Parse(result.Files[file], file)
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("the topology is invalid: %v\n%s", errs, result.Files[file])
	}
	profile, err := kustomize.ProfileOf(top)
	if err != nil {
		t.Fatal(err)
	}
	rendering, err := kustomize.Render(top, profile, subdirFS("base/", result.Files))
	if err != nil {
		t.Fatal(err)
	}
	if problems := rendering.AddReferencedFiles(top, subdirFS("", result.Files), "."); len(problems) > 0 {
		t.Fatal(problems)
	}
	out := adoptionResult{
		topology: top, statefulSets: map[string]map[string]any{}, notes: result.Notes, objects: map[string][]map[string]any{},
		profile: profile,
	}
	for _, overlay := range rendering.Overlays {
		stream, err := build.Build(rendering.Files, overlay.Dir)
		if err != nil {
			t.Fatal(err)
		}
		objects, err := build.Objects(stream)
		if err != nil {
			t.Fatal(err)
		}
		out.objects[overlay.Cluster] = objects
		for _, o := range objects {
			if o["kind"] == "StatefulSet" {
				out.statefulSets[overlay.Cluster] = o
			}
		}
	}
	return out
}

func subdirFS(dir string, files map[string][]byte) fs.FS {
	out := fstest.MapFS{}
	for name, data := range files {
		if rest, ok := strings.CutPrefix(name, dir); ok {
			out[path.Clean(rest)] = &fstest.MapFile{Data: data}
		}
	}
	return out
}

func firstContainer(t *testing.T, sts map[string]any) map[string]any {
	t.Helper()
	spec := sts["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	return spec["containers"].([]any)[0].(map[string]any)
}
