package regions

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestDefaultOrderEndsWithPreferredLeaderRegion(t *testing.T) {
	t.Parallel()
	topology := &Topology{Spec: Spec{
		PreferredLeaderRegions: []string{"a", "c"}, Regions: []Region{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}},
	}}
	topology.applyRolloutDefaults(func(string) bool { return false })
	assert.DeepEqual(t, topology.Spec.Rollout.Order, []string{"b", "d", "c", "a"})
}
