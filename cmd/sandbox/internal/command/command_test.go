package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// run runs a command line with a temporary root directory, whose path it replaces with ROOT in stderr.
func run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	root := t.TempDir()
	t.Setenv(state.EnvCache, root)
	t.Setenv(state.EnvSandboxes, filepath.Join(root, "sandboxes"))
	var out, errOut bytes.Buffer
	code = Run(args, fstest.MapFS{}, &out, &errOut)
	return code, out.String(), strings.ReplaceAll(errOut.String(), root, "ROOT")
}

func TestStatusOfWhatIsNotUp(t *testing.T) {
	if code, out, _ := run(t, "status"); code != 0 || out != "sandbox default is not up\n" {
		t.Errorf("text: %d, %q", code, out)
	}
	code, out, _ := run(t, "status", "--name", "x", "--output", "json")
	var document statusDocument
	if err := json.Unmarshal([]byte(out), &document); err != nil || code != 0 || document.Up || document.Name != "x" ||
		document.Clusters == nil {
		t.Errorf("json: %d, %q, %v", code, out, err)
	}
}

func TestDownIsIdempotent(t *testing.T) {
	code, _, stderr := run(t, "down")
	if code != 0 {
		t.Errorf("exit %d", code)
	}
	golden.Assert(t, stderr, "down-of-nothing.golden")
}

func TestErrorsSayWhatToDo(t *testing.T) {
	var said strings.Builder
	for _, args := range [][]string{
		{"kubeconfig"},
		{"db", "state"},
		{"stop", "use1"},
		{"stop"},
		{"status", "--name", "No"},
		{"status", "--output", "xml"},
		{"up", "--cluster", "use1"},
		{"up", "--cluster", "a=r", "--cluster", "a=r"},
		{"up", "--config", "x", "--regions", "r"},
		{"up", "--config", "/does/not/exist"},
		{"up", "--kubernetes", "v1.2"},
		{"up", "--kubernetes", "v1.35", "--light"},
		{"up", "--kubernetes", "v1.35", "--runtime", "containers"},
		{"build", "--kubernetes", "1.35.3"},
		{"db", "set", "--start-delay", "-1s"},
	} {
		code, out, stderr := run(t, args...)
		if code != 1 || out != "" {
			t.Errorf("%q: exit %d, %q", args, code, out)
		}
		fmt.Fprintf(&said, "%s\n  %s", strings.Join(args, " "), stderr)
	}
	golden.Assert(t, said.String(), "errors-say-what-to-do.golden")
}

func TestASandboxOfAnotherShapeIsLeftAlone(t *testing.T) {
	a := &app{name: "s", paths: state.Paths{Cache: t.TempDir(), Sandboxes: t.TempDir()}}
	var err error
	if a.dir, err = a.paths.Sandbox("s"); err != nil {
		t.Fatal(err)
	}
	describe := func(asked bool, regions ...string) (*state.Spec, error) {
		request, _, err := (&upFlags{regions: regions}).request()
		if err != nil {
			t.Fatal(err)
		}
		spec, err := request.Spec("s", 3, 2)
		if err != nil {
			t.Fatal(err)
		}
		return a.describe(t.Context(), spec, asked)
	}
	first, err := describe(true, "r1", "r2")
	if err != nil || first.AdminPort == 0 {
		t.Fatalf("%+v, %v", first, err)
	}
	for _, asked := range []bool{true, false} {
		again, err := describe(asked, "r1", "r2")
		if err != nil || !reflect.DeepEqual(again, first) {
			t.Errorf("second request: %+v, %v", again, err)
		}
	}
	if again, err := describe(false, "other"); err != nil || !reflect.DeepEqual(again, first) {
		t.Errorf("an empty request should select the existing sandbox: %v", err)
	}
	if _, err := describe(true, "other"); err == nil || !strings.Contains(err.Error(), "sandbox down --name s") {
		t.Errorf("different configuration: %v", err)
	}
	if err := os.WriteFile(a.dir.SpecFile(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := describe(false, "r1"); err == nil || !strings.Contains(err.Error(), "sandbox down") {
		t.Errorf("a broken description: %v", err)
	}
}

func TestWithNothingAskedThereAreThreeRegions(t *testing.T) {
	request, asked, err := (&upFlags{}).request()
	if err != nil || asked || len(request.Clusters) != 3 || request.Clusters[1].Name != "use1" || request.Clusters[1].Region != "us-east1" {
		t.Errorf("%+v, asked %t, %v", request, asked, err)
	}
	if _, asked, err := (&upFlags{featureGates: "X=true"}).request(); err != nil || !asked {
		t.Errorf("feature gates alone: asked %t, %v", asked, err)
	}
}

// The flag takes precedence over the file. The newest version is stored as an empty string.
func TestTheVersionOfKubernetes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sandbox.yaml")
	if err := os.WriteFile(file, []byte("clusters: [{name: a, region: r}]\nkubernetes: v1.35.3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags  upFlags
		want   string
		asked  bool
		reason string
	}{
		{upFlags{}, "", false, "no version requested"},
		{upFlags{kubernetes: "v1.35"}, "v1.35.3", true, "a series"},
		{upFlags{kubernetes: "v1.35.3"}, "v1.35.3", true, "a version"},
		{upFlags{kubernetes: binaries.KubernetesVersion}, "", true, "the newest version"},
		{upFlags{config: file}, "v1.35.3", true, "a file"},
		{upFlags{config: file, kubernetes: binaries.KubernetesVersion}, "", true, "a version that differs from the file"},
	} {
		request, asked, err := c.flags.request()
		if err != nil || asked != c.asked {
			t.Errorf("%s: asked %t, %v", c.reason, asked, err)
		}
		if spec, err := request.Spec("s", 1, 1); err != nil || spec.Kubernetes != c.want {
			t.Errorf("%s: the sandbox has version %q, want %q (%v)", c.reason, spec.Kubernetes, c.want, err)
		}
	}
}

func TestWriteDatabases(t *testing.T) {
	var out bytes.Buffer
	if err := writeDatabases(&out, admin.State{}); err != nil {
		t.Error(err)
	}
	world := &database.World{}
	world.Start(database.Replica{
		Cluster: "use1", Namespace: "bank", Pod: "bank-0", PodUID: "u", Disk: "d", Address: "bank-0:1",
	}, time.Time{}, time.Time{}, nil)
	if err := writeDatabases(&out, admin.Describe("s", admin.DefaultSettings(), world, time.Time{})); err != nil {
		t.Error(err)
	}
	golden.Assert(t, out.String(), "databases.golden")
}
