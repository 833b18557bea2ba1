package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/regions"
)

func TestValidationSummaryCountsSystemRanges(t *testing.T) {
	t.Parallel()
	topology := newStatusFixture(t).topology
	assert.Check(t, !strings.Contains(describeValidTopology(topology, nil), survival.LimitSystemRanges))
	topology.Spec.Survive.Voters, topology.Spec.Survive.WhileUpdating = 9, regions.FailureRegion
	summary := describeValidTopology(topology, nil)
	assert.Check(t, strings.HasSuffix(summary, regions.DeclaredLayout(topology).WorstFaultTolerance(1).String()), summary)
	assert.Check(t, strings.Contains(summary, survival.LimitSystemRanges), summary)
}
