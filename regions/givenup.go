package regions

import (
	"slices"
	"strings"
	"time"
)

// GivenUp is a volume that no replica may use again. A StatefulSet mounts any PVC named after its pod, so the PV is rebound to a PVC with
// a different name (RetainedPVCName).
type GivenUp struct {
	Replica ReplicaID `json:"replica"`
	Claim   string    `json:"claim"`
	UID     string    `json:"uid"`              // of the PVC
	Volume  string    `json:"volume,omitempty"` // the PV; empty if the PVC is unbound, so there is nothing to retain
	Since   time.Time `json:"since,omitzero"`
}

// KeptName returns the name of the PVC that retains the volume. It does not end in an ordinal, so no StatefulSet can mount it.
func (g GivenUp) KeptName() string {
	const shown = 8
	uid := strings.ReplaceAll(g.UID, "-", "")
	return "kept-" + g.Claim + "-v" + uid[max(0, len(uid)-shown):]
}

// OfItsReplica reports whether the PVC's name belongs to the volume's replica, in one of these pools. The state ConfigMap is untrusted
// input.
func (g GivenUp) OfItsReplica(pools []string) bool {
	pool, ordinal, ok := ClaimReplica(g.Claim, pools)
	return ok && g.UID != "" && pool == g.Replica.Pool && ordinal == g.Replica.Ordinal
}

// DisksOf returns a replica's volumes, as they would be released now.
func DisksOf(state ClusterState, id ReplicaID, now time.Time) []GivenUp {
	var out []GivenUp
	for _, c := range state.Claims {
		if ClaimOf(state, c, id) {
			out = append(out, GivenUp{Replica: id, Claim: c.Name, UID: c.UID, Volume: c.Volume, Since: now})
		}
	}
	return out
}

// In returns the volume's PVC, or nil if it is gone. It compares the UID, because another PVC may have taken the name.
func (g GivenUp) In(state ClusterState) *ClaimState {
	if i := slices.IndexFunc(state.Claims, func(c ClaimState) bool { return c.Name == g.Claim && c.UID == g.UID }); i >= 0 {
		return &state.Claims[i]
	}
	return nil
}

// KeptDisk is a released volume that still exists.
type KeptDisk struct {
	Claim   string
	UID     string
	Replica ReplicaID // the replica that used it
	Since   time.Time
	Size    string
	Volume  string
	// Reclaim is the reclaim policy that is restored when the volume is deleted; empty if unknown.
	Reclaim string
	// Left is true if the PVC still has the replica's name, because PVs could not be modified. The StatefulSet would start a pod with it.
	Left bool
	// Terminating is true if the PVC is being deleted.
	Terminating bool
	// Unbound is true if the PV has no PVC. Claim is then the name that its retained PVC would have, and UID that of the replica's
	// original PVC.
	Unbound bool
	// Unverified is true if only the state ConfigMap lists the PV, and it could not be read.
	Unverified bool
}

// SetAsideLeft moves the PVCs that were retained under their original names from Claims to Kept, because their replicas are no longer
// members. Call it after reading the state ConfigMap.
func (s *ClusterState) SetAsideLeft() {
	for _, disk := range s.Record.Left {
		c := disk.In(*s)
		if c == nil {
			continue
		}
		s.Kept = append(slices.Clone(s.Kept), KeptDisk{
			Claim: c.Name, UID: c.UID, Replica: disk.Replica, Since: disk.Since, Size: c.Size, Volume: c.Volume, Left: true,
			Terminating: c.Terminating,
		})
		s.Claims = slices.DeleteFunc(slices.Clone(s.Claims), func(c ClaimState) bool { return c.Name == disk.Claim })
	}
}

// LostDisk returns why a replica's pod can never start with its volume again, or "".
func LostDisk(state ClusterState, id ReplicaID) string {
	for _, c := range state.Claims {
		switch {
		case !ClaimOf(state, c, id):
		case c.Lost():
			return "the PV of PVC " + InLine(c.Name) + " is lost"
		case c.NodeGone != "":
			return "PVC " + InLine(c.Name) + " is bound to a PV that can only be used on node " + InLine(c.NodeGone) + ", and that node " +
				"no longer exists"
		}
	}
	return ""
}
