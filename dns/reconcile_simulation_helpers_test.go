package dns_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/regions"
)

// podAddress is a current or previous address of a pod.
type podAddress struct {
	id       regions.ReplicaID
	sequence int // higher is newer
}

type zoneSimulation struct {
	origin    string
	zone      *dnstest.Zone
	topology  *regions.Topology
	pods      map[regions.ReplicaID][]string // current addresses
	addresses map[string]podAddress          // all addresses ever assigned
	newest    map[string]int                 // existing replica name → sequence of its newest address
	edited    map[string]bool                // externally edited names
	writers   []*simulatedWriter
}

type simulatedWriter struct {
	outdatedTopology bool            // its topology lacks euw2
	unread           []string        // clusters that it cannot reach
	zone             []dns.RecordSet // as last read; nil if not read
	planned          []dns.ChangeSet // not yet written

	// The state when the writer last observed the clusters.
	observedZone   []dns.RecordSet
	observedUnread []string
	observedValues map[string]bool // addresses and SRV targets
}

var managedTypes = []dns.Type{dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypePTR}

var allClusters = []string{"use1", "euw1", "euw2"}

func newZoneSimulation(t *rapid.T, origin string) *zoneSimulation {
	zone, err := dnstest.NewZone(origin,
		recordSet(origin, dns.TypeSOA, 60, "ns1.db.example.com. hostmaster.db.example.com. 1 2 3 4 5"),
		recordSet("www.bank."+origin, dns.TypeA, 60, "192.0.2.1"))
	if err != nil {
		t.Fatal(err)
	}
	return &zoneSimulation{
		origin: origin, zone: zone, topology: bankTopology(), pods: map[regions.ReplicaID][]string{}, addresses: map[string]podAddress{},
		newest: map[string]int{}, edited: map[string]bool{"www.bank." + origin: true},
		writers: []*simulatedWriter{{}, {}},
	}
}

func drawReplica(t *rapid.T) regions.ReplicaID {
	return replicaID(rapid.SampledFrom(allClusters).Draw(t, "cluster"), rapid.IntRange(0, 3).Draw(t, "ordinal"))
}

func (h *zoneSimulation) deleteOrRecreatePod(t *rapid.T) {
	id := drawReplica(t)
	delete(h.pods, id)
	if rapid.IntRange(0, 3).Draw(t, "away") > 0 {
		h.assignNewAddresses(id, rapid.Bool().Draw(t, "IPv6"))
	}
}

func (h *zoneSimulation) assignNewAddresses(id regions.ReplicaID, ipv6 bool) {
	if h.isReverseZone() {
		h.assignLowestFreeAddress(id)
		return
	}
	age := len(h.addresses) + 1
	ips := []string{fmt.Sprintf("10.1.%d.%d", age/250, age%250+1)}
	if ipv6 {
		ips = append(ips, fmt.Sprintf("fd00::%x", age))
	}
	for _, ip := range ips {
		h.addresses[ip] = podAddress{id, age}
	}
	h.pods[id] = ips
}

func (h *zoneSimulation) isReverseZone() bool { return strings.HasSuffix(h.origin, ".arpa.") }

// assignLowestFreeAddress can reuse the address of a deleted pod.
func (h *zoneSimulation) assignLowestFreeAddress(id regions.ReplicaID) {
	taken := slices.Concat(slices.Collect(maps.Values(h.pods))...)
	for i := 1; h.pods[id] == nil; i++ {
		if ip := fmt.Sprintf("10.1.0.%d", i); !slices.Contains(taken, ip) {
			h.pods[id] = []string{ip}
		}
	}
}

// scaleCluster also restarts the writers, because they read the topology only once.
func (h *zoneSimulation) scaleCluster(t *rapid.T) {
	cluster, n := rapid.SampledFrom(allClusters).Draw(t, "cluster"), rapid.IntRange(0, 3).Draw(t, "replicas")
	next := bankTopology()
	for i, r := range h.topology.Spec.Regions {
		next.Spec.Regions[i].Clusters = slices.Clone(r.Clusters)
		for j := range r.Clusters {
			if r.Clusters[j].Name == cluster {
				next.Spec.Regions[i].Clusters[j].Replicas = n
			}
		}
	}
	h.topology = next
	for i, w := range h.writers {
		h.writers[i] = &simulatedWriter{outdatedTopology: rapid.IntRange(0, 3).Draw(t, "old") == 0, unread: w.unread}
	}
}

func (h *zoneSimulation) writerTopology(w *simulatedWriter) *regions.Topology {
	if !w.outdatedTopology {
		return h.topology
	}
	older := *h.topology
	older.Spec.Regions = slices.Clone(older.Spec.Regions)
	older.Spec.Regions[1].Clusters = older.Spec.Regions[1].Clusters[:1]
	return &older
}

func (h *zoneSimulation) drawWriter(t *rapid.T) *simulatedWriter {
	return h.writers[rapid.IntRange(0, 1).Draw(t, "writer")]
}

func (h *zoneSimulation) changeUnreachableClusters(t *rapid.T) {
	h.drawWriter(t).unread = rapid.SliceOfNDistinct(rapid.SampledFrom(allClusters), 0, 2, rapid.ID).Draw(t, "unread")
}

func (h *zoneSimulation) readZone(t *rapid.T) {
	w := h.drawWriter(t)
	w.zone, w.planned = h.currentRecordSets(t), nil
}

func (h *zoneSimulation) currentRecordSets(t *rapid.T) []dns.RecordSet {
	snapshot, err := h.zone.Read(t.Context(), h.origin, nil)
	if err != nil {
		t.Fatal(err)
	}
	return snapshot.Sets
}

