package edit

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/load"
)

func TestOnlyAnExplicitTargetAddsAMemberToReadReplicas(t *testing.T) {
	topology, _ := load.Parse([]byte(strings.Replace(topologyWithRegions(`    - {name: far, clusters: [{name: f1, readReplicas: 2}]}
    - {name: mixed, clusters: [{name: m1, readReplicas: 1}, {name: m2, replicas: 0}]}
`), "cockroachdb", "postgres", 1)), "topology.yaml")
	for target, want := range map[string]string{
		"f1=1": "", "f1=0": "", "far=3": "", "m1=1": "", "mixed=1": "m2: 0 → 1", "mixed/bank=1": "m2: 0 → 1", "f1/bank=1": "f1: 0 → 1",
		"far/bank-read=1": "f1/bank-read: 2 → 1",
	} {
		changes, err := Resolve(topology, []string{target})
		assert.Check(t, strings.Join(lists.Map(changes, Change.String), ", ") == want, "%s: %v", target, changes)
		if target == "f1=0" { // f1/bank-read=0 is refused too
			assert.Check(t, err != nil && !strings.Contains(err.Error(), "bank-read=0"), "%v", err)
		} else if want == "" {
			assert.ErrorContains(t, err, strings.Replace(target, "=", "/bank-read=", 1))
		}
	}
}
