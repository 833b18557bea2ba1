package architecture

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"
)

const repoRoot = "../../.."

// scanProductFiles returns the non-test files of the main module.
func scanProductFiles(t *testing.T) []sourceFile {
	t.Helper()
	return mustScanRepo(t, func(file string) bool {
		return !strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "cmd/sandbox/")
	})
}

// scanRepoOnce parses the repository for all tests, which must not modify the result.
var scanRepoOnce = sync.OnceValues(func() ([]sourceFile, error) { return scanGoFiles(repoFS{}) })

// mustScanRepo returns the repository's Go files that keep accepts.
func mustScanRepo(t *testing.T, keep func(file string) bool) []sourceFile {
	t.Helper()
	sources, err := scanRepoOnce()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(sources), func(s sourceFile) bool { return !keep(s.file) })
}

func TestImportsFollowLayerRules(t *testing.T) {
	sources := scanProductFiles(t)
	for _, pkg := range slices.Concat(slices.Collect(maps.Values(layerDirectories()))...) {
		if !slices.ContainsFunc(sources, func(s sourceFile) bool { return isWithinLibrary(pkg, s.packageDir()) }) {
			t.Errorf("directory %s has no package: correct layerDirectories", pkg)
		}
	}
	for _, v := range findLayerViolations(sources) {
		t.Error(v)
	}
}

func TestPurePackagesHaveNoImpureTransitiveImports(t *testing.T) {
	var purePackages []string
	for _, s := range scanProductFiles(t) {
		if layerOf(s.packageDir()) == layerPure && !slices.Contains(purePackages, "./"+s.packageDir()) {
			purePackages = append(purePackages, "./"+s.packageDir())
		}
	}
	listed := goList(t, append([]string{"-deps", "-json=ImportPath,Imports"}, purePackages...)...)
	for _, p := range listed {
		for _, forbidden := range []string{
			"k8s.io/client-go", "sigs.k8s.io/kustomize/api", "github.com/miekg/dns", "github.com/spf13/cobra", "github.com/spf13/viper",
		} {
			if isWithinLibrary(forbidden, p.ImportPath) {
				t.Errorf("%s is a transitive import of %v, via %v", p.ImportPath, purePackages, directImporters(listed, p.ImportPath))
			}
		}
	}
	if len(listed) < 50 {
		t.Errorf("go list returned only %d packages: the check is incomplete", len(listed))
	}
}

// Each of these files breaks a rule.
func TestLayerRulesDetectViolations(t *testing.T) {
	const own = modulePath + "/"
	var messages strings.Builder
	for _, test := range []struct{ name, file, body string }{
		{"up", "regions/a.go", `import _ "` + own + `dns"`},
		{"up from internal", "internal/lists/a.go", `import _ "` + own + `regions"`},
		{"sideways", "dns/a.go", `import _ "` + own + `kustomize"`},
		{"plan to engine", "planner/a.go", `import _ "` + own + `planner/rollout"`},
		{"core to adapter", "planner/a.go", `import _ "` + own + `regions/kube"`},
		{"engine to adapter", "planner/rollout/a.go", `import _ "` + own + `dns/serve"`},
		{"adapter to adapter", "dns/serve/a.go", `import _ "` + own + `regions/kube"`},
		{"adapter to engine", "regions/kube/a.go", `import _ "` + own + `planner/rollout"`},
		{"view to adapter", "cmd/internal/view/a.go", `import _ "` + own + `regions/kube"`},
		{"command builds", "cmd/internal/cli/plan.go", `import "` + own + `regions/kube"` + "\nvar c = kube.Open"},
		{"product to test", "dns/serve/a.go", `import _ "` + own + `dns/dnstest"`},
		{"core to command", "dns/a.go", `import _ "` + own + `cmd/internal/cli"`},
		{"no row", "util/a.go", ``},
		{"import of no row", "cmd/internal/cli/a.go", `import _ "` + own + `util"`},
		{"krusty", "kustomize/tree/a.go", `import _ "sigs.k8s.io/kustomize/api/krusty"`},
		{"miekg", "cmd/internal/cli/wire.go", `import _ "github.com/miekg/dns"`},
		{"client-go", "planner/rollout/a.go", `import _ "k8s.io/client-go/kubernetes"`},
		{"viper", "cmd/internal/view/a.go", `import _ "github.com/spf13/viper"`},
		{"cobra", "planner/rollout/a.go", `import _ "github.com/spf13/cobra"`},
		{"testing", "dns/a.go", `import _ "testing"`},
		{"os", "regions/a.go", `import _ "os"`},
		{"exec", "dns/a.go", `import _ "os/exec"`},
		{"http", "kustomize/a.go", `import _ "net/http"`},
		{"randomness", "planner/a.go", `import _ "math/rand/v2"`},
		{"clock", "planner/a.go", "import \"time\"\nvar now = time.Now"},
		{"renamed clock", "planner/a.go", "import clock \"time\"\nfunc f() { clock.Sleep(1) }"},
		{"lookup", "dns/a.go", "import \"net\"\nvar r = net.LookupHost"},
	} {
		found := findLayerViolations(mustScanSnippet(t, test.file, test.body))
		if len(found) == 0 {
			t.Errorf("%s: %s with %q is allowed", test.name, test.file, test.body)
		}
		fmt.Fprintf(&messages, "%s:\n  %s\n", test.name, strings.Join(found, "\n  "))
	}
	golden.Assert(t, messages.String(), "violations.golden")
}

