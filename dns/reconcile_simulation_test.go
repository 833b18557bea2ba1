package dns_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Two writers and external editors share a zone while pods, clusters and the topology change. Each writer reads the zone, observes the
// clusters and writes name by name, at arbitrary times, and can crash midway. After every change:
//
//   - foreign names and unmanaged record types are unchanged;
//   - no record of an unread cluster is deleted;
//   - a declared replica keeps its name, even without a pod;
//   - every new value belonged to a pod when the writer observed the clusters;
//   - no replica name reverts to an older address.
//
// In steady state, one pass converges and the other writer has nothing to do. The same holds for a reverse zone, where clusters reuse
// each other's addresses.
func TestConcurrentWritersKeepInvariants(t *testing.T) {
	for _, zone := range []string{"db.example.com.", "10.in-addr.arpa."} {
		t.Run(zone, rapid.MakeCheck(func(t *rapid.T) {
			h := newZoneSimulation(t, zone)
			t.Repeat(map[string]func(*rapid.T){
				"pod": h.deleteOrRecreatePod, "topology": h.scaleCluster, "silence": h.changeUnreachableClusters, "edit": h.editExternally,
				"read": h.readZone, "look": h.observeAndPlan, "write": h.writePlannedChanges, "end": h.crashWriter,
			})
			h.assertConverges(t)
		}))
	}
}

func (h *zoneSimulation) checkInvariants(t *rapid.T, w *simulatedWriter, before []dns.RecordSet, c dns.Change) {
	name := strings.TrimPrefix(c.Name, "_owner.")
	if isForeignName(before, name) || c.Name == name && !slices.Contains(managedTypes, c.Type) {
		t.Fatalf("an unowned record changed: %+v", c)
	}
	if c.Name != name {
		return
	}
	for _, v := range c.Before {
		cluster := h.clusterOfValue(v)
		if !slices.Contains(c.After, v) && h.mustPreserveValue(w, cluster, v) && !h.isSeedOfReadCluster(name, w.observedUnread) {
			t.Fatalf("the record of unread cluster %s is deleted: %+v", cluster, c)
		}
	}
	for _, v := range c.After {
		if !slices.Contains(c.Before, v) && !w.observedValues[v[strings.LastIndex(v, " ")+1:]] {
			t.Fatalf("no pod has %s: %+v", v, c)
		}
		if a := h.addresses[v]; name == dns.ReplicaName(h.topology, a.id) {
			if a.sequence < h.newest[name] {
				t.Fatalf("a stale address was restored: %+v", c)
			}
			h.newest[name] = a.sequence
		}
	}
	if !slices.ContainsFunc(h.currentRecordSets(t), func(s dns.RecordSet) bool { return s.Name == name }) {
		delete(h.newest, name)
		if slices.ContainsFunc(h.topology.Replicas(), func(r regions.Replica) bool { return dns.ReplicaName(h.topology, r.ID) == name }) {
			t.Fatalf("the record of a declared replica is deleted: %+v", c)
		}
	}
}

// mustPreserveValue reports whether a value belongs to a cluster that the writer could not read. The writer can attribute an address only
// through the replica's own name, and only while that name has its ownership record.
func (h *zoneSimulation) mustPreserveValue(w *simulatedWriter, cluster, value string) bool {
	a, isAddress := h.addresses[value]
	return slices.Contains(w.observedUnread, cluster) && (!isAddress || slices.ContainsFunc(w.observedZone, func(s dns.RecordSet) bool {
		return s.Name == dns.ReplicaName(h.topology, a.id) && slices.Contains(s.Values, value) && !isForeignName(w.observedZone, s.Name)
	}))
}

func (h *zoneSimulation) isSeedOfReadCluster(name string, unread []string) bool {
	for i, id := range h.seeds() {
		if name == dns.SeedName(h.topology.Spec.DNS.Zone, i) {
			return !slices.Contains(unread, id.Cluster)
		}
	}
	return false
}

// clusterOfValue returns the cluster of an address or SRV target.
func (h *zoneSimulation) clusterOfValue(value string) string {
	if a, ok := h.addresses[value]; ok {
		return a.id.Cluster
	}
	if labels := strings.Split(value, "."); len(labels) > 2 {
		return labels[1]
	}
	return ""
}

// isForeignName reports whether a name has records but not our ownership.
func isForeignName(sets []dns.RecordSet, name string) bool {
	used := false
	for _, s := range sets {
		used = used || s.Name == name || s.Name == dns.OwnershipRecordName(name)
		if s.Name == dns.OwnershipRecordName(name) && len(s.Values) == 1 && strings.Contains(s.Values[0], ";deployment=bank;") {
			return false
		}
	}
	return used
}

// assertConverges gives exactly the declared replicas a pod, and checks that one pass is enough.
func (h *zoneSimulation) assertConverges(t *rapid.T) {
	maps.DeleteFunc(h.pods, func(id regions.ReplicaID, _ []string) bool {
		return !slices.ContainsFunc(h.topology.Replicas(), func(r regions.Replica) bool { return r.ID == id })
	})
	for _, r := range h.topology.Replicas() {
		if h.pods[r.ID] == nil {
			h.assignNewAddresses(r.ID, false)
		}
	}
	first, second := &simulatedWriter{zone: h.currentRecordSets(t)}, &simulatedWriter{}
	for h.planChanges(t, first); len(first.planned) > 0; {
		if err := h.writeNextChangeSet(t, first); err != nil {
			t.Fatalf("error without a concurrent writer: %v", err)
		}
	}
	second.zone = h.currentRecordSets(t)
	if plan := h.planChanges(t, second); len(plan.Sets)+len(plan.Edited)+len(plan.Kept) > 0 {
		t.Fatalf("changes are still pending:\n%s%v", formatPlan(plan), plan.Kept)
	}
	h.assertZoneAsDesired(t)
}

// assertZoneAsDesired ignores foreign names.
func (h *zoneSimulation) assertZoneAsDesired(t *rapid.T) {
	sets := h.currentRecordSets(t)
	ours := func(s dns.RecordSet) bool {
		return !(h.edited[s.Name] && isForeignName(sets, s.Name)) && slices.Contains(managedTypes, s.Type)
	}
	other := func(s dns.RecordSet) bool { return !ours(s) }
	wanted := slices.DeleteFunc(h.desiredZone(h.topology, nil).Sets, other)
	if changes := dns.Diff(wanted, slices.DeleteFunc(slices.Clone(sets), other)); len(changes) > 0 {
		t.Fatalf("the zone differs from the desired state by %+v", changes)
	}
}
