package sync_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	gosync "sync"
	"testing"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const topologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: generic
  base: ./base
  dns: {zone: bank.example.com, ttl: 5s}
  regions:
    - {name: east, clusters: [{name: e1, pools: {bank: 20}}]}
    - {name: west, clusters: [{name: w1, pools: {bank: 3}}]}
    - {name: north, clusters: [{name: n1, pools: {bank: 3}}]}
`

func mustParseTopology(t testing.TB, replacements ...string) *regions.Topology {
	t.Helper()
	parsed, problems := load.Parse([]byte(strings.NewReplacer(replacements...).Replace(topologyYAML)), "topology.yaml")
	if len(problems.Errors()) > 0 {
		t.Fatal(problems)
	}
	return parsed
}

const unreachableProbeDelay = 3 * time.Second

// fakeSource is a Source that the test controls.
type fakeSource struct {
	mu          gosync.Mutex
	topology    *regions.Topology
	pods        map[regions.ReplicaID]string // replica → IP address
	unread      []string
	unreachable []string
	notReadyErr error
	changed     chan struct{}
	probes      int                          // number of calls to Silent
	livePods    map[regions.ReplicaID]string // copied into pods by each probe
}

func newFakeSource(t *regions.Topology) *fakeSource {
	c := &fakeSource{topology: t, pods: map[regions.ReplicaID]string{}, changed: make(chan struct{})}
	for i, r := range t.Replicas() {
		c.pods[r.ID] = fmt.Sprintf("10.0.%d.%d", i/250, i%250+1)
	}
	return c
}

func (c *fakeSource) DesiredRecords(unreachable []string) (dns.DesiredZone, <-chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.notReadyErr != nil {
		return dns.DesiredZone{}, c.changed, c.notReadyErr
	}
	return dns.NewDesiredZone(c.topology, nil, c.endpoints(), slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.unread,
			unreachable))))),
		c.changed, nil
}

func (c *fakeSource) endpoints() []dns.Endpoint {
	var out []dns.Endpoint
	for id, ip := range c.pods {
		out = append(out, dns.Endpoint{Replica: id, PodUID: ip, IPs: []string{ip}})
	}
	return out
}

// UnreachableClusters catches up with livePods, and takes unreachableProbeDelay if a cluster is unreachable.
func (c *fakeSource) UnreachableClusters(ctx context.Context) []string {
	c.mu.Lock()
	c.probes++
	unreachable := slices.Clone(c.unreachable)
	maps.Copy(c.pods, c.livePods)
	c.mu.Unlock()
	if len(unreachable) > 0 {
		select {
		case <-time.After(unreachableProbeDelay):
		case <-ctx.Done():
		}
	}
	return unreachable
}

func (c *fakeSource) mutateAndNotify(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

func replicaID(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}
