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

// address is a current or previous address of a pod.
type address struct {
	id  regions.ReplicaID
	age int // higher is newer
}

type history struct {
	origin    string
	zone      *dnstest.Zone
	topology  *regions.Topology
	pods      map[regions.ReplicaID][]string // current addresses
	addresses map[string]address             // all addresses ever assigned
	newest    map[string]int                 // existing replica name → sequence of its newest address
	edited    map[string]bool                // externally edited names
	writers   []*hand
}

type hand struct {
	old     bool            // its topology lacks euw2
	unread  []string        // clusters that it cannot reach
	zone    []dns.RecordSet // as last read; nil if not read
	planned []dns.ChangeSet // not yet written

	// The state when the writer last observed the clusters.
	held   []dns.RecordSet
	silent []string
	alive  map[string]bool // addresses and SRV targets
}

var madeTypes = []dns.Type{dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypePTR}

var allClusters = []string{"use1", "euw1", "euw2"}

func newHistory(t *rapid.T, origin string) *history {
	zone, err := dnstest.NewZone(origin,
		set(origin, dns.TypeSOA, 60, "ns1.db.example.com. hostmaster.db.example.com. 1 2 3 4 5"),
		set("www.bank."+origin, dns.TypeA, 60, "192.0.2.1"))
	if err != nil {
		t.Fatal(err)
	}
	return &history{
		origin: origin, zone: zone, topology: bank(), pods: map[regions.ReplicaID][]string{}, addresses: map[string]address{},
		newest: map[string]int{}, edited: map[string]bool{"www.bank." + origin: true},
		writers: []*hand{{}, {}},
	}
}

func drawReplica(t *rapid.T) regions.ReplicaID {
	return id(rapid.SampledFrom(allClusters).Draw(t, "cluster"), rapid.IntRange(0, 3).Draw(t, "ordinal"))
}

func (h *history) pod(t *rapid.T) {
	id := drawReplica(t)
	delete(h.pods, id)
	if rapid.IntRange(0, 3).Draw(t, "away") > 0 {
		h.renew(id, rapid.Bool().Draw(t, "IPv6"))
	}
}

func (h *history) renew(id regions.ReplicaID, six bool) {
	if h.isReverse() {
		h.reuse(id)
		return
	}
	age := len(h.addresses) + 1
	ips := []string{fmt.Sprintf("10.1.%d.%d", age/250, age%250+1)}
	if six {
		ips = append(ips, fmt.Sprintf("fd00::%x", age))
	}
	for _, ip := range ips {
		h.addresses[ip] = address{id, age}
	}
	h.pods[id] = ips
}

func (h *history) isReverse() bool { return strings.HasSuffix(h.origin, ".arpa.") }

// reuse can reuse the address of a deleted pod.
func (h *history) reuse(id regions.ReplicaID) {
	taken := slices.Concat(slices.Collect(maps.Values(h.pods))...)
	for i := 1; h.pods[id] == nil; i++ {
		if ip := fmt.Sprintf("10.1.0.%d", i); !slices.Contains(taken, ip) {
			h.pods[id] = []string{ip}
		}
	}
}

// declare also restarts the writers, because they read the topology only once.
func (h *history) declare(t *rapid.T) {
	cluster, n := rapid.SampledFrom(allClusters).Draw(t, "cluster"), rapid.IntRange(0, 3).Draw(t, "replicas")
	next := bank()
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
		h.writers[i] = &hand{old: rapid.IntRange(0, 3).Draw(t, "old") == 0, unread: w.unread}
	}
}

func (h *history) known(w *hand) *regions.Topology {
	if !w.old {
		return h.topology
	}
	older := *h.topology
	older.Spec.Regions = slices.Clone(older.Spec.Regions)
	older.Spec.Regions[1].Clusters = older.Spec.Regions[1].Clusters[:1]
	return &older
}

func (h *history) writer(t *rapid.T) *hand { return h.writers[rapid.IntRange(0, 1).Draw(t, "writer")] }

