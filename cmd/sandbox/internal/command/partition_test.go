//go:build linux

package command

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func TestAddPartition(t *testing.T) {
	twoWay, aToB, bToA := state.NetworkPartition{From: "a", To: "b"}, state.NetworkPartition{From: "a", To: "b", OneWay: true},
		state.NetworkPartition{From: "b", To: "a", OneWay: true}
	other := state.NetworkPartition{From: "a", To: "c"}
	tests := map[string]struct {
		current []state.NetworkPartition
		added   state.NetworkPartition
		want    []state.NetworkPartition
	}{
		"the first":                        {nil, twoWay, []state.NetworkPartition{twoWay}},
		"twice":                            {[]state.NetworkPartition{twoWay, other}, twoWay, []state.NetworkPartition{other, twoWay}},
		"two-way replaces":                 {[]state.NetworkPartition{aToB, bToA}, twoWay, []state.NetworkPartition{twoWay}},
		"one-way replaces":                 {[]state.NetworkPartition{twoWay}, aToB, []state.NetworkPartition{aToB}},
		"opposite directions are separate": {[]state.NetworkPartition{aToB}, bToA, []state.NetworkPartition{aToB, bToA}},
	}
	for name, test := range tests {
		if got := addPartition(test.current, test.added); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestContainersRuntimeErrorMessages(t *testing.T) {
	var output strings.Builder
	for _, args := range [][]string{
		{"partition", "a", "b"},
		{"heal", "a"},
		{"run", "true"},
		{"run", "--at", "x", "true"},
		{"kill", "a-n0"},
		{"load-image", "x:v1", "/bin/true"},
		{"node-init", "--file", "x"},
		{"up", "--runtime", "docker"},
		{"up", "--nodes", "2"},
	} {
		code, out, stderr := runSandboxCLI(t, args...)
		if code != 1 || out != "" {
			t.Errorf("%q: exit %d, %q", args, code, out)
		}
		fmt.Fprintf(&output, "%s\n  %s", strings.Join(args, " "), stderr)
	}
	golden.Assert(t, output.String(), "errors-real-containers.golden")
}

func TestPartitionRequiresContainersRuntime(t *testing.T) {
	root := t.TempDir()
	t.Setenv(state.EnvCacheDir, root)
	t.Setenv(state.EnvSandboxDir, root)
	dir, err := state.Paths{Cache: root, Sandboxes: root}.SandboxDir("default")
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.SaveSpec(&state.Spec{Name: "default"}); err != nil {
		t.Fatal(err)
	}
	var out, errOut strings.Builder
	if code := Run([]string{"partition", "a", "b"}, os.DirFS(filepath.Join(root, "none")), &out, &errOut); code != 1 ||
		!strings.Contains(errOut.String(), "--runtime containers") {
		t.Errorf("%d, %q", code, errOut.String())
	}
}
