package architecture

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// profilesDir has a directory for each database, and is the only package that may name them.
const profilesDir = "internal/profiles"

// profileDatabaseNames returns the names of the database profiles, without a "db" suffix.
func profileDatabaseNames(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir(repoRoot + "/" + profilesDir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && e.Name() != "generic" && e.Name() != "shared" {
			names = append(names, strings.TrimSuffix(e.Name(), "db"))
		}
	}
	return names
}

// mayNameDatabase reports whether this mention of a database is an allowed exception.
func mayNameDatabase(s sourceFile, word string) bool {
	switch s.file {
	case "cmd/internal/cli/init.go":
		return strings.Contains(word, "quorate init --name") // a usage example
	case "kustomize/adopt/topology.go":
		return strings.Contains(word, "(etcd, ZooKeeper)") // examples in a generated topology comment
	case "cmd/internal/podtools/bolt.go":
		return word == `"go.etcd.io/bbolt"` // an import path
	case "dns/stub/corefile_conflicts.go":
		return word == `"etcd"` // a CoreDNS plugin
	case "regions/kube/network_host.go":
		return word == `"etcd"` // a node role of the Kubernetes control plane
	}
	return s.packageDir() == profilesDir || layerOf(s.packageDir()) == layerTestSupport ||
		s.packageDir() == "planner/simulator" // simulates the databases and their commands
}

// findDatabaseNames reports each identifier or literal that names a database.
func findDatabaseNames(sources []sourceFile, databases []string) []string {
	var found []string
	for _, s := range sources {
		for _, word := range s.tokens {
			for _, database := range databases {
				if strings.Contains(strings.ToLower(word), database) && !mayNameDatabase(s, word) {
					found = append(found, fmt.Sprintf("%s: %s names %s: database-specific code belongs in its profile, %s", s.file,
						word, database, profilesDir))
				}
			}
		}
	}
	return found
}

func TestOnlyProfilesNameDatabases(t *testing.T) {
	names := profileDatabaseNames(t)
	if len(names) < 2 {
		t.Fatalf("only %v were found", names)
	}
	for _, v := range findDatabaseNames(scanProductFiles(t), names) {
		t.Error(v)
	}
}

func TestDatabaseNamesAreDetected(t *testing.T) {
	for body, want := range map[string]int{
		`const profile = "etcd"`:                   1,
		`type cockroachNode struct{}`:              1,
		`var image = "cockroachdb/cockroach:v25"`:  1,
		"// etcd elects a leader.\nvar leader int": 0,
		`var database = "generic"`:                 0,
	} {
		if found := findDatabaseNames(mustScanSnippet(t, "regions/a.go", body), []string{"cockroach", "etcd"}); len(found) != want {
			t.Errorf("%q: %q, want %d", body, found, want)
		}
	}
}

// findProfileNameUses reports code that depends on the name of the generic profile. A profile from a directory can have any name, so code
// must ask for capabilities. The exceptions select that profile, and compare nothing.
func findProfileNameUses(sources []sourceFile) []string {
	selectsGeneric := []string{"kustomize/adopt/db_detection.go", "cmd/internal/cli/profile.go"}
	var found []string
	for _, s := range sources {
		if s.packageDir() == profilesDir || layerOf(s.packageDir()) == layerTestSupport {
			continue
		}
		if slices.Contains(s.tokens, `"generic"`) || slices.Contains(s.tokens, "Generic") && !slices.Contains(selectsGeneric, s.file) {
			found = append(found, s.file+" names the generic profile: use Topology.ProfileFacts to ask for a capability instead")
		}
	}
	return found
}

func TestCodeAsksForCapabilitiesInsteadOfProfileNames(t *testing.T) {
	for _, v := range findProfileNameUses(scanProductFiles(t)) {
		t.Error(v)
	}
	for body, want := range map[string]int{
		`var plain = name == "generic"`: 1, `var plain = name == profiles.Generic`: 1, `var plain = !facts.HasBuiltinManifests()`: 0,
	} {
		if found := findProfileNameUses(mustScanSnippet(t, "regions/a.go", body)); len(found) != want {
			t.Errorf("%q: %q, want %d", body, found, want)
		}
	}
}
