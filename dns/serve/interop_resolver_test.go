package serve_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
	discoveryv1 "k8s.io/api/discovery/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

// resolverFixture serves 101 replicas in use1, the last without a pod, and one in euw1, which is unreachable.
type resolverFixture struct {
	*restartablePrimary
	use1, euw1 *fakeCluster
	pods       []discoveryv1.Endpoint
}

// resolverTestTTL applies to addresses and negative answers. It must not be below the minimum TTL of the CoreDNS cache.
const resolverTestTTL = serve.NegativeTTL

func newResolverFixture(t *testing.T) *resolverFixture {
	t.Helper()
	r := &resolverFixture{use1: newFakeCluster(t, "use1"), euw1: newFakeCluster(t, "euw1")}
	topology := bankTopology()
	topology.Spec.DNS.TTL = fmt.Sprintf("%ds", resolverTestTTL)
	topology.Spec.Regions[0].Clusters[0].Replicas = 101
	for i := range 100 {
		r.pods = append(r.pods, newSliceEndpoint(fmt.Sprintf("bank-%d", i), fmt.Sprint("uid-", i), fmt.Sprintf("10.1.0.%d", i)))
	}
	r.use1.addEndpoints(t, "slice", r.pods...)
	r.use1.addEndpoints(t, "slice-6", newSliceEndpoint("bank-0", "uid-0", "fd00::1"))
	r.euw1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "z", "10.2.0.1"))
	r.euw1.down.Store(true)
	r.restartablePrimary = &restartablePrimary{address: servers.FreeAddress(t), skipWaitForSync: true, config: serve.Config{
		Topology: topology, Sources: []serve.Source{r.use1.asSource(), r.euw1.asSource()}, Now: time.Now,
		Ports: []dns.Port{{Name: "sql", Number: 26257}}, Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")},
	}}
	r.start(t)
	t.Cleanup(func() { r.stop() })
	waitForCondition(t, "use1 is read", func() bool { return r.server.Synced("use1") })
	return r
}

// The resolvers are Unbound, with 0x20 case randomization, and CoreDNS.
func TestAnswersThroughRecursiveResolvers(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	for kind, following := range map[servers.Kind]servers.DownstreamConfig{
		servers.Unbound: {Cache: true, Extra: []string{"use-caps-for-id: yes"}},
		servers.CoreDNS: {Cache: true},
	} {
		t.Run(string(kind), func(t *testing.T) {
			if kind == servers.CoreDNS && os.Getenv(servers.CoreDNSEnvVar) == "" {
				t.Skip("CoreDNS: set " + servers.CoreDNSEnvVar + " to its binary")
			}
			t.Parallel()
			r := newResolverFixture(t)
			resolver := servers.StartResolver(t, kind, r.address, zoneOrigin, following)
			t.Run("answers", func(t *testing.T) { r.assertAnswers(t, resolver.Address) })
			t.Run("size", func(t *testing.T) { r.assertLargeAnswerUsesTCP(t, resolver.Address) })
			t.Run("changes", func(t *testing.T) { r.assertChangesVisibleAfterTTL(t, resolver.Address) })
		})
	}
}

// queryResolver sends a query, and checks that the reply preserves the question's case and does not exceed the authoritative TTL.
func queryResolver(t *testing.T, network, resolver, name string, qtype uint16) *mdns.Msg {
	t.Helper()
	query := newQuery(name, qtype)
	query.SetEdns0(1232, false)
	client := mdns.Client{Net: network, Timeout: 5 * time.Second}
	reply, _, err := client.Exchange(query, resolver)
	if err != nil {
		t.Fatalf("%s %s: %v", name, mdns.TypeToString[qtype], err)
	}
	if len(reply.Question) != 1 || reply.Question[0].Name != name || reply.IsEdns0() == nil {
		t.Errorf("%s: the question came back as %v, EDNS %v", name, reply.Question, reply.IsEdns0())
	}
	for _, rr := range reply.Answer {
		if limit := uint32(resolverTestTTL); rr.Header().Ttl > limit && qtype != mdns.TypeSRV || !strings.EqualFold(rr.Header().Name,
			name) {
			t.Errorf("%s: got %s", name, rr)
		}
	}
	if len(reply.Answer) == 0 && reply.Rcode != mdns.RcodeServerFailure && !reply.Truncated {
		assertNegativeTTL(t, reply)
	}
	return reply
}

