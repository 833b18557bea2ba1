package serve_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// Until the state ConfigMaps are read, guessed seeds are neither served nor saved. Other names are answered.
func TestUnknownSeedsReturnServfail(t *testing.T) {
	use1, euw1 := newFakeClusterPair(t)
	guess := regions.AssignSeeds(bankTopology(), nil)
	state := &memoryState{}
	config := serve.Config{
		Topology: bankTopology(), Slots: guess, SeedsUnknown: true, Sources: []serve.Source{use1.asSource(), euw1.asSource()}, State: state,
	}
	server := runServerUntil(t, config, allClustersSynced)
	for name, want := range map[string]string{
		"join-0.": "SERVFAIL", "join-4.": "SERVFAIL", "join-5.": "NXDOMAIN", "bank-0.use1.": "NOERROR; aa; answer bank-0.use1",
		"use1.": "NOERROR; aa; answer use1",
	} {
		if got := summarizeAnswer(server, name); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	if strings.Contains(string(state.data), "seeds") {
		t.Errorf("guessed seeds were saved: %s", state.data)
	}
	recorded := []regions.ReplicaID{guess[1], guess[0], guess[2], guess[3], guess[4]}
	if err := server.SetSeeds(recorded); err != nil {
		t.Fatal(err)
	}
	if got := summarizeAnswer(server, "join-0."); !strings.Contains(got, "10.2.0.4") && !strings.Contains(got, "10.1.0.4") ||
		got == summarizeAnswer(server, "join-1.") {
		t.Errorf("once it is known: %s", got)
	}
}

// After a restart, the saved seeds are served until a state ConfigMap is read.
func TestColdStartRestoresSeeds(t *testing.T) {
	use1, euw1 := newFakeClusterPair(t)
	guess := regions.AssignSeeds(bankTopology(), nil)
	recorded := []regions.ReplicaID{guess[1], guess[0], guess[2], guess[3], guess[4]}
	state := &memoryState{}
	sources := []serve.Source{use1.asSource(), euw1.asSource()}
	runServerUntil(t, serve.Config{Topology: bankTopology(), Slots: recorded, Sources: sources, State: state}, allClustersSynced)
	start := func(unknown bool) string {
		server, err := serve.New(t.Context(), serve.Config{
			Topology: bankTopology(), Slots: guess, SeedsUnknown: unknown, Sources: sources, State: state, Now: time.Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		return summarizeAnswer(server, "join-0.")
	}
	address := map[string]string{"use1": "10.1.0.4", "euw1": "10.2.0.4"}
	if got := start(true); !strings.Contains(got, address[recorded[0].Cluster]) {
		t.Errorf("while no record was read: %s, want %s", got, recorded[0])
	}
	if got := start(false); !strings.Contains(got, address[guess[0].Cluster]) {
		t.Errorf("recorded seeds must override saved seeds: got %s, want %s", got, guess[0])
	}
}

// With more replicas than fit in one RRset, the zone-wide SRV records list only the seeds.
func TestSeedBackedSRVReturnsServfailWhileSeedsUnknown(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions[0].Clusters[0].Replicas = dns.MaxRecordsPerSet + 1
	var pods []dns.Endpoint
	for i := range dns.MaxRecordsPerSet + 1 {
		pods = append(pods, dns.Endpoint{
			Replica: regions.ReplicaID{Cluster: topology.Spec.Regions[0].Clusters[0].Name, Pool: "bank", Ordinal: i},
			PodUID:  fmt.Sprint(i), IPs: []string{fmt.Sprintf("10.1.0.%d", i)},
		})
	}
	contents := serve.Contents{Topology: topology, UnknownSeeds: 5, Ports: []dns.Port{{Name: "grpc", Number: 26257}}, Endpoints: pods}
	ask := func(name string) string {
		return summarizeReply(serve.NewZone(contents, time.Now).Answer(newQuery(name+zoneOrigin, mdns.TypeSRV), serve.TCP))
	}
	if got := ask("_grpc._tcp."); !strings.HasPrefix(got, "SERVFAIL") {
		t.Errorf("the seeds are not known: %.200s", got)
	}
	if got := ask("_grpc._tcp.us-east1."); !strings.HasPrefix(got, "NOERROR; aa; answer") {
		t.Errorf("a region: %.200s", got)
	}
	contents.Slots, contents.UnknownSeeds = regions.AssignSeeds(topology, nil), 0
	if got := ask("_grpc._tcp."); !strings.HasPrefix(got, "NOERROR; aa; answer") {
		t.Errorf("the seeds are known: %.200s", got)
	}
	contents.Slots, contents.UnknownSeeds, contents.Endpoints = nil, 5, nil
	if got := ask("_grpc._tcp."); !strings.HasPrefix(got, "NOERROR; aa; authority") {
		t.Errorf("no replica has an address: %.200s", got)
	}
}
