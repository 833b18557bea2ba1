package regions

import (
	"testing"

	"gotest.tools/v3/assert"
)

// Three regions that each have zones 1, 2 and 3 tolerate the same failures as with unique zone names.
func TestZoneNamesAreScopedToRegion(t *testing.T) {
	topology, problems := Parse([]byte(unquotedNumbersTopology), "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	renamed, _ := Parse([]byte(unquotedNumbersTopology), "")
	for i, region := range renamed.Spec.Regions {
		for j, zone := range region.Clusters[0].Zones {
			renamed.Spec.Regions[i].Clusters[0].Zones[j] = region.Name + zone
		}
	}
	assert.Equal(t, topology.Spec.Survive.Failure, FailureRegion)
	same, other := DeclaredLayout(topology), DeclaredLayout(renamed)
	for down := range 4 {
		assert.DeepEqual(t, same.WorstFaultTolerance(down), other.WorstFaultTolerance(down))
	}
	assert.Equal(t, layoutSignature(topology), layoutSignature(withRegionsReversed(topology)))
}

func withRegionsReversed(t *Topology) *Topology {
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		out.Spec.Regions = append([]Region{region}, out.Spec.Regions...)
	}
	return &out
}
