package regions

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
)

// UnreadPVList is in ClusterState.Forbidden if PVs could not be listed: a retained PV that has no PVC was only found if the state
// ConfigMap names it.
const UnreadPVList = "the list of PersistentVolumes"

// WithVolumes adds the volumes that have a PV and are not listed yet.
func (v RetainedPVRecords) WithVolumes(disks []RetainedVolumeRef) RetainedPVRecords {
	for _, disk := range disks {
		if disk.Volume != "" && !slices.ContainsFunc(v, func(known RetainedVolumeRef) bool { return known.Volume == disk.Volume }) {
			v = append(slices.Clone(v), disk)
		}
	}
	return v
}

// ForgetRetainedPV removes a PV from Retained once it is deleted or has its original reclaim policy again.
func (r *StateConfigMap) ForgetRetainedPV(name string) {
	if r.Retained = slices.DeleteFunc(slices.Clone(r.Retained),
		func(g RetainedVolumeRef) bool { return g.Volume == name }); len(r.Retained) == 0 {
		r.Retained = nil
	}
}

// UnaccountedRetainedPVs returns the PVs that the state ConfigMap names as possibly retained, and that no entry of RetainedPVCs accounts
// for.
func (s ClusterState) UnaccountedRetainedPVs() []RetainedVolumeRef {
	recorded := s.Stored.Retained
	for _, change := range s.Stored.MembershipChanges {
		recorded = recorded.WithVolumes(change.Disks)
	}
	return slices.DeleteFunc(slices.Clone(recorded), func(g RetainedVolumeRef) bool { return s.hasRetainedPVCFor(g.Volume) })
}

func (s ClusterState) hasRetainedPVCFor(name string) bool {
	return slices.ContainsFunc(s.RetainedPVCs, func(k RetainedVolume) bool { return k.Volume == name })
}

// AddRetained adds a retained PV to Retained, unless an entry of RetainedPVCs accounts for it. disk names its replica's original PVC. While
// that exists, the entry has its name; afterwards it has the name of the missing retained PVC, because the replica may have a new PVC by
// then.
func (s *ClusterState) AddRetained(disk RetainedVolumeRef, size, reclaim string, verified bool) {
	if s.hasRetainedPVCFor(disk.Volume) {
		return
	}
	found := RetainedVolume{
		PVC: disk.PVC, UID: disk.UID, Replica: disk.Replica, Since: disk.Since, Size: size, Volume: disk.Volume,
		Reclaim: reclaim, Unverified: !verified, Unbound: true,
	}
	found.Replica.Cluster = s.Cluster
	if claim := disk.FindPVC(*s); claim != nil {
		found.Size, found.Unbound = claim.Size, false
	} else if disk.MatchesReplica([]string{disk.Replica.Pool}) {
		found.PVC = disk.RetainedPVCName()
	}
	s.Retained = append(slices.Clone(s.Retained), found)
}

// AllRetainedVolumes returns every retained PV of a cluster: those of UnusedVolumes, then those that are still bound to their replica's
// PVC.
func AllRetainedVolumes(state ClusterState) []RetainedVolume {
	out := UnusedVolumes(state)
	for _, disk := range state.Retained {
		if !slices.ContainsFunc(out, func(k RetainedVolume) bool { return k.Volume == disk.Volume }) {
			out = append(out, disk)
		}
	}
	return out
}

// IsSameCluster reports whether both are the same namespace of the same Kubernetes cluster, reached the same way.
func (c ClusterRemovalRecord) IsSameCluster(other ClusterRemovalRecord) bool {
	return c.Name == other.Name && c.Context == other.Context && c.Namespace == other.Namespace && c.UID == other.UID
}

// UnverifiedVolumes returns the recorded PVs, for when the cluster cannot be read.
func (c ClusterRemovalRecord) UnverifiedVolumes() []RetainedVolume {
	var out []RetainedVolume
	for _, disk := range c.Volumes {
		out = append(out, RetainedVolume{
			PVC: disk.PVC, Replica: disk.Replica, Since: disk.Since, Volume: disk.Volume,
			Unverified: true,
		})
	}
	return out
}

// WithClusters returns the list with these clusters, in place of earlier entries for them.
func (c ClusterRemovalRecords) WithClusters(clusters ...ClusterRemovalRecord) ClusterRemovalRecords {
	for _, cluster := range clusters {
		c = append(slices.DeleteFunc(slices.Clone(c), cluster.IsSameCluster), cluster)
	}
	return c
}

// RecordedClusterRemovals returns the removed clusters that a majority of the state ConfigMaps list, and those that only a minority list,
// which must not be contacted. A cluster that is among the states again is left out.
func RecordedClusterRemovals(states []ClusterState) (agreed, disputed ClusterRemovalRecords) {
	var all ClusterRemovalRecords
	records := 0
	for _, s := range states {
		all = all.WithClusters(s.Stored.Removed...)
		if len(s.Stored.Clusters) > 0 {
			records++
		}
	}
	for _, c := range all {
		back := slices.ContainsFunc(states, func(s ClusterState) bool { return s.UID == c.UID && s.Namespace == c.Namespace })
		lacks := func(s ClusterState) bool { return !slices.ContainsFunc(s.Stored.Removed, c.IsSameCluster) }
		listing := slices.DeleteFunc(slices.Clone(states), lacks)
		switch {
		case back || !areDNSLabels(c.Name, c.Namespace):
		case 2*len(listing) > records:
			agreed = append(agreed, c)
		default:
			disputed = append(disputed, c)
		}
	}
	return agreed, disputed
}

// FinalizersSuffix names the finalizers that block a deletion, for the end of a message. It is empty if there are none.
func FinalizersSuffix(finalizers []string) string {
	if len(finalizers) == 0 {
		return ""
	}
	return " (finalizers: " + texts.SafeValue(strings.Join(finalizers, ", ")) + ")"
}
