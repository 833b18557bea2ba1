package fleet

import "quorate.dev/quorate/regions"

// This file has the manual changes that random histories make during and between runs.

// hand deletes a StatefulSet with or without its pods, or simulates a restore from a backup that lacks the StatefulSet.
func (h *hazards) hand() {
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	if s := c.sets["bank"]; s != nil && s.spec.replicas == 0 && h.etcd() != nil {
		return // the plan would be refused until the user confirms whether its members ever started
	}
	switch h.rng.IntN(4) {
	case 0:
		c.orphan("bank")
	case 1:
		c.cascade("bank")
	case 2:
		c.orphan("bank")
		if p := c.pods["bank-0"]; p != nil { // a backup without the first pod
			p.remove(p, "hand")
		}
	case 3: // a backup with the pods, but without the state ConfigMap
		c.orphan("bank")
		if len(c.record.Returning) == 0 { // otherwise it is the only record of the replicas that must return
			c.record = regions.Record{}
		}
		c.touch()
	}
}

// enlarge expands a PVC to the topology's size before a run does.
func (h *hazards) enlarge() {
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	size := h.topology.Spec.Storage.Size
	if of := c.claims[c.claimName(bankIn(c.name, h.rng.IntN(3)))]; of != nil && regions.Bytes(of.size) < regions.Bytes(size) {
		c.logf("%s: claim enlarged by hand", of.replica)
		c.driver.ask(of, size)
	}
}

// lose deletes a running pod's PVC, or a cluster's whole namespace, between runs. It does so only for CockroachDB, and only while the
// other replicas have copies of all data.
func (h *hazards) lose() {
	if h.etcd() != nil || len(h.database.underReplicated(h.now())) > 0 {
		return
	}
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	for _, other := range h.clusters {
		if len(other.going) > 0 || other.sets["bank"] == nil || len(other.down()) > 0 {
			return
		}
	}
	if h.rng.IntN(2) == 0 {
		c.deleteClaim(bankIn(c.name, h.rng.IntN(c.sets["bank"].spec.replicas)), regions.Retain)
		return
	}
	c.terminateNamespace()
}
