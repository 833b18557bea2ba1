package certissuer

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

// The removed cluster's key may be deleted only when the remaining clusters have it, even if it was the last copy.
func TestCASurvivesClusterRemoval(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	us := &w.Topology.Spec.Regions[0]
	us.Clusters = slices.Delete(us.Clusters, 0, 1)
	w.clusters["usw1"].ca, w.clusters["euw1"].ca = nil, nil

	w.clusters["euw1"].unreachable = true
	assert.Assert(t, w.PreserveCABeforeRemoval(t.Context(), "use1") != nil)
	w.clusters["euw1"].unreachable = false
	assert.NilError(t, w.PreserveCABeforeRemoval(t.Context(), "use1"))
	assert.DeepEqual(t, w.clustersWithCA(), []string{"euw1", "use1", "use2", "usw1"})

	w.clusters["use1"].ca = nil
	assert.NilError(t, w.PreserveCABeforeRemoval(t.Context(), "use1"))
	assert.DeepEqual(t, w.clustersWithCA(), []string{"euw1", "use2", "usw1"})
}
