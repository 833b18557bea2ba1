package regions

import (
	"cmp"
	"slices"
)

// DeletionRemnants describes what remains of a volume that is being deleted. It is zero once nothing does.
type DeletionRemnants struct {
	// Awaited is what is still pending deletion. Stays is what will not be deleted, such as the provider's disk. Both are sentence
	// fragments.
	Awaited, Stays string
	// Retained is true if the PV is known to remain, with reclaim policy Retain.
	Retained bool
}

// Ref returns the volume under its current PVC name.
func (k RetainedVolume) Ref() RetainedVolumeRef {
	return RetainedVolumeRef{Replica: k.Replica, PVC: k.PVC, UID: k.UID, Volume: k.Volume, Since: k.Since}
}

// Name returns <cluster>/<pvc>, by which users refer to the volume.
func (k RetainedVolume) Name() string { return k.Replica.Cluster + "/" + k.PVC }

// UnusedVolumes returns the volumes of a cluster that no replica uses, sorted by PVC name: retained PVCs, retained PVs without a PVC, and
// volumes whose PVC a run deleted without confirming that the PV is gone.
func UnusedVolumes(state ClusterState) []RetainedVolume {
	out := slices.Concat(state.RetainedPVCs, slices.DeleteFunc(slices.Clone(state.Retained), func(k RetainedVolume) bool {
		return !k.Unbound
	}))
	for _, disk := range state.Stored.Discarded {
		listed := func(k RetainedVolume) bool { return k.UID == disk.UID || k.Volume != "" && k.Volume == disk.Volume }
		if disk.FindPVC(state) == nil && !slices.ContainsFunc(out, listed) {
			gone := disk.asRetained(state)
			gone.Terminating = true
			out = append(out, gone)
		}
	}
	for i := range out {
		out[i].Replica.Cluster = state.Cluster // a cluster's state never refers to another cluster's volumes
	}
	slices.SortStableFunc(out, func(a, b RetainedVolume) int { return cmp.Compare(a.PVC, b.PVC) })
	return out
}

// PartlyRetainedVolumes returns the volumes that a run began to release, but that have no retained PVC yet. Their PVs may already be set
// to Retain.
func PartlyRetainedVolumes(state ClusterState) []RetainedVolume {
	var out []RetainedVolume
	known := UnusedVolumes(state)
	for _, change := range PendingMembershipChanges(state) {
		for _, disk := range change.Disks {
			if !slices.ContainsFunc(known, func(k RetainedVolume) bool { return k.UID == disk.UID || k.PVC == disk.RetainedPVCName() }) {
				half := disk.asRetained(state)
				half.HasReplicaName = disk.FindPVC(state) != nil
				out = append(out, half)
			}
		}
	}
	return out
}

func (g RetainedVolumeRef) asRetained(state ClusterState) RetainedVolume {
	disk := RetainedVolume{PVC: g.PVC, UID: g.UID, Replica: g.Replica, Since: g.Since, Volume: g.Volume}
	disk.Replica.Cluster = state.Cluster
	_, _, disk.HasReplicaName = ParsePVCName(g.PVC, []string{g.Replica.Pool})
	if c := g.FindPVC(state); c != nil {
		disk.Size, disk.Volume = c.Size, c.Volume
	}
	return disk
}

// ReplicaUsingPVC returns the replica that mounts a PVC, or that its StatefulSet is about to start with it. It uses only the PVC's name,
// and ignores the state ConfigMap.
func ReplicaUsingPVC(state ClusterState, pvcName string) (ReplicaID, bool) {
	pool, ordinal, ok := ParsePVCName(pvcName, state.observedPoolNames())
	id := ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal}
	wanted := slices.ContainsFunc(state.StatefulSets, func(s StatefulSetState) bool { return s.Name == pool && ordinal < s.Replicas })
	return id, ok && (wanted || slices.ContainsFunc(state.Pods, func(p PodState) bool { return p.ID == id }))
}

// RecordVolumeDeletion records that a volume is being deleted.
func (r *StateConfigMap) RecordVolumeDeletion(disk RetainedVolumeRef) {
	if !slices.ContainsFunc(r.Discarded, func(g RetainedVolumeRef) bool { return g.UID == disk.UID }) {
		r.Discarded = append(slices.Clone(r.Discarded), disk)
	}
}

// ForgetDeletedVolume removes a deleted volume from Discarded and RetainedInPlace.
func (r *StateConfigMap) ForgetDeletedVolume(disk RetainedVolumeRef) {
	for _, list := range []*[]RetainedVolumeRef{&r.Discarded, &r.RetainedInPlace} {
		if *list = slices.DeleteFunc(slices.Clone(*list), func(g RetainedVolumeRef) bool { return g.UID == disk.UID }); len(*list) == 0 {
			*list = nil
		}
	}
}
