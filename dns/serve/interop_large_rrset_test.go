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
func TestBINDTransfersRegionExceedingRRSetLimit(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	key := servers.NewKey("transfer.", "hmac-sha256")
	keyBytes, err := base64.StdEncoding.DecodeString(key.Secret)
	if err != nil {
		t.Fatal(err)
	}
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	pods := func(n int, first string) []discoveryv1.Endpoint {
		out := []discoveryv1.Endpoint{newSliceEndpoint("bank-0", "a"+first, first)}
		for i := 1; i < n; i++ {
			out = append(out, newSliceEndpoint(fmt.Sprintf("bank-%d", i), fmt.Sprint(i), fmt.Sprintf("10.2.0.%d", i)))
		}
		return out
	}
	use1.addEndpoints(t, "slice", pods(dns.MaxRecordsPerSet, "10.1.0.1")...)
	topology := bankTopology()
	topology.Spec.Regions[0].Clusters[0].Replicas = dns.MaxRecordsPerSet + 1
	following := servers.DownstreamConfig{Key: key, Address: servers.FreeAddress(t), Extra: fastRefreshOptions[servers.BIND]}
	p := &restartablePrimary{address: servers.FreeAddress(t), config: serve.Config{
		Topology: topology, Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Now: time.Now,
		Ports: []dns.Port{{Name: "sql", Number: 26257}},
		Transfers: serve.Transfers{
			Keys:     []serve.Key{{Name: key.Name, Algorithm: key.Algorithm, Secret: keyBytes}},
			NotifyTo: []serve.NotifyTarget{{Address: following.Address, Key: key.Name}},
		},
	}}
	p.start(t)
	t.Cleanup(func() { p.stop() })
	secondary := servers.StartSecondary(t, servers.BIND, p.address, zoneOrigin, following)
	waitForSecondarySync(t, p, secondary.Address, "10.1.0.1", time.Minute)
	use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", pods(dns.MaxRecordsPerSet+1, "10.1.0.2")...))
	waitForSecondarySync(t, p, secondary.Address, "10.1.0.2", time.Minute)
}