func (h *history) silence(t *rapid.T) {
	h.writer(t).unread = rapid.SliceOfNDistinct(rapid.SampledFrom(allClusters), 0, 2, rapid.ID).Draw(t, "unread")
}

func (h *history) read(t *rapid.T) {
	w := h.writer(t)
	w.zone, w.planned = h.sets(t), nil
}

func (h *history) sets(t *rapid.T) []dns.RecordSet {
	snapshot, err := h.zone.Read(t.Context(), h.origin, nil)
	if err != nil {
		t.Fatal(err)
	}
	return snapshot.Sets
}

func (h *history) look(t *rapid.T) {
	w := h.writer(t)
	if w.zone == nil {
		w.zone = h.sets(t)
	}
	h.plan(t, w)
}

func (h *history) plan(t *rapid.T, w *hand) dns.Reconciliation {
	w.silent, w.alive = slices.Clone(w.unread), map[string]bool{}
	if w.old {
		w.silent = append(w.silent, "euw2")
	}
	for id, ips := range h.pods {
		for _, ip := range ips {
			w.alive[ip] = !slices.Contains(w.silent, id.Cluster)
		}
		w.alive[dns.ReplicaName(h.topology, id)] = !slices.Contains(w.silent, id.Cluster)
	}
	plan, err := dns.Reconcile(h.wanted(h.known(w), w.unread), dns.Snapshot{Sets: w.zone}, dns.Options{LiftDeleteCap: true})
	if err != nil {
		t.Fatal(err)
	}
	w.planned, w.held, w.zone = plan.Sets, w.zone, nil
	return plan
}

func (h *history) wanted(t *regions.Topology, unread []string) dns.Wanted {
	var endpoints []dns.Endpoint
	for id, ips := range h.pods {
		if t.RegionOf(id.Cluster) != "" { // unknown clusters are not watched
			endpoints = append(endpoints, dns.Endpoint{Replica: id, PodUID: ips[0], IPs: ips})
		}
	}
	w := dns.WantedOf(t, h.slots(), endpoints, unread, sqlPort)
	if h.isReverse() {
		return w.InReverse([]string{h.origin})[h.origin]
	}
	return w
}

// slots returns the first five replicas, repeating them if there are fewer.
func (h *history) slots() (slots []regions.ReplicaID) {
	replicas := h.topology.Replicas()
	for i := range min(5, 5*len(replicas)) {
		slots = append(slots, replicas[i%len(replicas)].ID)
	}
	return slots
}

func (h *history) end(t *rapid.T) { h.writer(t).planned = nil }

// write writes some or all of a writer's remaining change sets.
func (h *history) write(t *rapid.T) {
	w := h.writer(t)
	for range min(rapid.IntRange(1, 30).Draw(t, "names"), len(w.planned)) {
		_ = h.writeNext(t, w) // conflicts with other writers are expected
	}
}

func (h *history) writeNext(t *rapid.T, w *hand) (conflict error) {
	next := w.planned[0]
	w.planned = w.planned[1:]
	before := h.sets(t)
	results, err := h.zone.Apply(t.Context(), h.origin, []dns.ChangeSet{next})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range dns.Diff(h.sets(t), before) {
		h.judge(t, w, before, c)
	}
	return results[0].Err
}

func (h *history) names() (names []string) {
	if h.isReverse() {
		for i := range 8 {
			names = append(names, fmt.Sprintf("%d.0.1.%s", i+1, h.origin))
		}
		return names
	}
	for _, n := range dns.Names(h.topology, h.slots()) {
		names = append(names, n.Name)
	}
	return append(names, dns.ServiceName("sql", "us-east1.bank.db.example.com"))
}

func (h *history) edit(t *rapid.T) {
	name := rapid.SampledFrom(h.names()).Draw(t, "name")
	at := map[dns.Type]dns.Change{}
	for _, s := range h.sets(t) {
		if s.Name == name || s.Name == dns.OwnerName(name) && s.Type == dns.TypeTXT {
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
