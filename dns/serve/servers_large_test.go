package serve_test

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

// BIND rejects the whole zone if one RRset has too many records.
func TestBINDFollowsALargeRegion(t *testing.T) {
	servers.Needed(t)
	key := servers.NewKey("transfer.", "hmac-sha256")
	octets, err := base64.StdEncoding.DecodeString(key.Secret)
	if err != nil {
		t.Fatal(err)
	}
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	pods := func(n int, first string) []discoveryv1.Endpoint {
		out := []discoveryv1.Endpoint{slicePod("bank-0", "a"+first, first)}
		for i := 1; i < n; i++ {
			out = append(out, slicePod(fmt.Sprintf("bank-%d", i), fmt.Sprint(i), fmt.Sprintf("10.2.0.%d", i)))
		}
		return out
	}
	use1.put(t, "slice", pods(dns.MaxSet, "10.1.0.1")...)
	topology := bank()
	topology.Spec.Regions[0].Clusters[0].Replicas = dns.MaxSet + 1
	following := servers.Following{Key: key, Address: servers.FreeAddress(t), Extra: quickRefresh[servers.BIND]}
	p := &primary{address: servers.FreeAddress(t), config: serve.Config{
		Topology: topology, Sources: []serve.Source{use1.source(), euw1.source()}, Now: time.Now,
		Ports: []dns.Port{{Name: "sql", Number: 26257}},
		Transfers: serve.Transfers{
			Keys:     []serve.Key{{Name: key.Name, Algorithm: key.Algorithm, Secret: octets}},
			NotifyTo: []serve.NotifyTarget{{Address: following.Address, Key: key.Name}},
		},
	}}
	p.start(t)
	t.Cleanup(func() { p.end() })
	secondary := servers.Secondary(t, servers.BIND, p.address, origin, following)
	follows(t, p, secondary.Address, "10.1.0.1", time.Minute)
	use1.set(t, newSlice("slice", "bank-headless", pods(dns.MaxSet+1, "10.1.0.2")...))
	follows(t, p, secondary.Address, "10.1.0.2", time.Minute)
}
