//go:build soak

package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const eventsAtLeast = 1000

// happens makes one random change to a pod, and returns the number of EndpointSlice writes.
func (p *played) happens(r *rand.Rand) int {
	ordinal := r.IntN(len(p.pods))
	pod := &p.pods[ordinal]
	switch kind := r.IntN(10); {
	case kind == 0: // the pod is deleted and not replaced yet
		pod.address = ""
	case kind == 1: // readiness flips; peers must still resolve the pod
		pod.unready = !pod.unready
	case kind <= 3 && pod.address != "": // the replacement appears while the old pod is terminating
		ends, terminating := p.endpoint(ordinal), true
		ends.Conditions = discoveryv1.EndpointConditions{Terminating: &terminating}
		p.ending = &ends
		p.renew(ordinal)
		p.write(slicesOfCluster)
		p.write(ordinal % slicesOfCluster)
		return 2
	default:
		p.renew(ordinal)
	}
	p.write(ordinal % slicesOfCluster)
	return 1
}

// settles gives every replica exactly one pod.
func (p *played) settles() {
	p.ending = nil
	for ordinal := range p.pods {
		if p.pods[ordinal].address == "" {
			p.renew(ordinal)
		}
	}
	for i := range slicesOfCluster + 1 {
		p.write(i)
	}
}

// More than a thousand random events occur while the API servers are stopped and started in turn. The records of a stopped cluster are
// preserved, and in the end no record is missing or spurious.
func TestNamesThroughOutages(t *testing.T) {
	h := sandbox(t, "stopped")
	t.Parallel()
	h.reserve(t)
	n := newNamed(t, h, "random", 6)
	clusters := n.plays()
	both := n.followers()
	addresses := []string{both[0].address, both[1].address}
	eventually(t, "initial DNS records", func() string { return n.differs(n.truths(), addresses...) })
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	var over atomic.Bool
	done := make(chan int)
	go func() { done <- n.storm(clusters, rand.New(rand.NewPCG(seed, 1)), &over) }()
	for _, cluster := range clusterNames {
		n.outage(clusters[cluster], addresses)
	}
	over.Store(true)
	t.Logf("%d events", <-done)
	for _, p := range clusters {
		p.settles()
	}
	want := n.truths()
	eventually(t, "DNS records after all events", func() string { return n.differs(want, addresses...) })
	n.judge(want, addresses)
	n.goesAway(clusters["use1"], addresses)
}

// storm changes the clusters that are not locked, until stop is set and minEndpointEvents is reached.
func (n *named) storm(clusters map[string]*played, r *rand.Rand, over *atomic.Bool) int {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	events := 0
	for (!over.Load() || events < eventsAtLeast) && !n.t.Failed() {
		if p := clusters[clusterNames[r.IntN(len(clusterNames))]]; p.TryLock() {
			events += p.happens(r)
			p.Unlock()
		}
		<-tick.C
	}
	return events
}

// outage stops a cluster's API server for a while, and checks that its last known records are still served.
func (n *named) outage(p *played, addresses []string) {
	n.t.Helper()
	p.Lock()
	defer p.Unlock()
	p.settles()
	want := n.truth(p.cluster)
	stays := func() string { return n.differs(want, addresses...) }
	eventually(n.t, "DNS records of "+p.cluster+" before its outage", stays)
	n.sandbox.must(n.t, "stop", p.cluster, "--name", n.sandbox.name)
	if lost := stays(); lost != "" {
		n.t.Errorf("while %s is stopped: %s", p.cluster, lost)
	}
	time.Sleep(time.Second) // the absence of changes produces no event to wait for
	if lost := stays(); lost != "" {
		n.t.Errorf("while %s is stopped: %s", p.cluster, lost)
	}
	n.sandbox.must(n.t, "start", p.cluster, "--name", n.sandbox.name)
	eventually(n.t, p.cluster+" answers", func() string {
		_, err := n.sandbox.clients[p.cluster].DiscoveryV1().EndpointSlices(n.settings.Name).List(n.t.Context(), metav1.ListOptions{})
		if err != nil {
			return err.Error()
		}
		return ""
	})
	for ordinal := range p.pods { // the cluster returns with new addresses
		p.moves(ordinal)
	}
}

// goesAway checks that `dns serve` returns no address for a replica without a pod. The external zone keeps the last address, because a
// negative answer from it might be cached for a long time.
func (n *named) goesAway(p *played, addresses []string) {
	n.t.Helper()
	last, name := p.pods[0].address, n.replica(p.cluster, 0)
	p.pods[0].address = ""
	p.write(0)
	rest := n.truths()[p.cluster+"."+n.zone()]
	if len(strings.Fields(rest)) != len(p.pods)-1 || slices.Contains(strings.Fields(rest), last) {
		n.t.Fatalf("the cluster reports %q after %s was removed", rest, last)
	}
	eventually(n.t, fmt.Sprintf("%s without %s", p.cluster, last), func() string {
		return n.differs(map[string]string{p.cluster + "." + n.zone(): rest}, addresses...)
	})
	if d := n.differs(map[string]string{name: ""}, addresses[0]); d != "" {
		n.t.Error(d)
	}
	if d := n.differs(map[string]string{name: last}, addresses[1]); d != "" {
		n.t.Error(d)
	}
}
