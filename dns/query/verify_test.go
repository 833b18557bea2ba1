package query_test

import (
	"net/netip"
	"strings"
	"testing"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/query"
)

func TestVerifyRejectsDifferentAddress(t *testing.T) {
	answer, err := query.Client{}.LookupAddresses(t.Context(), startStaticDNSServer(t, true, mdns.RcodeSuccess,
		replicaName+" 10 A 10.1.0.9"), replicaName)
	if err != nil {
		t.Fatal(err)
	}
	if err := answer.VerifyAddresses(netip.MustParseAddr("10.1.0.4")); err == nil || !strings.Contains(err.Error(), "10.1.0.9") ||
		!strings.Contains(err.Error(), "10.1.0.4") {
		t.Errorf("got %v", err)
	}
}

// The test also checks that queries always use EDNS, and set the RD bit only for resolvers.
func TestAuthoritativeRequiresAABitOnBothFamilies(t *testing.T) {
	for _, cached := range []uint16{mdns.TypeA, mdns.TypeAAAA} {
		for _, recursive := range []bool{false, true} {
			server := startDNSServer(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) {
				if q.RecursionDesired != recursive || q.IsEdns0() == nil {
					t.Errorf("recursive %t: asked with %s", recursive, q)
				}
				reply := new(mdns.Msg).SetReply(q)
				reply.Authoritative = q.Question[0].Qtype != cached
				_ = w.WriteMsg(reply)
			})
			answer, err := query.Client{Recursive: recursive}.LookupAddresses(t.Context(), server, replicaName)
			if err != nil || answer.Authoritative {
				t.Errorf("%s from a cache: got %+v, %v", mdns.TypeToString[cached], answer, err)
			}
		}
	}
}
