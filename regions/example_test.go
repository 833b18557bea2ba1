package regions_test

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

// Five voters in three regions tolerate the loss of a region in steady state, and the loss of a zone while one replica restarts.
func ExampleLayout_WorstFaultTolerance() {
	layout := regions.Layout{Model: regions.ModelRanges, Voters: 5, Goal: regions.FailureRegion}
	for _, region := range []string{"us-east1", "us-west1", "europe-west1"} {
		for i, zone := range []string{"b", "c", "d"} {
			id := regions.ReplicaID{Cluster: region + "-a", Pool: "bank", Ordinal: i}
			layout.Members = append(layout.Members, regions.Member{ID: id, Region: region, Zone: region + "-" + zone})
		}
	}
	fmt.Println("at rest:", layout.WorstFaultTolerance(0))
	fmt.Println("one down:", layout.WorstFaultTolerance(1))
	// Output:
	// at rest: tolerates the loss of one region (quorum margin 2)
	// one down: tolerates the loss of one zone, but not a region (quorum margin 1)
}
