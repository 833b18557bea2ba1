package survival

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The reference tries every set of members in the zone, and every failure.
func TestMaxDownInZoneMatchesBruteForce(t *testing.T) {
	t.Parallel()
	var l Layout
	for i := range 18 { // three regions of two zones; the first zone has members 0 to 2
		l.Members = append(l.Members, Member{ID: ReplicaID{Cluster: "c", Ordinal: i}, Region: fmt.Sprint(i / 6), Zone: fmt.Sprint(i / 3)})
	}
	sizes := map[Failure]int{FailureNone: 0, FailureNode: 1, FailureZone: 3, FailureRegion: 6}
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.SliceOfNDistinct(rapid.IntRange(0, 17), 2, 9, rapid.ID).Draw(t, "voters")
		lagging := voters[:rapid.IntRange(0, 2).Draw(t, "lagging")]
		goal := rapid.SampledFrom(append(FailureKinds(), FailureNone)).Draw(t, "goal")
		var g Group
		for _, v := range voters {
			g.Voters = append(g.Voters, l.Members[v].ID)
		}
		g.Lagging = g.Voters[:len(lagging)]
		want := 3
		isTouched := slices.ContainsFunc(voters[len(lagging):], func(v int) bool { return v < 3 })
		for down := range uint(8) {
			for failed := range 18 {
				up := slices.DeleteFunc(slices.Clone(voters[len(lagging):]), func(v int) bool {
					return down>>v&1 == 1 || sizes[goal] > 0 && v/sizes[goal] == failed/sizes[goal]
				})
				if isTouched && len(up) <= len(voters)/2 {
					want = min(want, max(0, bits.OnesCount(down)-1))
				}
			}
		}
		if got, _ := l.MaxDownInZone([]Group{g}, l.Members[0].ID, goal, 3); got != want {
			t.Fatalf("got %d, want %d", got, want)
		}
	})
}
