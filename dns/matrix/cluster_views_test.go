package matrix

import (
	"context"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
)

// Replica join-0.w1 has a load balancer whose host name resolves to two addresses.
func TestVantagePointsExpectTheirClustersView(t *testing.T) {
	t.Parallel()
	pod, balancer := podEndpoint("w1", 0, "10.3.0.1"), podEndpoint("w1", 0, "10.9.0.1", "10.9.0.2")
	balancer.FromHostname = true
	seenFrom := func(cluster string) dns.DesiredZone {
		if cluster == "w1" {
			return desiredRecords(nil, pod)
		}
		return desiredRecords(nil, balancer)
	}
	point := func(label, viewer string, answer ...string) VantagePoint {
		return VantagePoint{Label: label, Viewer: viewer, Query: func(context.Context, Question) ([]string, error) { return answer, nil }}
	}
	m := New(twoRegionTopology(), func() dns.DesiredZone { return seenFrom("") }, nil, []VantagePoint{
		point("own cluster", "w1", "10.3.0.1"), point("other cluster", "e1", "10.9.0.1", "10.9.0.2"),
		point("other subset", "", "10.9.0.2", "10.9.0.3"),
		point("hairpin", "w1", "10.9.0.1", "10.9.0.2"), point("pod IP", "e1", "10.3.0.1"), point("old addresses", "", "10.9.0.3"),
	})
	m.SetClusterViews(twoRegionTopology(), seenFrom)
	m.RestrictToAddresses()
	assert.NilError(t, m.RunLookups(t.Context(), time.Now, 0))
	failed := slices.Compact(lists.Map(m.Document().Holes, func(h FailedLookup) string { return h.From }))
	assert.DeepEqual(t, failed, []string{"hairpin", "pod IP", "old addresses"})
}
