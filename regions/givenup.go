package regions

import (
	"slices"
	"strings"
	"time"
)

// GivenUp is a disk that no replica is to use again. A StatefulSet mounts whichever claim has its pod's name, so the disk's volume
// gets a claim with another one (KeptName).
type GivenUp struct {
	Replica ReplicaID `json:"replica"`
	Claim   string    `json:"claim"`
	UID     string    `json:"uid"`              // of the claim
	Volume  string    `json:"volume,omitempty"` // empty: the claim has none, so that there is nothing to keep
	Since   time.Time `json:"since,omitzero"`
}

// KeptName returns the name of the claim that keeps the disk. Its last part is no number, so no StatefulSet has such a claim.
func (g GivenUp) KeptName() string {
	const shown = 8
	uid := strings.ReplaceAll(g.UID, "-", "")
	return "kept-" + g.Claim + "-v" + uid[max(0, len(uid)-shown):]
}

// OfItsReplica reports whether the claim has the name of a claim of the disk's replica, in one of these pools. A record may say anything.
func (g GivenUp) OfItsReplica(pools []string) bool {
	pool, ordinal, ok := ClaimReplica(g.Claim, pools)
	return ok && g.UID != "" && pool == g.Replica.Pool && ordinal == g.Replica.Ordinal
}

// DisksOf returns the disks of a replica, as they would be given up now.
func DisksOf(state ClusterState, id ReplicaID, now time.Time) []GivenUp {
	var out []GivenUp
	for _, c := range state.Claims {
		if ClaimOf(state, c, id) {
			out = append(out, GivenUp{Replica: id, Claim: c.Name, UID: c.UID, Volume: c.Volume, Since: now})
		}
	}
	return out
}

// In returns the disk's claim as it is now; nil if it is gone. Another claim may have its name by then.
func (g GivenUp) In(state ClusterState) *ClaimState {
	if i := slices.IndexFunc(state.Claims, func(c ClaimState) bool { return c.Name == g.Claim && c.UID == g.UID }); i >= 0 {
		return &state.Claims[i]
	}
	return nil
}

// KeptDisk is a disk that was given up and is still there.
type KeptDisk struct {
	Claim   string
	UID     string
	Replica ReplicaID // whose it was
	Since   time.Time
	Size    string
	Volume  string
	// Reclaim is the reclaim policy that its volume gets back when it is deleted; empty: not known.
	Reclaim string
	// Left: its claim still has the replica's name, since volumes could not be changed. The StatefulSet would start a pod with it.
	Left bool
	// Terminating: its claim is being deleted.
	Terminating bool
	// Unbound: the PV has no PVC. Claim is the name that its kept PVC would have, and UID that of the replica's original PVC.
	Unbound bool
	// Unverified: only the state ConfigMap names it, and the PV could not be read.
	Unverified bool
}

// SetAsideLeft moves the claims that the record says were given up under their own names from Claims to Kept: their replicas are no
// members any more. Whoever observes a cluster calls it once the record is read.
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

// LostDisk says why no pod of a replica can start with its disk again; empty if nothing like that is known.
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
