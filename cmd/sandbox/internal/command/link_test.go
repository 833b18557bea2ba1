//go:build linux

package command

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func TestLinkErrorMessages(t *testing.T) {
	root := t.TempDir()
	t.Setenv(state.EnvCacheDir, root)
	t.Setenv(state.EnvSandboxDir, root)
	for _, spec := range []*state.Spec{
		{Name: "default", Runtime: state.RuntimeContainers, Network: "198.18.0.0/18", Clusters: []state.Cluster{{Name: "a"}, {Name: "b"}}},
		{Name: "simulated"},
	} {
		dir, err := state.Paths{Cache: root, Sandboxes: root}.SandboxDir(spec.Name)
		if err == nil {
			err = dir.SaveSpec(spec)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var output strings.Builder
	for _, line := range []string{
		"link a b --rtt 80ms", "link set a --rtt 80ms", "link set a b", "link set a b --rtt 80", "link set a b --rtt -1ms",
		"link set a b --rtt 80s", "link set a b --bandwidth 10MB", "link set a a --rtt 80ms", "link set a client --rtt 80ms",
		"link set a b --rtt 80ms --name simulated", "link reset a", "link reset a c",
	} {
		var out, errOut strings.Builder
		if code := Run(strings.Fields(line), fstest.MapFS{}, &out, &errOut); code != 1 || out.Len() > 0 {
			t.Errorf("%s: exit %d, %q", line, code, out.String())
		}
		fmt.Fprintf(&output, "%s\n  %s", line, errOut.String())
	}
	golden.Assert(t, output.String(), "errors-link.golden")
}
