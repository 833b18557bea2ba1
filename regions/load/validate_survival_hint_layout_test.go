package load

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// Validation must accept each suggested layout with whileUpdating: region.
func TestRegionTolerantReplicaCounts(t *testing.T) {
	for _, tt := range []struct {
		model   regions.Model
		present int
		want    []int
	}{
		{regions.ModelQuorumGroup, 1, []int{3, 3, 3}},
		{regions.ModelQuorumGroup, 3, []int{3, 3, 3}},
		{regions.ModelQuorumGroup, 4, []int{2, 2, 2, 1}},
		{regions.ModelQuorumGroup, 5, []int{1, 1, 1, 1, 1}},
		{regions.ModelRanges, 1, []int{1, 1, 1, 1, 1}},
		{regions.ModelRanges, 3, []int{1, 1, 1, 1, 1}},
		{regions.ModelRanges, 6, []int{1, 1, 1, 1, 1, 1}},
		{regions.ModelRanges, 40, []int{1, 1, 1, 1, 1, 1, 1, 1, 1}},
	} {
		sizes := regionTolerantReplicaCounts(tt.model, suggestedRangeVoters, tt.present)
		if !slices.Equal(sizes, tt.want) {
			t.Errorf("%s with %d regions: got %v, want %v", tt.model, tt.present, sizes, tt.want)
		}
		var layout layoutShape
		for _, size := range sizes {
			layout = append(layout, []int{size})
		}
		if _, problems := Parse(topologyForQuorumModel(tt.model, "", layout), ""); len(problems.Errors())+len(problems.Warnings()) > 0 {
			t.Errorf("%s with %v:\n%v", tt.model, sizes, problems)
		}
	}
}

// No small change can fix these layouts.
func TestHintNamesRegionTolerantLayout(t *testing.T) {
	for _, tt := range []struct {
		model  regions.Model
		voters string
		layout layoutShape
		want   string
	}{
		{regions.ModelRanges, "", threeByThreeShape(), "use 5 regions with exactly 1 replica each"},
		{
			regions.ModelRanges, ", voters: 7",
			layoutShape{{5}, {5}, {5}},
			"use 5 regions with exactly 1 replica each, and set survive.voters: 5",
		},
		{regions.ModelQuorumGroup, "", layoutShape{{11}}, "use 9 replicas in 3 regions (3+3+3)"},
		{regions.ModelQuorumGroup, ", voters: 11", layoutShape{{11}}, "use 9 replicas in 3 regions (3+3+3), and set survive.voters: 9"},
	} {
		_, problems := Parse(topologyForQuorumModel(tt.model, tt.voters, tt.layout), "")
		i := slices.IndexFunc(problems, func(p regions.Problem) bool { return p.Code == codeUpdateGoalNotMet })
		if i < 0 || !strings.HasSuffix(problems[i].Hint, tt.want) {
			t.Errorf("%s with %v: no hint ends in %q:\n%v", tt.model, tt.layout, tt.want, problems)
		}
	}
}

// topologyForQuorumModel returns a CockroachDB or etcd topology that must tolerate the loss of a region during updates.
func topologyForQuorumModel(model regions.Model, voters string, layout layoutShape) []byte {
	text := cockroachTopologyYAML("{failure: region, whileUpdating: region"+voters+"}", layout)
	if model == regions.ModelQuorumGroup {
		text = strings.NewReplacer("profile: cockroachdb", "profile: etcd", "cockroachdb/cockroach:v25.4.1", "etcd:v3.6.16").Replace(text)
	}
	return []byte(text)
}
