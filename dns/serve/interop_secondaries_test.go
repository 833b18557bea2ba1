package serve_test

import (
	"encoding/base64"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

// restartablePrimary is a server that can be stopped and restarted on the same address.
type restartablePrimary struct {
	config          serve.Config
	address         string
	server          *serve.Server
	skipWaitForSync bool // one of its clusters is unreachable
	stop            func()
}

func (p *restartablePrimary) start(t *testing.T) {
	t.Helper()
	server, err := serve.New(t.Context(), p.config)
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(10 * time.Second); ; {
		address, err := server.Listen(t.Context(), p.address)
		if err == nil {
			p.address = address
			break
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		<-time.After(10 * time.Millisecond)
	}
	p.server, p.stop = server, sync.OnceFunc(runInBackground(t, server))
	if p.skipWaitForSync {
		return
	}
	if err := server.WaitSynced(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// waitForSecondarySync waits until a secondary has the primary's serial and resolves use1/bank-0 to address.
func waitForSecondarySync(t *testing.T, p *restartablePrimary, secondary, address string, timeout time.Duration) time.Duration {
	t.Helper()
	start := time.Now()
	client := mdns.Client{Timeout: time.Second}
	last := "nothing"
	for time.Since(start) < timeout {
		soa, _, err := client.Exchange(newQuery(zoneOrigin, mdns.TypeSOA), secondary)
		a, _, err2 := client.Exchange(newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA), secondary)
		switch {
		case err != nil || err2 != nil:
			last = fmt.Sprint(err, err2)
		case len(soa.Answer) == 1 && len(a.Answer) == 1 && soa.Answer[0].(*mdns.SOA).Serial == p.server.Zone().Serial() &&
			a.Answer[0].(*mdns.A).A.String() == address && a.Authoritative:
			return time.Since(start)
		default:
			last = summarizeReply(soa) + " / " + summarizeReply(a)
		}
		<-time.After(5 * time.Millisecond)
	}
	t.Fatalf("the secondary does not follow serial %d, %s, within %s: %s", p.server.Zone().Serial(), address, timeout, last)
	return 0
}

// fastRefreshOptions make a server honor our short SOA timers, if it does not by default.
var fastRefreshOptions = map[servers.Kind][]string{
	servers.BIND: {"min-refresh-time 1;", "min-retry-time 1;", "max-retry-time 1;"},
}

// The secondaries follow through NOTIFY and signed transfers, across a serial wrap and a crash of either side.
func TestBINDKnotAndNSDAsSecondaries(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	for _, kind := range []servers.Kind{servers.BIND, servers.Knot, servers.NSD} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			runSecondaryScenario(t, kind, servers.NewKey("transfer.", "hmac-sha256"))
		})
	}
}

// CoreDNS only supports unsigned transfers, and only accepts NOTIFY from its primary's address.
func TestCoreDNSAsSecondary(t *testing.T) {
	if os.Getenv("QUORATE_COREDNS") == "" {
		t.Skip("CoreDNS: set QUORATE_COREDNS to its binary")
	}
	t.Setenv(servers.EnableEnvVar, "1")
	runSecondaryScenario(t, servers.CoreDNS, servers.TSIGKey{})
}

func runSecondaryScenario(t *testing.T, kind servers.Kind, key servers.TSIGKey) {
	const first = 1<<32 - 3
	now := uint32(first)
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
	euw1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "b", "fd00::1"))
	following := servers.DownstreamConfig{Key: key, Address: servers.FreeAddress(t), Extra: fastRefreshOptions[kind]}
	transfers := serve.Transfers{NotifyTo: []serve.NotifyTarget{{Address: following.Address, Key: key.Name}}}
	if key.IsZero() {
		transfers.AllowPrefixes = loopbackPrefixes
	} else {
		keyBytes, err := base64.StdEncoding.DecodeString(key.Secret)
		if err != nil {
			t.Fatal(err)
		}
		transfers.Keys = []serve.Key{{Name: key.Name, Algorithm: key.Algorithm, Secret: keyBytes}}
	}
	p := &restartablePrimary{address: servers.FreeAddress(t), config: serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Ports: []dns.Port{{
			Name:   "sql",
			Number: 26257,
		}},
		Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")}, Transfers: transfers,
		Now: func() time.Time { return time.Unix(int64(now), 0) }, State: &memoryState{},
	}}
	p.start(t)
	t.Cleanup(func() { p.stop() })
	secondary := servers.StartSecondary(t, kind, p.address, zoneOrigin, following)
	waitForSecondarySync(t, p, secondary.Address, "10.1.0.1", 20*time.Second)
	wrapped := false
	var slowest time.Duration
	change := func(i int) {
		before := p.server.Zone().Serial()
		address := fmt.Sprintf("10.1.1.%d", i)
		use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", fmt.Sprint(i), address)))
		waitForSerialChange(t, p, before)
		wrapped = wrapped || p.server.Zone().Serial() < before
		slowest = max(slowest, waitForSecondarySync(t, p, secondary.Address, address, 20*time.Second))
	}
	for i := range 5 {
		change(i)
	}
	if !wrapped {
		t.Errorf("the serial is %d and did not wrap", p.server.Zone().Serial())
	}
	secondary.Kill9(t)
	before := p.server.Zone().Serial()
	use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", "d", "10.1.2.1")))
	waitForSerialChange(t, p, before)
	secondary.Start(t)
	waitForSecondarySync(t, p, secondary.Address, "10.1.2.1", 20*time.Second)
	p.stop() // to the secondary, this looks like a crash
	if reply, _, err := new(mdns.Client).Exchange(newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA), secondary.Address); err != nil ||
		len(reply.Answer) != 1 {
		t.Errorf("while the primary is down the secondary answers %v, %v", reply, err)
	}
	use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", "e", "10.1.3.1")))
	p.start(t)
	waitForSecondarySync(t, p, secondary.Address, "10.1.3.1", 20*time.Second)
	for name, want := range map[string]string{"_sql._tcp.": "SRV", "bank-0.euw1.": "AAAA", "us-east1.": "A"} {
		reply, _, err := new(mdns.Client).Exchange(newQuery(name+zoneOrigin, mdns.StringToType[want]), secondary.Address)
		if err != nil || len(reply.Answer) == 0 {
			t.Errorf("%s %s at the secondary: %v, %v", name, want, reply, err)
		}
	}
	t.Logf("%s follows within %s at most", kind, slowest.Round(time.Millisecond))
}

func waitForSerialChange(t *testing.T, p *restartablePrimary, before uint32) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); p.server.Zone().Serial() == before; {
		if time.Now().After(deadline) {
			t.Fatal("the change is not served")
		}
		<-time.After(time.Millisecond)
	}
}
