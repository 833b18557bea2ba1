package serve_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"
	discoveryv1 "k8s.io/api/discovery/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// startServer runs a server on a free loopback port until the test ends, and returns it with its address.
func startServer(t *testing.T, c serve.Config) (*serve.Server, string) {
	t.Helper()
	return startServerAt(t, "127.0.0.1:0", c)
}

func startSyncedServer(t *testing.T, c serve.Config) (*serve.Server, string) {
	t.Helper()
	server, address := startServer(t, c)
	if err := server.WaitSynced(t.Context()); err != nil {
		t.Fatal(err)
	}
	return server, address
}

func startServerAt(t *testing.T, listen string, c serve.Config) (*serve.Server, string) {
	t.Helper()
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.NewTextHandler(serve.NewTestLogWriter(t), &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	server, err := serve.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	address, err := server.Listen(t.Context(), listen)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runInBackground(t, server))
	return server, address
}

// runInBackground runs a server until the returned function is called.
func runInBackground(t *testing.T, server *serve.Server) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	}
}

// assertEventuallyResolves polls for up to 30 seconds until the rcode and addresses match want.
func assertEventuallyResolves(t *testing.T, address, name, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var got string
	for ctx.Err() == nil {
		answer, err := query.Client{}.LookupAddresses(ctx, address, name)
		if err != nil {
			t.Fatal(err)
		}
		if got = fmt.Sprint(answer.Rcode, answer.Addresses); got == want {
			return
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
		}
	}
	t.Fatalf("%s: got %s, want %s", name, got, want)
}

// The test covers both protocols on one port, truncation and invalid datagrams.
func TestServerOverUDPAndTCP(t *testing.T) {
	const n = 200
	cluster := newFakeCluster(t, "use1")
	var pods []discoveryv1.Endpoint
	for i := range n {
		pods = append(pods, newSliceEndpoint(fmt.Sprintf("bank-%d", i), fmt.Sprintf("uid-%d", i), fmt.Sprintf("10.1.0.%d", i+1)))
	}
	cluster.addEndpoints(t, "slice-0", pods[:100]...) // an EndpointSlice holds 100 endpoints
	cluster.addEndpoints(t, "slice-1", pods[100:]...)
	topology := bankTopology()
	topology.Spec.Regions = topology.Spec.Regions[:1]
	topology.Spec.Regions[0].Clusters[0].Replicas = n
	_, address := startSyncedServer(t, serve.Config{
		Topology: topology, Sources: []serve.Source{cluster.asSource()}, Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")},
	})

	conn, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	for _, garbage := range [][]byte{{}, {0}, []byte("not a query at all, by any means"), make([]byte, 12), make([]byte, 1500)} {
		if _, err := conn.Write(garbage); err != nil {
			t.Fatal(err)
		}
	}

	exchange := func(network string, m *mdns.Msg) *mdns.Msg {
		t.Helper()
		reply, _, err := (&mdns.Client{Net: network, Timeout: 5 * time.Second}).Exchange(m, address)
		if err != nil {
			t.Fatalf("%s: %v", network, err)
		}
		return reply
	}
	region := newQuery("us-EAST1."+zoneOrigin, mdns.TypeA)
	if reply := exchange("udp", region); !reply.Truncated || reply.Question[0].Name != "us-EAST1."+zoneOrigin {
		t.Errorf("UDP: %v", summarizeReply(reply))
	}
	if reply := exchange("tcp", region); reply.Truncated || len(reply.Answer) != dns.MaxRecordsPerSet || !reply.Authoritative {
		t.Errorf("TCP: %d records, tc=%t, aa=%t", len(reply.Answer), reply.Truncated, reply.Authoritative)
	}
	update := new(mdns.Msg).SetUpdate(zoneOrigin)
	if reply := exchange("udp", update); reply.Rcode != mdns.RcodeNotImplemented || reply.Opcode != mdns.OpcodeUpdate {
		t.Errorf("update: %v", reply)
	}
	answer, err := query.Client{}.LookupAddresses(t.Context(), address, "us-east1."+zoneOrigin)
	if err != nil || len(answer.Addresses) != dns.MaxRecordsPerSet || !answer.Authoritative || answer.TTL != 10*time.Second {
		t.Errorf("lookup with its fallback to TCP: %d addresses, %+v, %v", len(answer.Addresses), answer.TTL, err)
	}
}

