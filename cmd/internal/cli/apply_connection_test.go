package cli

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestConnectionStringFollowsReplicaChanges(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{Clusters: []regions.Cluster{{Name: "eu", Replicas: 2}}}}}}
	topology.Metadata.Name, topology.Spec.DNS.Zone = "db", "example.com"
	profile := profiles.Profile{SeedPort: 7000, Client: &profiles.Client{Shell: true, ConnectionString: "db://{endpoints}/a"}}
	oneTarget := planner.Payload{Targets: make([]regions.ReplicaID, 1)}
	for name, c := range map[string]struct {
		step             planner.Step
		installs, prints bool
	}{
		"installation":    {planner.Step{ID: "ready"}, true, true},
		"new member":      {planner.Step{Kind: planner.KindJoin}, false, true},
		"scale-up":        {planner.Step{Kind: planner.KindScale}, false, true},
		"removal":         {planner.Step{Kind: planner.KindScaleDown, Payload: oneTarget}, false, true},
		"replacement":     {planner.Step{Kind: planner.KindJoin, Payload: planner.Payload{Replaces: true}}, false, false},
		"missing replica": {planner.Step{Kind: planner.KindScale, Payload: planner.Payload{Missing: true}}, false, false},
		"resumed install": {planner.Step{Kind: planner.KindMemberList}, false, true},
		"health check":    {planner.Step{Kind: planner.KindHealthCheck}, false, false},
	} {
		plan := &planner.Plan{Steps: []planner.Step{c.step}}
		plan.Goal.Applies = !c.installs
		text := connectionHints(topology, profile, nil, plan)
		const want = "db://db-0.eu.example.com:7000,db-1.eu.example.com:7000/a"
		assert.Check(t, strings.Contains(text, want) == c.prints, "%s: %s", name, text)
		assert.Check(t, strings.Contains(text, "quorate client") == c.installs, "%s: %s", name, text)
	}
}