func (h *zoneSimulation) observeAndPlan(t *rapid.T) {
	w := h.drawWriter(t)
	if w.zone == nil {
		w.zone = h.currentRecordSets(t)
	}
	h.planChanges(t, w)
}

func (h *zoneSimulation) planChanges(t *rapid.T, w *simulatedWriter) dns.Reconciliation {
	w.observedUnread, w.observedValues = slices.Clone(w.unread), map[string]bool{}
	if w.outdatedTopology {
		w.observedUnread = append(w.observedUnread, "euw2")
	}
	for id, ips := range h.pods {
		for _, ip := range ips {
			w.observedValues[ip] = !slices.Contains(w.observedUnread, id.Cluster)
		}
		w.observedValues[dns.ReplicaName(h.topology, id)] = !slices.Contains(w.observedUnread, id.Cluster)
	}
	plan, err := dns.Reconcile(h.desiredZone(h.writerTopology(w), w.unread), dns.Snapshot{Sets: w.zone}, dns.Options{LiftDeleteCap: true})
	if err != nil {
		t.Fatal(err)
	}
	w.planned, w.observedZone, w.zone = plan.Sets, w.zone, nil
	return plan
}

func (h *zoneSimulation) desiredZone(t *regions.Topology, unread []string) dns.DesiredZone {
	var endpoints []dns.Endpoint
	for id, ips := range h.pods {
		if t.RegionOf(id.Cluster) != "" { // unknown clusters are not watched
			endpoints = append(endpoints, dns.Endpoint{Replica: id, PodUID: ips[0], IPs: ips})
		}
	}
	w := dns.NewDesiredZone(t, h.seeds(), endpoints, unread, sqlPort)
	if h.isReverseZone() {
		return w.ForReverseZones([]string{h.origin})[h.origin]
	}
	return w
}

// seeds returns the first five replicas, repeating them if there are fewer.
func (h *zoneSimulation) seeds() (seeds []regions.ReplicaID) {
	replicas := h.topology.Replicas()
	for i := range min(5, 5*len(replicas)) {
		seeds = append(seeds, replicas[i%len(replicas)].ID)
	}
	return seeds
}

func (h *zoneSimulation) crashWriter(t *rapid.T) { h.drawWriter(t).planned = nil }

// writePlannedChanges writes some or all of a writer's remaining change sets.
func (h *zoneSimulation) writePlannedChanges(t *rapid.T) {
	w := h.drawWriter(t)
	for range min(rapid.IntRange(1, 30).Draw(t, "names"), len(w.planned)) {
		_ = h.writeNextChangeSet(t, w) // conflicts with other writers are expected
	}
}

func (h *zoneSimulation) writeNextChangeSet(t *rapid.T, w *simulatedWriter) (conflict error) {
	next := w.planned[0]
	w.planned = w.planned[1:]
	before := h.currentRecordSets(t)
	results, err := h.zone.Apply(t.Context(), h.origin, []dns.ChangeSet{next})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range dns.Diff(h.currentRecordSets(t), before) {
		h.checkInvariants(t, w, before, c)
	}
	return results[0].Err
}

func (h *zoneSimulation) editableNames() (names []string) {
	if h.isReverseZone() {
		for i := range 8 {
			names = append(names, fmt.Sprintf("%d.0.1.%s", i+1, h.origin))
		}
		return names
	}
	for _, n := range dns.Names(h.topology, h.seeds()) {
		names = append(names, n.Name)
	}
	return append(names, dns.SRVName("sql", "us-east1.bank.db.example.com"))
}

func (h *zoneSimulation) editExternally(t *rapid.T) {
	name := rapid.SampledFrom(h.editableNames()).Draw(t, "name")
	at := map[dns.Type]dns.Change{}
	for _, s := range h.currentRecordSets(t) {
		if s.Name == name || s.Name == dns.OwnershipRecordName(name) && s.Type == dns.TypeTXT {
			at[s.Type+dns.Type(strings.TrimSuffix(s.Name, name))] = dns.Change{
				Action: dns.Delete, Name: s.Name, Type: s.Type,
				Before: s.Values,
			}
		}
	}
	var changes []dns.Change
	switch kinds := slices.Sorted(maps.Keys(at)); {
	case len(kinds) == 0:
		kind := rapid.SampledFrom([]dns.Type{dns.TypeA, dns.TypeTXT, dns.TypeCNAME}).Draw(t, "type")
		value := map[dns.Type]string{dns.TypeA: "192.0.2.7", dns.TypeTXT: `"theirs"`, dns.TypeCNAME: "elsewhere.net."}[kind]
		changes = append(changes, dns.Change{Action: dns.Create, Name: name, Type: kind, After: []string{value}, TTL: 60})
	case rapid.Bool().Draw(t, "all"):
		changes = slices.Collect(maps.Values(at))
	default:
		c := at[rapid.SampledFrom(kinds).Draw(t, "kind")]
		if other := map[dns.Type]string{dns.TypeA: "192.0.2.66", dns.TypePTR: "elsewhere.net."}[c.Type]; other != "" &&
			rapid.Bool().Draw(t, "another value") {
			c.Action, c.After, c.TTL = dns.Update, []string{other}, 60
		}
		changes = append(changes, c)
	}
	h.edited[name] = true
	results, err := h.zone.Apply(t.Context(), h.origin, dns.ChangeSets(changes))
	if err != nil || results[0].Err != nil {
		t.Fatal(err, results)
	}
}
