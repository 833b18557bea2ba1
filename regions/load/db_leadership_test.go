package load

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestDefaultOrderEndsWithPreferredLeaderRegion(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{
		PreferredLeaderRegions: []string{"a", "c"}, Regions: []regions.Region{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}},
	}}
	applyRolloutDefaults(topology, func(string) bool { return false })
	assert.DeepEqual(t, topology.Spec.Rollout.Order, []string{"b", "d", "c", "a"})
}
