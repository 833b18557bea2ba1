package serve_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

func TestNSDFallsBackFromUDPIXFRToTCP(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
	following := servers.DownstreamConfig{Address: servers.FreeAddress(t), OverUDP: true}
	p := &restartablePrimary{address: servers.FreeAddress(t), config: serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Now: time.Now,
		Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")},
		Transfers: serve.Transfers{AllowPrefixes: loopbackPrefixes, NotifyTo: []serve.NotifyTarget{{Address: following.Address}}},
	}}
	p.start(t)
	t.Cleanup(func() { p.stop() })
	secondary := servers.StartSecondary(t, servers.NSD, p.address, zoneOrigin, following)
	waitForSecondarySync(t, p, secondary.Address, "10.1.0.1", 20*time.Second)
	for _, address := range []string{"10.1.1.1", "10.1.1.2"} {
		before := p.server.Zone().Serial()
		use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", address, address)))
		waitForSerialChange(t, p, before)
		waitForSecondarySync(t, p, secondary.Address, address, 20*time.Second)
	}
	metrics := httptest.NewRecorder()
	p.server.Metrics().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if text := metrics.Body.String(); !regexp.MustCompile(`(?m)^quorate_dns_queries_total\{transport="udp",type="IXFR",rcode="NOERROR"\}`).MatchString(text) {
		t.Errorf("it did not ask over UDP:\n%s", text)
	}
	if log := secondary.Log(50); strings.Contains(log, "bad tsig") || strings.Contains(log, "refused") {
		t.Errorf("it says\n%s", log)
	}
}
