package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// deletableVolumes returns the retained PVs that `destroy --delete-data` deletes in a cluster, and notes those that it cannot delete.
func (d *draft) deletableVolumes(s *site) []regions.KeptDisk {
	if slices.Contains(s.state.NotLooked, regions.NotLookedVolumeList) {
		d.note(s.name + ": no permission to list PersistentVolumes. quorate finds a retained PV that has no PVC only if the state " +
			"ConfigMap lists that PV")
	}
	var out []regions.KeptDisk
	for _, disk := range slices.Concat(regions.Aside(s.state), regions.HalfKept(s.state)) {
		switch volume := regions.InLine(disk.Volume); {
		case disk.Unverified:
			d.note(fmt.Sprintf("%s: no permission to read PV %s, so it is not deleted and may still exist", s.name, volume))
		case disk.Unbound && disk.Reclaim == regions.Retain:
			d.note(fmt.Sprintf("%s: PV %s is not deleted, because its original reclaim policy is Retain. Delete the PV and its disk "+
				"manually", s.name, volume))
		default:
			out = append(out, disk)
		}
	}
	return out
}

// replicaVolume returns the PV of a replica's PVC, if any, so that the step can verify its deletion.
func (pic *picture) replicaVolume(s *site, claim regions.ClaimState) []Discard {
	pools := pic.Topology.FormerPools(s.cluster)
	for _, pool := range pic.Topology.Pools(s.cluster) {
		pools = append(pools, pool.Name)
	}
	pool, ordinal, ok := regions.ClaimReplica(claim.Name, pools)
	if !ok || claim.Volume == "" {
		return nil
	}
	id := regions.ReplicaID{Cluster: s.name, Pool: pool, Ordinal: ordinal}
	return []Discard{{GivenUp: regions.GivenUp{Replica: id, Claim: claim.Name, UID: claim.UID, Volume: claim.Volume}, Left: true}}
}

// noteRemovedClusters lists the retained PVs of removed clusters. The plan does not touch those clusters, and deletes the last reference
// to them.
func noteRemovedClusters(pic *picture, d *draft) {
	agreed, disputed := regions.RemovedClustersOf(pic.answers)
	for _, c := range slices.Concat(agreed, disputed) {
		var volumes []string
		for _, disk := range c.Volumes {
			volumes = append(volumes, regions.InLine(disk.Volume))
		}
		what := "the cluster was unreachable when it was removed, and may still have PVCs and retained PVs"
		if len(volumes) > 0 {
			what = "the cluster had these retained PVs when it was removed: " + strings.Join(volumes, ", ")
		}
		d.note(fmt.Sprintf("this destroy deletes no data in cluster %s (context %s, namespace %s), which was removed from the topology; "+
			"%s. Before you continue, run `quorate volumes` and save the cleanup commands that it prints. After the destroy, quorate "+
			"can no longer list this cluster's volumes", c.Name, ShellWord(regions.InLine(c.Context)), c.Namespace, what))
	}
}
