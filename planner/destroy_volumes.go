package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// deletableVolumes returns the retained PVs that `destroy --delete-data` deletes in a cluster, and notes those that it cannot delete.
func (b *planBuilder) deletableVolumes(s *targetCluster) []regions.RetainedVolume {
	if slices.Contains(s.state.Forbidden, regions.UnreadPVList) {
		b.addNote(s.name + ": no permission to list PersistentVolumes. quorate finds a retained PV that has no PVC only if the state " +
			"ConfigMap lists that PV")
	}
	var out []regions.RetainedVolume
	for _, retained := range slices.Concat(regions.UnusedVolumes(s.state), regions.PartlyRetainedVolumes(s.state)) {
		switch volume := texts.SafeValue(retained.Volume); {
		case retained.Unverified:
			b.addNote(fmt.Sprintf("%s: no permission to read PV %s, so it is not deleted and may still exist", s.name, volume))
		case retained.Unbound && retained.Reclaim == regions.ReclaimRetain:
			b.addNote(fmt.Sprintf("%s: PV %s is not deleted, because its original reclaim policy is Retain. Delete the PV and its disk "+
				"manually", s.name, volume))
		default:
			out = append(out, retained)
		}
	}
	return out
}

// replicaVolume returns the PV of a replica's PVC, if any, so that the step can verify its deletion.
func (ps *planState) replicaVolume(s *targetCluster, pvc regions.PVCState) []VolumeToDelete {
	pools := ps.Topology.OtherLocalityPools(s.spec)
	for _, pool := range ps.Topology.Pools(s.spec) {
		pools = append(pools, pool.Name)
	}
	pool, ordinal, ok := regions.ParsePVCName(pvc.Name, pools)
	if !ok || pvc.Volume == "" {
		return nil
	}
	id := regions.ReplicaID{Cluster: s.name, Pool: pool, Ordinal: ordinal}
	return []VolumeToDelete{{
		RetainedVolumeRef: regions.RetainedVolumeRef{Replica: id, PVC: pvc.Name, UID: pvc.UID, Volume: pvc.Volume},
		HasReplicaName:    true,
	}}
}

// noteRemovedClusterVolumes lists the retained PVs of removed clusters. The plan does not touch those clusters, and deletes the last
// reference to them.
func noteRemovedClusterVolumes(ps *planState, b *planBuilder) {
	agreed, disputed := regions.RecordedClusterRemovals(ps.clusterStates)
	for _, c := range slices.Concat(agreed, disputed) {
		volumes := lists.Map(c.Volumes, func(volume regions.RetainedVolumeRef) string { return texts.SafeValue(volume.Volume) })
		what := "the cluster was unreachable when it was removed, and may still have PVCs and retained PVs"
		if len(volumes) > 0 {
			what = "the cluster had these retained PVs when it was removed: " + strings.Join(volumes, ", ")
		}
		b.addNote(fmt.Sprintf("this destroy deletes no data in cluster %s (context %s, namespace %s), which was removed from the "+
			"topology; "+
			"%s. Before you continue, run `quorate volumes` and save the cleanup commands that it prints. After the destroy, quorate "+
			"can no longer list this cluster's volumes", c.Name, ShellQuote(texts.SafeValue(c.Context)), c.Namespace, what))
	}
}
