package regions_test

import (
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestVolumesToRetainIncludePVOfLostPVC(t *testing.T) {
	state := regions.ClusterState{Cluster: "use1", PVCs: []regions.PVCState{{Name: "data-bank-0", Phase: "Lost", Volume: "gone"}}}
	disks := regions.VolumesToRetain(state, regions.ReplicaID{Cluster: "use1", Pool: "bank"}, time.Time{})
	if len(disks) != 1 || disks[0].Volume != "gone" {
		t.Errorf("disks are %+v", disks)
	}
}