func TestListen(t *testing.T) {
	server, err := serve.New(t.Context(), serve.Config{Topology: bankTopology(), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	for _, address := range []string{"127.0.0.1", taken.Addr().String(), "127.0.0.1:not-a-port"} {
		_, err := server.Listen(t.Context(), address)
		if err == nil || !strings.Contains(err.Error(), address) || errors.Is(err,
			syscall.EADDRINUSE) != (address == taken.Addr().String()) {
			t.Errorf("Listen(%q): got %v", address, err)
		}
	}
	first, err := server.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	second, err := server.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	stop := runInBackground(t, server)
	for _, address := range []string{first, second} {
		assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "SERVFAIL[]")
	}
	if err := server.Run(t.Context()); err == nil {
		t.Error("a server ran twice")
	}
	if _, err := server.Listen(t.Context(), "127.0.0.1:0"); err == nil {
		t.Error("Listen succeeded on a running server")
	}
	stop()
	for _, network := range []string{"udp", "tcp"} {
		client := mdns.Client{Net: network, Timeout: 100 * time.Millisecond}
		if _, _, err := client.Exchange(newQuery(zoneOrigin, mdns.TypeSOA), first); err == nil {
			t.Errorf("%s is answered after the server stopped", network)
		}
	}
}

func TestNewRejectsInvalidConfig(t *testing.T) {
	nameless, long := bankTopology(), bankTopology()
	nameless.Spec.DNS.Zone = ""
	long.Spec.Regions[0].Clusters[0].Name = strings.Repeat("c", 64)
	source := newFakeCluster(t, "use1").asSource()
	unserved := source
	unserved.Cluster, unserved.Services = "euw1", nil
	var logged strings.Builder
	for _, test := range []struct {
		name   string
		config serve.Config
	}{
		{"no topology", serve.Config{}},
		{"no zone, sources", serve.Config{Topology: nameless, Sources: []serve.Source{source, source, unserved}}},
		{"long name", serve.Config{Topology: long}},
	} {
		test.config.Now = time.Now
		_, err := serve.New(t.Context(), test.config)
		if err == nil {
			t.Fatalf("%s: no error", test.name)
		}
		fmt.Fprintf(&logged, "%s: %s\n", test.name, strings.TrimSpace(err.Error()))
	}
	golden.Assert(t, logged.String(), "errors-config.golden")
}

// Valid changes take effect immediately, and invalid ones change nothing.
func TestSetTopologyAndSeeds(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.4"), newSliceEndpoint("bank-1", "b", "10.1.0.5"))
	server, _ := startSyncedServer(t, serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}, Slots: []regions.ReplicaID{replicaID("use1", 0)},
	})
	expect := func(name, want string) {
		t.Helper()
		if got := summarizeReply(server.Zone().Answer(newQuery(name+zoneOrigin, mdns.TypeA), serve.UDP)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	expect("join-0.", "NOERROR; aa; answer join-0.bank.db.example.com. 10 IN A 10.1.0.4")
	if err := server.SetSeeds([]regions.ReplicaID{replicaID("use1", 1)}); err != nil {
		t.Fatal(err)
	}
	expect("join-0.", "NOERROR; aa; answer join-0.bank.db.example.com. 10 IN A 10.1.0.5")
	expect("bank-2.use1.", "NXDOMAIN")
	more := bankTopology()
	more.Spec.Regions[0].Clusters[0].Replicas = 3
	if err := server.SetTopology(more); err != nil {
		t.Fatal(err)
	}
	expect("bank-2.use1.", "NOERROR; aa; authority")
	nameless := bankTopology()
	nameless.Spec.DNS.Zone = ""
	if err := server.SetTopology(nameless); err == nil {
		t.Error("a topology without a zone was accepted")
	}
	if err := server.SetSeeds([]regions.ReplicaID{replicaID(strings.Repeat("x", 64), 0)}); err != nil {
		t.Errorf("a seed name does not resolve to its replica: %v", err)
	}
	expect("bank-2.use1.", "NOERROR; aa; authority")
}
