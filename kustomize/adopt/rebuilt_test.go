package adopt_test

import (
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

// adopted is the parsed topology and the objects that its overlays build.
type adopted struct {
	topology *regions.Topology
	sets     map[string]map[string]any // by cluster
	notes    []string
	objects  map[string][]map[string]any // by cluster
	profile  kustomize.Profile
}

// adopts converts live objects to built ones, like `quorate adopt` followed by `quorate plan`.
func adopts(t *testing.T, cs []adopt.Cluster, o adopt.Options) adopted {
	t.Helper()
	result, err := adopt.Files(cs, o)
	if err != nil {
		t.Fatal(err)
	}
	return built(t, result, "topology.yaml")
}

func built(t *testing.T, result adopt.Result, file string) adopted {
	t.Helper()
	top, problems := regions.Parse(result.Files[file], file)
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("the topology is invalid: %v\n%s", errs, result.Files[file])
	}
	profile, err := kustomize.ProfileOf(top)
	if err != nil {
		t.Fatal(err)
	}
	rendering, err := kustomize.Render(top, profile, below("base/", result.Files))
	if err != nil {
		t.Fatal(err)
	}
	if problems := rendering.AddNamed(top, below("", result.Files)); len(problems) > 0 {
		t.Fatal(problems)
	}
	out := adopted{
		topology: top, sets: map[string]map[string]any{}, notes: result.Notes, objects: map[string][]map[string]any{}, profile: profile,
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
				out.sets[overlay.Cluster] = o
			}
		}
	}
	return out
}

func below(dir string, files map[string][]byte) fs.FS {
	out := fstest.MapFS{}
	for name, data := range files {
		if rest, ok := strings.CutPrefix(name, dir); ok {
			out[path.Clean(rest)] = &fstest.MapFile{Data: data}
		}
	}
	return out
}

func containerOf(t *testing.T, set map[string]any) map[string]any {
	t.Helper()
	spec := set["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	return spec["containers"].([]any)[0].(map[string]any)
}