// assertNegativeTTL checks the SOA's TTL and MINIMUM, the lower of which limits negative caching (RFC 2308 §5).
func assertNegativeTTL(t *testing.T, reply *mdns.Msg) {
	t.Helper()
	if len(reply.Ns) != 1 {
		t.Errorf("a denial without an SOA: %s", reply)
		return
	}
	if soa, ok := reply.Ns[0].(*mdns.SOA); !ok || soa.Hdr.Ttl > serve.NegativeTTL || soa.Minttl != serve.NegativeTTL {
		t.Errorf("the negative TTL is too long: %s", reply.Ns[0])
	}
}

func (r *resolverFixture) assertAnswers(t *testing.T, resolver string) {
	for _, test := range []struct {
		name  string
		qtype uint16
		want  string // rcode, and the data of the first record
	}{
		{"bank-0.use1.", mdns.TypeA, "NOERROR 10.1.0.0"},
		{"bAnK-0.USE1.", mdns.TypeA, "NOERROR 10.1.0.0"},
		{"BANK-0.use1.", mdns.TypeAAAA, "NOERROR fd00::1"},
		{"bank-1.use1.", mdns.TypeAAAA, "NOERROR"},
		{"bank-100.use1.", mdns.TypeA, "NOERROR"},
		{"Bank-999.use1.", mdns.TypeA, "NXDOMAIN"},
		{"bank-0.euw1.", mdns.TypeA, "SERVFAIL"},
	} {
		for range 2 { // uncached, then cached
			reply := queryResolver(t, "udp", resolver, test.name+zoneOrigin, test.qtype)
			got := mdns.RcodeToString[reply.Rcode]
			for _, rr := range reply.Answer {
				got += " " + mdns.Field(rr, 1)
			}
			if got != test.want || reply.AuthenticatedData {
				t.Errorf("%s %s: got %s, want %s", test.name, mdns.TypeToString[test.qtype], got, test.want)
			}
		}
	}
}

