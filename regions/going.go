package regions

import "slices"

// Retain is the reclaim policy of PVs that outlive their PVCs.
const Retain = "Retain"

// Lost reports whether the PVC's PV is gone, so that no new pod can start with it.
func (c ClaimState) Lost() bool { return c.Phase == "Lost" }

// Kept reports whether the PV is known to outlive the PVC.
func (c ClaimState) Kept() bool { return c.Reclaim == Retain }

// GoingClaims returns the terminating or lost PVCs that a replica would lose if its pod terminated now. The finalizer
// kubernetes.io/pvc-protection delays a PVC's deletion only while a pod uses it, and a new pod cannot start with a lost PV. The result is
// empty if the pod is already gone or terminating.
func GoingClaims(state ClusterState, id ReplicaID) []ClaimState {
	i := slices.IndexFunc(state.Pods, func(p PodState) bool { return p.ID == id })
	if i < 0 || state.Pods[i].Terminating {
		return nil
	}
	var out []ClaimState
	for _, c := range state.Claims {
		if (c.Terminating || c.Lost()) && ClaimOf(state, c, id) {
			out = append(out, c)
		}
	}
	return out
}

// KeepsEnding reports whether the container keeps restarting without becoming ready. The kubelet reports CrashLoopBackOff only for part
// of the time between restarts.
func (p PodState) KeepsEnding() bool {
	return p.Waiting == "CrashLoopBackOff" || p.Running() && !p.Ready && p.Restarts > 1
}
