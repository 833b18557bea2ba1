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

func TestCut(t *testing.T) {
	two, there, back := state.Partition{From: "a", To: "b"}, state.Partition{From: "a", To: "b", OneWay: true},
		state.Partition{From: "b", To: "a", OneWay: true}
	other := state.Partition{From: "a", To: "c"}
	tests := map[string]struct {
		now   []state.Partition
		added state.Partition
		want  []state.Partition
	}{
		"the first":                        {nil, two, []state.Partition{two}},
		"twice":                            {[]state.Partition{two, other}, two, []state.Partition{other, two}},
		"two-way replaces":                 {[]state.Partition{there, back}, two, []state.Partition{two}},
		"one-way replaces":                 {[]state.Partition{two}, there, []state.Partition{there}},
		"opposite directions are separate": {[]state.Partition{there}, back, []state.Partition{there, back}},
	}
	for name, test := range tests {
		if got := cut(test.now, test.added); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestWhatOnlyRealContainersCanDo(t *testing.T) {
	var said strings.Builder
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
		code, out, stderr := run(t, args...)
		if code != 1 || out != "" {
			t.Errorf("%q: exit %d, %q", args, code, out)
		}
		fmt.Fprintf(&said, "%s\n  %s", strings.Join(args, " "), stderr)
	}
	golden.Assert(t, said.String(), "errors-real-containers.golden")
}

func TestASimulatedSandboxHasNoPartitions(t *testing.T) {
	root := t.TempDir()
	t.Setenv(state.EnvCache, root)
	t.Setenv(state.EnvSandboxes, root)
	dir, err := state.Paths{Cache: root, Sandboxes: root}.Sandbox("default")
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.Save(&state.Spec{Name: "default"}); err != nil {
		t.Fatal(err)
	}
	var out, errOut strings.Builder
	if code := Run([]string{"partition", "a", "b"}, os.DirFS(filepath.Join(root, "none")), &out, &errOut); code != 1 ||
		!strings.Contains(errOut.String(), "--runtime containers") {
		t.Errorf("%d, %q", code, errOut.String())
	}
}
