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
)

const topologyText = `apiVersion: quorate.dev/v1alpha1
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

func topology(t testing.TB, edit ...string) *regions.Topology {
	t.Helper()
	parsed, problems := regions.Parse([]byte(strings.NewReplacer(edit...).Replace(topologyText)), "topology.yaml")
	if len(problems.Errors()) > 0 {
		t.Fatal(problems)
	}
	return parsed
}

const silence = 3 * time.Second

// clusters is a Source that the test controls.
type clusters struct {
	mu       gosync.Mutex
	topology *regions.Topology
	pods     map[regions.ReplicaID]string // replica → IP address
	unread   []string
	silent   []string
	missing  error
	changed  chan struct{}
	asked    int                          // number of calls to Silent
	truth    map[regions.ReplicaID]string // copied into pods by each probe
}

func newClusters(t *regions.Topology) *clusters {
	c := &clusters{topology: t, pods: map[regions.ReplicaID]string{}, changed: make(chan struct{})}
	for i, r := range t.Replicas() {
		c.pods[r.ID] = fmt.Sprintf("10.0.%d.%d", i/250, i%250+1)
	}
	return c
}

func (c *clusters) Wanted(silent []string) (dns.Wanted, <-chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.missing != nil {
		return dns.Wanted{}, c.changed, c.missing
	}
	return dns.WantedOf(c.topology, nil, c.endpoints(), slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.unread, silent))))),
		c.changed, nil
}

func (c *clusters) endpoints() []dns.Endpoint {
	var out []dns.Endpoint
	for id, ip := range c.pods {
		out = append(out, dns.Endpoint{Replica: id, PodUID: ip, IPs: []string{ip}})
	}
	return out
}

// Silent catches up with livePods, and takes unreachableProbeDelay if a cluster is unreachable.
func (c *clusters) Silent(ctx context.Context) []string {
	c.mu.Lock()
	c.asked++
	silent := slices.Clone(c.silent)
	maps.Copy(c.pods, c.truth)
	c.mu.Unlock()
	if len(silent) > 0 {
		select {
		case <-time.After(silence):
		case <-ctx.Done():
		}
	}
	return silent
}

func (c *clusters) alter(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

func id(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}
