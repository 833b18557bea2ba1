package simulator

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// This file has the manual changes that random histories make during and between runs.

// deleteRandomStatefulSet deletes a StatefulSet with or without its pods, or simulates a restore from a backup that lacks the StatefulSet.
func (h *faultInjector) deleteRandomStatefulSet() {
	c := h.clusters[h.clusterNames()[h.rng.IntN(len(h.clusters))]]
	if s := c.statefulSets["bank"]; s != nil && (s.spec.replicas == 0 || len(c.pvcs) < s.spec.replicas) && h.asEtcd() != nil {
		return // the plan would be refused until the user confirms whether its members ever started
	}
	switch h.rng.IntN(4) {
	case 0:
		c.deleteStatefulSetKeepingPods("bank")
	case 1:
		c.deleteStatefulSetAndPods("bank")
	case 2:
		c.deleteStatefulSetKeepingPods("bank")
		if p := c.pods["bank-0"]; p != nil { // a backup without the first pod
			p.terminatePod(p, "hand")
		}
	case 3: // a backup with the pods, but without the state ConfigMap
		c.deleteStatefulSetKeepingPods("bank")
		// Without any record, a database that has no quorum is reinstalled on its PVCs, as after `quorate destroy`.
		isLast := !slices.ContainsFunc(h.clusterNames(), func(name string) bool {
			return name != c.name && h.clusters[name].stateConfigMap.Exists
		})
		if !isLast && len(c.stateConfigMap.Returning) == 0 { // no other cluster records the replicas that must return
			c.stateConfigMap = regions.StateConfigMap{}
		}
		c.recordChange()
	}
}

// expandRandomPVC expands a PVC to the topology's size before a run does.
func (h *faultInjector) expandRandomPVC() {
	c := h.clusters[h.clusterNames()[h.rng.IntN(len(h.clusters))]]
	size := h.topology.Spec.Storage.Size
	if pvc := c.pvcs[c.dataPVCName(replicaIn(c.name, h.rng.IntN(3)))]; pvc != nil &&
		regions.QuantityBytes(pvc.size) < regions.QuantityBytes(size) {
		c.sim.logf("%s: claim enlarged by hand", pvc.replica)
		c.driver.requestResize(pvc, size)
	}
}

// deleteRandomPVCOrNamespace deletes a running pod's PVC, or a cluster's whole namespace, between runs. It spares etcd, and acts
// only while the other replicas have copies of all data.
func (h *faultInjector) deleteRandomPVCOrNamespace() {
	if h.asEtcd() != nil || len(h.database.underReplicatingAt(h.now())) > 0 {
		return
	}
	voters := h.currentVoters()
	for i, e := range h.database.members {
		if !e.removed && !e.wasLive && voters.HoldsVoters(i) { // the member of a volume that was deleted earlier
			return
		}
	}
	c := h.clusters[h.clusterNames()[h.rng.IntN(len(h.clusters))]]
	for _, other := range h.clusters {
		s := other.statefulSets["bank"]
		if len(other.terminatingPVCs) > 0 || s == nil || s.spec.replicas == 0 || len(other.downReplicas()) > 0 {
			return
		}
	}
	if h.hasDeletedPVC = true; h.rng.IntN(2) == 0 {
		c.deletePVCManually(replicaIn(c.name, h.rng.IntN(c.statefulSets["bank"].spec.replicas)), regions.ReclaimRetain)
		return
	}
	c.terminateNamespace()
}
