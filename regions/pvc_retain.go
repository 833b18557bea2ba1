package regions

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// RetainedVolumeRef is a volume that no replica may use again. A StatefulSet mounts any PVC named after its pod, so the PV is rebound to a
// PVC with a different name (RetainedPVCName).
type RetainedVolumeRef struct {
	Replica ReplicaID `json:"replica"`
	PVC     string    `json:"claim"`
	UID     string    `json:"uid"`              // of the PVC
	Volume  string    `json:"volume,omitempty"` // the PV; empty if the PVC is unbound, so there is nothing to retain
	Since   time.Time `json:"since,omitzero"`
	// Staged is set if no replica has used the volume yet, because a restore prepares it. UID is then the ID of that restore.
	Staged bool `json:"staged,omitempty"`
}

// RetainedPVCName returns the name of the PVC that retains the volume. It does not end in an ordinal, so no StatefulSet can mount it.
func (g RetainedVolumeRef) RetainedPVCName() string {
	const shown = 8
	uid := strings.ReplaceAll(g.UID, "-", "")
	prefix := "kept-"
	if g.Staged {
		prefix = "staged-"
	}
	return prefix + g.PVC + "-v" + uid[max(0, len(uid)-shown):]
}

// MatchesReplica reports whether the PVC's name belongs to the volume's replica, in one of these pools. The state ConfigMap is untrusted
// input.
func (g RetainedVolumeRef) MatchesReplica(pools []string) bool {
	pool, ordinal, ok := ParsePVCName(g.PVC, pools)
	return ok && g.UID != "" && pool == g.Replica.Pool && ordinal == g.Replica.Ordinal
}

// VolumesToRetain returns a replica's volumes, as they would be released now.
func VolumesToRetain(state ClusterState, id ReplicaID, now time.Time) []RetainedVolumeRef {
	var out []RetainedVolumeRef
	for _, c := range state.PVCs {
		if IsPVCOfReplica(state, c, id) {
			out = append(out, RetainedVolumeRef{Replica: id, PVC: c.Name, UID: c.UID, Volume: c.Volume, Since: now})
		}
	}
	return out
}

// FindPVC returns the volume's PVC, or nil if it is gone. It compares the UID, because another PVC may have taken the name.
func (g RetainedVolumeRef) FindPVC(state ClusterState) *PVCState {
	if i := slices.IndexFunc(state.PVCs, func(c PVCState) bool { return c.Name == g.PVC && c.UID == g.UID }); i >= 0 {
		return &state.PVCs[i]
	}
	return nil
}

// RetainedVolume is a released volume that still exists.
type RetainedVolume struct {
	PVC     string
	UID     string
	Replica ReplicaID // the replica that used it
	Since   time.Time
	Size    string
	Volume  string
	// Reclaim is the reclaim policy that is restored when the volume is deleted; empty if unknown.
	Reclaim string
	// HasReplicaName is true if the PVC still has the replica's name, because PVs could not be modified. The StatefulSet would start a pod
	// with it.
	HasReplicaName bool
	// Staged is true for the staging PVC of a restore, which no replica has used.
	Staged bool
	// Terminating is true if the PVC is being deleted.
	Terminating bool
	// Unbound is true if the PV has no PVC. Claim is then the name that its retained PVC would have, and UID that of the replica's
	// original PVC.
	Unbound bool
	// Unverified is true if only the state ConfigMap lists the PV, and it could not be read.
	Unverified bool
}

// MarkRetainedInPlace moves the PVCs that were retained under their original names from PVCs to RetainedPVCs, because their replicas are no
// longer members. Call it after reading the state ConfigMap.
func (s *ClusterState) MarkRetainedInPlace() {
	for _, disk := range slices.Concat(s.Stored.RetainedInPlace, s.unusedReadVolumes()) {
		c := disk.FindPVC(*s)
		if c == nil {
			continue
		}
		s.RetainedPVCs = append(slices.Clone(s.RetainedPVCs), RetainedVolume{
			PVC: c.Name, UID: c.UID, Replica: disk.Replica, Since: disk.Since, Size: c.Size, Volume: c.Volume, HasReplicaName: true,
			Terminating: c.Terminating,
		})
		s.PVCs = slices.DeleteFunc(slices.Clone(s.PVCs), func(c PVCState) bool { return c.Name == disk.PVC })
	}
}

// LostVolumeReason returns why a replica's pod can never start with its volume again, or "".
func LostVolumeReason(state ClusterState, id ReplicaID) string {
	for _, c := range state.PVCs {
		switch {
		case !IsPVCOfReplica(state, c, id):
		case c.IsLost():
			return "the PV of PVC " + texts.SafeValue(c.Name) + " is lost"
		case c.NodeGone != "":
			return "PVC " + texts.SafeValue(c.Name) + " is bound to a PV that can only be used on node " + texts.SafeValue(c.NodeGone) +
				", and that node " +
				"no longer exists"
		}
	}
	return ""
}