// assertLargeAnswerUsesTCP checks that 100 SRV records force TCP on both sides of the resolver.
func (r *resolverFixture) assertLargeAnswerUsesTCP(t *testing.T, resolver string) {
	name := "_sql._tcp.us-east1." + zoneOrigin
	if reply := queryResolver(t, "udp", resolver, name, mdns.TypeSRV); !reply.Truncated {
		t.Errorf("over UDP: %d records and no TC", len(reply.Answer))
	}
	reply := queryResolver(t, "tcp", resolver, name, mdns.TypeSRV)
	targets := map[string]bool{}
	for _, rr := range reply.Answer {
		if srv, ok := rr.(*mdns.SRV); ok && srv.Port == 26257 {
			targets[strings.ToLower(srv.Target)] = true
		}
	}
	if len(targets) != 100 || reply.Truncated {
		t.Errorf("over TCP: %d targets, truncated %t", len(targets), reply.Truncated)
	}
	metrics := httptest.NewRecorder()
	r.server.Metrics().ServeHTTP(metrics, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	if !regexp.MustCompile(`(?m)^quorate_dns_queries_total\{transport="tcp",type="SRV",rcode="NOERROR"\}`).MatchString(metrics.Body.String()) {
		t.Error("the resolver did not come over TCP")
	}
}

// assertChangesVisibleAfterTTL changes a pod's address, adds a pod and recovers a cluster. Each name must go directly from its old answer
// to the new one within the TTL.
func (r *resolverFixture) assertChangesVisibleAfterTTL(t *testing.T, resolver string) {
	const tolerance = 3 * time.Second // for caches that round to seconds, and for busy machines
	queryResolver(t, "udp", resolver, "bank-0.use1."+zoneOrigin, mdns.TypeA)
	queryResolver(t, "udp", resolver, "bank-100.use1."+zoneOrigin, mdns.TypeA)
	queryResolver(t, "udp", resolver, "bank-0.euw1."+zoneOrigin, mdns.TypeA)
	before := r.server.Zone().Serial()
	pods := append(r.pods[1:], newSliceEndpoint("bank-0", "new", "10.1.9.9"), newSliceEndpoint("bank-100", "first", "10.1.9.100"))
	r.use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", pods...))
	r.use1.updateSlice(t, newEndpointSlice("slice-6", "bank-headless", newSliceEndpoint("bank-0", "new", "fd00::9")))
	r.euw1.down.Store(false)
	waitForSerialChange(t, r.restartablePrimary, before)
	waitForCondition(t, "euw1 is read", func() bool { return r.server.Synced("euw1") })
	waitForCondition(t, "the change is served", func() bool {
		return strings.Contains(summarizeAnswer(r.server, "bank-0.use1."), "10.1.9.9") &&
			strings.Contains(summarizeAnswer(r.server, "bank-100.use1."), "10.1.9.100")
	})
	changed := time.Now()
	pending := map[string][2]string{ // name → old answer, new answer
		"bank-0.use1.": {"NOERROR 10.1.0.0", "NOERROR 10.1.9.9"}, "bank-100.use1.": {"NOERROR", "NOERROR 10.1.9.100"},
		"bank-0.euw1.": {"SERVFAIL", "NOERROR 10.2.0.1"},
	}
	for deadline := changed.Add(resolverTestTTL*time.Second + tolerance); len(pending) > 0; <-time.After(50 * time.Millisecond) {
		for name, allowed := range pending {
			reply := queryResolver(t, "udp", resolver, name+zoneOrigin, mdns.TypeA)
			got := mdns.RcodeToString[reply.Rcode]
			for _, rr := range reply.Answer {
				got += " " + mdns.Field(rr, 1)
			}
			switch {
			case got == allowed[1]:
				delete(pending, name)
			case got != allowed[0]:
				t.Fatalf("%s: got %s, neither %s nor %s", name, got, allowed[0], allowed[1])
			case time.Now().After(deadline):
				t.Fatalf("%s: still %s after %s", name, got, time.Since(changed).Round(time.Millisecond))
			}
		}
	}
	t.Logf("all is right %s after the change", time.Since(changed).Round(10*time.Millisecond))
}

// A DNSSEC-validating resolver accepts the unsigned zone only if it is configured as insecure.
func TestValidatingResolverRequiresDomainInsecure(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	r := newResolverFixture(t)
	host, port, _ := strings.Cut(r.address, ":")
	// keeps all queries on this machine
	rootStub := fmt.Sprintf("stub-zone:\n\tname: \".\"\n\tstub-addr: %s@%s\n\tstub-prime: no", host, port)
	validating := []string{
		"trust-anchor-signaling: no",
		`module-config: "validator iterator"`,
		`trust-anchor: "example.com. DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D"`,
	}
	insecure := append(slices.Clip(validating), `domain-insecure: "`+strings.TrimSuffix(zoneOrigin, ".")+`"`)
	for want, extra := range map[int][]string{mdns.RcodeSuccess: insecure, mdns.RcodeServerFailure: validating} {
		resolver := servers.StartResolver(t, servers.Unbound, r.address, zoneOrigin,
			servers.DownstreamConfig{Cache: true, NoWait: true, Extra: append(extra, rootStub)})
		query := newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA)
		query.SetEdns0(1232, true)
		client := mdns.Client{Timeout: 10 * time.Second}
		reply, _, err := client.Exchange(query, resolver.Address)
		if err != nil || reply.Rcode != want || reply.AuthenticatedData || want == mdns.RcodeSuccess && len(reply.Answer) != 1 {
			t.Errorf("want %s, got %v, %v", mdns.RcodeToString[want], reply, err)
		}
	}
}
