package discover

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

func TestNodesThatCanRunNoReplica(t *testing.T) {
	for name, test := range map[string]struct {
		node           Node
		locality, task string
		patches        int
	}{
		"Windows":              {Node{Zone: "r1-d", Windows: true}, zoneModePodLabel, "Windows", 1},
		"Windows, no zone":     {Node{Windows: true}, zoneModePodLabel, "Windows", 1},
		"tainted Windows":      {Node{Zone: "r1-d", Windows: true, Tainted: true}, zoneModePodLabel, "", 0},
		"virtual":              {Node{Tainted: true}, zoneModePodLabel, "", 0},
		"Linux without a zone": {Node{}, zoneModeNone, "topology.kubernetes.io/zone", 0},
	} {
		choices := newTestChoices(func(c *Choices) { c.DNSServers = []string{"10.0.0.53:53"} })
		p := Propose(choices, []Facts{newClusterFacts("a", "r1", func(f *Facts) { f.Nodes = append(f.Nodes, test.node) })}, nil)
		top, problems := load.Parse(p.Text, "")
		assert.Assert(t, len(problems.Errors()) == 0, "%s: %v", name, problems)
		assert.Check(t, top.Spec.Locality.Zone == test.locality && len(top.Spec.Patches) == test.patches, name)
		assert.Check(t, len(p.Clusters[0].Zones) == 3, name)
		assert.Check(t, strings.Contains(strings.Join(p.Ahead, " "), test.task) && (len(p.Ahead) == 0) == (test.task == ""), "%s: %v", name,
			p.Ahead)
	}
}

func TestUnsupportedKubernetesIsReported(t *testing.T) {
	for _, test := range []struct {
		profile, version string
		isTooOld         bool
	}{
		{"etcd", "v1.29.9-eks-1", true},
		{"etcd", "v1.30.0", false},
		{"cockroachdb", "v1.29.0", false},
		{"cockroachdb", "v1.28.15+k3s1", true},
	} {
		p := Propose(newTestChoices(func(c *Choices) { c.Profile = test.profile }),
			[]Facts{newClusterFacts("a", "r1", func(f *Facts) { f.Version = test.version })}, nil)
		isReported := slices.ContainsFunc(p.Ahead, func(task string) bool { return strings.HasPrefix(task, "upgrade a ") })
		assert.Check(t, isReported == test.isTooOld, test)
	}
}
