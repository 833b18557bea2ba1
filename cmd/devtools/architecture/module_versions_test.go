package architecture

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// versionAlignedModFiles lists the module files that are built on the same machine and so share a build cache. Older Kubernetes and etcd
// versions, and tools with few common dependencies, keep their own requirements.
func versionAlignedModFiles() []string {
	const components = "cmd/sandbox/components/"
	return []string{
		"go.mod", "cmd/sandbox/go.mod", "cmd/internal/e2e/certmanager/go.mod", "cmd/internal/e2e/flux/go.mod",
		components + "containerd.mod", components + "coredns.mod", components + "etcd-v3.7.mod", components + "kube-router.mod",
	}
}

// readModRequirements returns a module's direct and indirect requirements, with replacements applied.
func readModRequirements(t *testing.T, name string) []module.Version {
	t.Helper()
	file := filepath.Join(repoRoot, name)
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := modfile.Parse(file, data, nil)
	if err != nil {
		t.Fatal(err)
	}
	var versions []module.Version
	for _, requirement := range parsed.Require {
		version := requirement.Mod
		for _, r := range parsed.Replace {
			if r.Old.Path == version.Path && r.New.Version != "" {
				version = r.New
			}
		}
		versions = append(versions, version)
	}
	return versions
}

// One mismatched version causes all of client-go to be compiled twice, which adds minutes to a first build.
func TestModulesRequireSameVersions(t *testing.T) {
	type first struct{ version, file string }
	seen := map[string]first{}
	for _, file := range versionAlignedModFiles() {
		common := 0
		for _, requirement := range readModRequirements(t, file) {
			other, both := seen[requirement.Path]
			if !both {
				seen[requirement.Path] = first{requirement.Version, file}
				continue
			}
			if common++; other.version != requirement.Version {
				t.Errorf("%s is %s in %s and %s in %s; in the module with the older version, run: go get %s@%s && go mod tidy",
					requirement.Path, other.version, other.file, requirement.Version, file, requirement.Path,
					slices.MaxFunc([]string{other.version, requirement.Version}, semver.Compare))
			}
		}
		if common == 0 && file != versionAlignedModFiles()[0] {
			t.Errorf("%s shares no requirement with the other modules: the files were parsed incorrectly", file)
		}
	}
}
