package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// The commands run on a terminal without input, so a prompt would fail the test.
func TestEveryProfileHasARunnableExample(t *testing.T) {
	t.Parallel()
	for _, profile := range profiles.Names() {
		t.Run(profile, func(t *testing.T) {
			dir := t.TempDir()
			term := terminalFixture{t, dir, append(os.Environ(), "HOME="+dir, "KUBECONFIG="+filepath.Join(dir, "missing"), "NO_COLOR=1")}
			term.assertContains(term.runWithInput(ExitOK, "\x04", "init", "--example", profile), "quorate rehearse")
			term.runWithInput(ExitOK, "", "rehearse")
			var result struct{ Problems regions.Problems }
			assert.NilError(t, json.Unmarshal([]byte(term.runWithInput(ExitOK, "", "validate", "--output", "json")), &result))
			for _, p := range result.Problems {
				needsUser := p.Code == "no-archive" // quorate cannot choose a bucket
				assert.Check(t, needsUser || p.Severity == regions.SeverityNote, "%v", p)
			}
		})
	}
}

func TestInitReplicaCounts(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string][]int{
		"--example etcd":                                {2, 2, 1},
		"--profile etcd":                                {2, 2, 1},
		"--profile etcd --replicas 3":                   {3, 3, 3},
		"--profile etcd --replicas 2 --replicas 1":      {1, 1, 1},
		"--profile etcd --replicas euw1=1 --replicas 2": {1, 2, 2},
		"--profile cockroachdb":                         {3, 3, 3},
	} {
		term := newTerminalFixture(t, "v1.37.2")
		term.runWithInput(ExitOK, "", strings.Fields("init --name db --dns-zone db.internal --image i:1 --registry= "+flags)...)
		topology, _ := load.Parse([]byte(term.readFile("topology.yaml")), "topology.yaml")
		assert.DeepEqual(t, lists.Map(topology.Spec.Regions, func(r regions.Region) int { return r.Clusters[0].Replicas }), want)
	}
}