func TestLayerRulesAcceptAllowedImports(t *testing.T) {
	const own = modulePath + "/"
	for _, allowed := range [][2]string{
		{"kustomize/a.go", `import _ "` + own + `regions"`},
		{"planner/a.go", "import \"time\"\nconst soak = 30 * time.Second"},
		{"planner/rollout/a.go", `import _ "` + own + `planner/rollout/journal"`},
		{"dns/rfc2136/a.go", `import _ "github.com/miekg/dns"`},
		{"cmd/internal/cli/wire.go", `import "` + own + `regions/kube"` + "\nvar c = kube.Open"},
		{"cmd/internal/session/client.go", `import "` + own + `regions/kube"` + "\nvar c = kube.Open"},
		{"cmd/internal/cli/exit_codes.go", `import "` + own + `regions/kube"` + "\nvar u kube.Unreachable"},
		{"cmd/internal/cli/wire_dns.go", `import _ "` + own + `dns/serve"`},
		{"cmd/internal/cli/plan.go", `import _ "` + own + `cmd/internal/view"`},
		{"cmd/quorate/main.go", `import _ "` + own + `cmd/internal/cli"`},
	} {
		if found := findLayerViolations(mustScanSnippet(t, allowed[0], allowed[1])); len(found) > 0 {
			t.Errorf("%s with %q: %v", allowed[0], allowed[1], found)
		}
	}
}

// mustScanSnippet scans a tree that consists of one file with the given body.
func mustScanSnippet(t *testing.T, file, body string) []sourceFile {
	t.Helper()
	data := "package " + path.Base(path.Dir(file)) + "\n" + body + "\n"
	sources, err := scanGoFiles(fstest.MapFS{file: {Data: []byte(data)}})
	if err != nil || len(sources) != 1 {
		t.Fatalf("scan %s: %d files, %v", file, len(sources), err)
	}
	return sources
}

// listedPackage is the part of `go list -json` that the tests read.
type listedPackage struct {
	ImportPath string
	Imports    []string
}

// goList runs `go list` at the root of the repository.
func goList(t *testing.T, args ...string) []listedPackage {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Dir = repoRoot
	out, err := cmd.Output()
	if err != nil {
		if failed, ok := errors.AsType[*exec.ExitError](err); ok {
			t.Fatalf("%v: %v: %s", cmd.Args, err, failed.Stderr)
		}
		t.Fatalf("%v: %v", cmd.Args, err)
	}
	var listed []listedPackage
	for decoder := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listedPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return listed
		} else if err != nil {
			t.Fatalf("%v: %v", cmd.Args, err)
		}
		listed = append(listed, p)
	}
}

func directImporters(listed []listedPackage, imported string) []string {
	var found []string
	for _, p := range listed {
		if slices.Contains(p.Imports, imported) {
			found = append(found, p.ImportPath)
		}
	}
	return found
}
