package fleet

import "quorate.dev/quorate/regions"

// What people do by hand in random histories, between two runs and while one lasts.

// hand does one thing somewhere: it deletes a StatefulSet with or without its pods, or restores from a backup what
// belongs to one, without the set itself.
func (h *hazards) hand() {
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	if s := c.sets["bank"]; s != nil && s.spec.replicas == 0 && h.etcd() != nil {
		return // a plan would be refused: a person has to say whether its members ever started
	}
	switch h.rng.IntN(4) {
	case 0:
		c.orphan("bank")
	case 1:
		c.cascade("bank")
	case 2:
		c.orphan("bank")
		if p := c.pods["bank-0"]; p != nil { // a backup that has all but the first
			p.remove(p, "hand")
		}
	case 3: // a backup that has the replicas, but not yet what quorate recorded
		c.orphan("bank")
		if len(c.record.Returning) == 0 { // otherwise it alone would know how many replicas have yet to come back
			c.record = regions.Record{}
		}
		c.touch()
	}
}

// enlarge gives a claim the size of the topology before a run comes to it.
func (h *hazards) enlarge() {
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	size := h.topology.Spec.Storage.Size
	if of := c.claims[c.claimName(bankIn(c.name, h.rng.IntN(3)))]; of != nil && regions.Bytes(of.size) < regions.Bytes(size) {
		c.logf("%s: claim enlarged by hand", of.replica)
		c.driver.ask(of, size)
	}
}

// lose deletes data somewhere, between two runs: a volume claim whose pod runs on, or everything in a cluster. The
// others have copies of the data, unless somebody took data away before, or each member has its own.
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
