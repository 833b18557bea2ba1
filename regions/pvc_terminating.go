package regions

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// ReclaimRetain is the reclaim policy of PVs that outlive their PVCs.
const ReclaimRetain = "Retain"

// IsLost reports whether the PVC's PV is gone, so that no new pod can start with it.
func (c PVCState) IsLost() bool { return c.Phase == "Lost" }

// RetainsPV reports whether the PV is known to outlive the PVC.
func (c PVCState) RetainsPV() bool { return c.Reclaim == ReclaimRetain }

// TerminatingPVCs returns the terminating or lost PVCs that a replica would lose if its pod terminated now. The finalizer
// kubernetes.io/pvc-protection delays a PVC's deletion only while a pod uses it, and a new pod cannot start with a lost PV. The result is
// empty if the pod is already gone or terminating.
func TerminatingPVCs(state ClusterState, id ReplicaID) []PVCState {
	i := slices.IndexFunc(state.Pods, func(p PodState) bool { return p.ID == id })
	if i < 0 || state.Pods[i].Terminating {
		return nil
	}
	return lists.Filter(state.PVCs, func(c PVCState) bool { return (c.Terminating || c.IsLost()) && IsPVCOfReplica(state, c, id) })
}
