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

// runSandboxCLI runs a command line with a temporary root directory, whose path it replaces with ROOT in stderr.
func runSandboxCLI(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	root := t.TempDir()
	t.Setenv(state.EnvCacheDir, root)
	t.Setenv(state.EnvSandboxDir, filepath.Join(root, "sandboxes"))
	var out, errOut bytes.Buffer
	code = Run(args, fstest.MapFS{}, &out, &errOut)
	return code, out.String(), strings.ReplaceAll(errOut.String(), root, "ROOT")
}

func TestStatusWhenSandboxIsDown(t *testing.T) {
	if code, out, _ := runSandboxCLI(t, "status"); code != 0 || out != "sandbox default is not up\n" {
		t.Errorf("text: %d, %q", code, out)
	}
	code, out, _ := runSandboxCLI(t, "status", "--name", "x", "--output", "json")
	var document sandboxStatus
	if err := json.Unmarshal([]byte(out), &document); err != nil || code != 0 || document.Up || document.Name != "x" ||
		document.Clusters == nil {
		t.Errorf("json: %d, %q, %v", code, out, err)
	}
}

func TestDownIsIdempotent(t *testing.T) {
	code, _, stderr := runSandboxCLI(t, "down")
	if code != 0 {
		t.Errorf("exit %d", code)
	}
	golden.Assert(t, stderr, "down-of-nothing.golden")
}

func TestErrorMessagesAreActionable(t *testing.T) {
	var output strings.Builder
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
		{"up", "--kubernetes", "v1.35", "--runtime", "containers"},
		{"up", "--runtime", "containers", "--light", "--network-policies"},
		{"build", "--containers", "--kubernetes", "v1.35"},
		{"build", "--kubernetes", "1.35.3"},
		{"db", "set", "--start-delay", "-1s"},
	} {
		code, out, stderr := runSandboxCLI(t, args...)
		if code != 1 || out != "" {
			t.Errorf("%q: exit %d, %q", args, code, out)
		}
		fmt.Fprintf(&output, "%s\n  %s", strings.Join(args, " "), stderr)
	}
	golden.Assert(t, output.String(), "errors-say-what-to-do.golden")
}

func TestUpRefusesToChangeExistingSpec(t *testing.T) {
	a := &app{name: "s", paths: state.Paths{Cache: t.TempDir(), Sandboxes: t.TempDir()}}
	var err error
	if a.dir, err = a.paths.SandboxDir("s"); err != nil {
		t.Fatal(err)
	}
	loadOrCreate := func(explicit bool, regions ...string) (*state.Spec, error) {
		request, _, err := (&upFlags{regions: regions}).buildRequest()
		if err != nil {
			t.Fatal(err)
		}
		spec, err := request.ToSpec("s", 3, 2)
		if err != nil {
			t.Fatal(err)
		}
		return a.loadOrCreateSpec(t.Context(), spec, explicit)
	}
	first, err := loadOrCreate(true, "r1", "r2")
	if err != nil || first.AdminPort == 0 {
		t.Fatalf("%+v, %v", first, err)
	}
	for _, explicit := range []bool{true, false} {
		again, err := loadOrCreate(explicit, "r1", "r2")
		if err != nil || !reflect.DeepEqual(again, first) {
			t.Errorf("second request: %+v, %v", again, err)
		}
	}
	if again, err := loadOrCreate(false, "other"); err != nil || !reflect.DeepEqual(again, first) {
		t.Errorf("an empty request should select the existing sandbox: %v", err)
	}
	if _, err := loadOrCreate(true, "other"); err == nil || !strings.Contains(err.Error(), "sandbox down --name s") {
		t.Errorf("different configuration: %v", err)
	}
	if err := os.WriteFile(a.dir.SpecFile(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := loadOrCreate(false, "r1"); err == nil || !strings.Contains(err.Error(), "sandbox down") {
		t.Errorf("a broken description: %v", err)
	}
}

func TestUpDefaultsToThreeRegions(t *testing.T) {
	request, explicit, err := (&upFlags{}).buildRequest()
	if err != nil || explicit || len(request.Clusters) != 3 || request.Clusters[1].Name != "use1" ||
		request.Clusters[1].Region != "us-east1" {
		t.Errorf("%+v, asked %t, %v", request, explicit, err)
	}
	if _, explicit, err := (&upFlags{featureGates: "X=true"}).buildRequest(); err != nil || !explicit {
		t.Errorf("feature gates alone: asked %t, %v", explicit, err)
	}
}

// The flag takes precedence over the file. The newest version is stored as an empty string.
func TestKubernetesVersionFromFlagOrConfigFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sandbox.yaml")
	if err := os.WriteFile(file, []byte("clusters: [{name: a, region: r}]\nkubernetes: v1.35.3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags    upFlags
		want     string
		explicit bool
		reason   string
	}{
		{upFlags{}, "", false, "no version requested"},
		{upFlags{kubernetes: "v1.35"}, "v1.35.3", true, "a series"},
		{upFlags{kubernetes: "v1.35.3"}, "v1.35.3", true, "a version"},
		{upFlags{kubernetes: binaries.KubernetesVersion}, "", true, "the newest version"},
		{upFlags{kubernetes: "prebuilt"}, "prebuilt", true, "a download"},
		{upFlags{runtime: "containers"}, "prebuilt", false, "containers"},
		{upFlags{runtime: "containers", kubernetes: "newest"}, "", true, "containers with the newest version"},
		{upFlags{config: file}, "v1.35.3", true, "a file"},
		{upFlags{config: file, kubernetes: binaries.KubernetesVersion}, "", true, "a version that differs from the file"},
	} {
		request, explicit, err := c.flags.buildRequest()
		if err != nil || explicit != c.explicit {
			t.Errorf("%s: asked %t, %v", c.reason, explicit, err)
		}
		if spec, err := request.ToSpec("s", 1, 1); err != nil || spec.Kubernetes != c.want {
			t.Errorf("%s: the sandbox has version %q, want %q (%v)", c.reason, spec.Kubernetes, c.want, err)
		}
	}
}

func TestWriteDatabaseTables(t *testing.T) {
	var out bytes.Buffer
	if err := writeDatabaseTables(&out, admin.State{}); err != nil {
		t.Error(err)
	}
	simulation := &database.Simulation{}
	simulation.StartNode(database.Replica{
		Cluster: "use1", Namespace: "bank", Pod: "bank-0", PodUID: "u", VolumeID: "d", Address: "bank-0:1",
	}, time.Time{}, time.Time{}, nil)
	if err := writeDatabaseTables(&out, admin.BuildState("s", admin.DefaultSettings(), simulation, time.Time{})); err != nil {
		t.Error(err)
	}
	golden.Assert(t, out.String(), "databases.golden")
}
