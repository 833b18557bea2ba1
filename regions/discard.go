package regions

import (
	"cmp"
	"slices"
)

// Remains describes what remains of a volume that is being deleted. It is zero once nothing does.
type Remains struct {
	// Awaited is what is still pending deletion. Stays is what will not be deleted, such as the provider's disk. Both are sentence
	// fragments.
	Awaited, Stays string
	// Retained is true if the PV is known to remain, with reclaim policy Retain.
	Retained bool
}

// Disk returns the volume under its current PVC name.
func (k KeptDisk) Disk() GivenUp {
	return GivenUp{Replica: k.Replica, Claim: k.Claim, UID: k.UID, Volume: k.Volume, Since: k.Since}
}

// Name returns <cluster>/<pvc>, by which users refer to the volume.
func (k KeptDisk) Name() string { return k.Replica.Cluster + "/" + k.Claim }

// Aside returns the volumes of a cluster that no replica uses, sorted by PVC name: retained PVCs, retained PVs without a PVC, and volumes
// whose PVC a run deleted without confirming that the PV is gone.
func Aside(state ClusterState) []KeptDisk {
	out := slices.Concat(state.Kept, slices.DeleteFunc(slices.Clone(state.Retained), func(k KeptDisk) bool { return !k.Unbound }))
	for _, disk := range state.Record.Discarded {
		listed := func(k KeptDisk) bool { return k.UID == disk.UID || k.Volume != "" && k.Volume == disk.Volume }
		if disk.In(state) == nil && !slices.ContainsFunc(out, listed) {
			gone := disk.aside(state)
			gone.Terminating = true
			out = append(out, gone)
		}
	}
	for i := range out {
		out[i].Replica.Cluster = state.Cluster // a cluster's state never refers to another cluster's volumes
	}
	slices.SortStableFunc(out, func(a, b KeptDisk) int { return cmp.Compare(a.Claim, b.Claim) })
	return out
}

// HalfKept returns the volumes that a run began to release, but that have no retained PVC yet. Their PVs may already be set to Retain.
func HalfKept(state ClusterState) []KeptDisk {
	var out []KeptDisk
	known := Aside(state)
	for _, move := range Moving(state) {
		for _, disk := range move.Disks {
			if !slices.ContainsFunc(known, func(k KeptDisk) bool { return k.UID == disk.UID || k.Claim == disk.KeptName() }) {
				half := disk.aside(state)
				half.Left = disk.In(state) != nil
				out = append(out, half)
			}
		}
	}
	return out
}

func (g GivenUp) aside(state ClusterState) KeptDisk {
	disk := KeptDisk{Claim: g.Claim, UID: g.UID, Replica: g.Replica, Since: g.Since, Volume: g.Volume}
	disk.Replica.Cluster = state.Cluster
	_, _, disk.Left = ClaimReplica(g.Claim, []string{g.Replica.Pool})
	if c := g.In(state); c != nil {
		disk.Size, disk.Volume = c.Size, c.Volume
	}
	return disk
}

// Mounts returns the replica that mounts a PVC, or that its StatefulSet is about to start with it. It uses only the PVC's name, and
// ignores the state ConfigMap.
func Mounts(state ClusterState, claim string) (ReplicaID, bool) {
	pool, ordinal, ok := ClaimReplica(claim, state.poolNames())
	id := ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal}
	wanted := slices.ContainsFunc(state.StatefulSets, func(s StatefulSetState) bool { return s.Name == pool && ordinal < s.Replicas })
	return id, ok && (wanted || slices.ContainsFunc(state.Pods, func(p PodState) bool { return p.ID == id }))
}

// Discard records that a volume is being deleted.
func (r *Record) Discard(disk GivenUp) {
	if !slices.ContainsFunc(r.Discarded, func(g GivenUp) bool { return g.UID == disk.UID }) {
		r.Discarded = append(slices.Clone(r.Discarded), disk)
	}
}

// ForgetDisk removes a deleted volume from Discarded and Left.
func (r *Record) ForgetDisk(disk GivenUp) {
	for _, list := range []*[]GivenUp{&r.Discarded, &r.Left} {
		if *list = slices.DeleteFunc(slices.Clone(*list), func(g GivenUp) bool { return g.UID == disk.UID }); len(*list) == 0 {
			*list = nil
		}
	}
}
