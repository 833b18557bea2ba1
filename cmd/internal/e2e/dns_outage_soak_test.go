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

const minEndpointEvents = 1000

// applyRandomEvent makes one random change to a pod, and returns the number of EndpointSlice writes.
func (p *fakeEndpoints) applyRandomEvent(r *rand.Rand) int {
	ordinal := r.IntN(len(p.pods))
	pod := &p.pods[ordinal]
	switch kind := r.IntN(10); {
	case kind == 0: // the pod is deleted and not replaced yet
		pod.address = ""
	case kind == 1: // readiness flips; peers must still resolve the pod
		pod.unready = !pod.unready
	case kind <= 3 && pod.address != "": // the replacement appears while the old pod is terminating
		endpoint, terminating := p.buildEndpoint(ordinal), true
		endpoint.Conditions = discoveryv1.EndpointConditions{Terminating: &terminating}
		p.terminating = &endpoint
		p.assignNewPod(ordinal)
		p.updateEndpointSlice(endpointSlicesPerCluster)
		p.updateEndpointSlice(ordinal % endpointSlicesPerCluster)
		return 2
	default:
		p.assignNewPod(ordinal)
	}
	p.updateEndpointSlice(ordinal % endpointSlicesPerCluster)
	return 1
}

// restoreAllPods gives every replica exactly one pod.
func (p *fakeEndpoints) restoreAllPods() {
	p.terminating = nil
	for ordinal := range p.pods {
		if p.pods[ordinal].address == "" {
			p.assignNewPod(ordinal)
		}
	}
	for i := range endpointSlicesPerCluster + 1 {
		p.updateEndpointSlice(i)
	}
}

// More than a thousand random events occur while the API servers are stopped and started in turn. The records of a stopped cluster are
// preserved, and in the end no record is missing or spurious.
func TestDNSRecordsSurviveAPIServerOutages(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t)
	n := newBINDDeployment(t, h, "random", 6)
	clusters := n.createFakeEndpoints()
	targets := n.startDNSServeAndSync()
	addresses := []string{targets[0].address, targets[1].address}
	eventually(t, "initial DNS records", func() string { return n.diffServedRecords(n.expectedZoneRecords(), addresses...) })
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	var over atomic.Bool
	done := make(chan int)
	go func() { done <- n.generateRandomEvents(clusters, rand.New(rand.NewPCG(seed, 1)), &over) }()
	for _, cluster := range clusterNames {
		n.checkRecordsDuringOutage(clusters[cluster], addresses)
	}
	over.Store(true)
	t.Logf("%d events", <-done)
	for _, p := range clusters {
		p.restoreAllPods()
	}
	want := n.expectedZoneRecords()
	eventually(t, "DNS records after all events", func() string { return n.diffServedRecords(want, addresses...) })
	n.expectZoneMatches(want, addresses)
	n.checkRecordOfMissingPod(clusters["use1"], addresses)
}

// generateRandomEvents changes the clusters that are not locked, until stop is set and minEndpointEvents is reached.
func (n *bindDeployment) generateRandomEvents(clusters map[string]*fakeEndpoints, r *rand.Rand, stop *atomic.Bool) int {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	events := 0
	for (!stop.Load() || events < minEndpointEvents) && !n.t.Failed() {
		if p := clusters[clusterNames[r.IntN(len(clusterNames))]]; p.TryLock() {
			events += p.applyRandomEvent(r)
			p.Unlock()
		}
		<-tick.C
	}
	return events
}

// checkRecordsDuringOutage stops a cluster's API server for a while, and checks that its last known records are still served.
func (n *bindDeployment) checkRecordsDuringOutage(p *fakeEndpoints, addresses []string) {
	n.t.Helper()
	p.Lock()
	defer p.Unlock()
	p.restoreAllPods()
	want := n.expectedReplicaRecords(p.cluster)
	diff := func() string { return n.diffServedRecords(want, addresses...) }
	eventually(n.t, "DNS records of "+p.cluster+" before its outage", diff)
	n.sandbox.mustRunSandboxCLI(n.t, "stop", p.cluster, "--name", n.sandbox.name)
	if lost := diff(); lost != "" {
		n.t.Errorf("while %s is stopped: %s", p.cluster, lost)
	}
	time.Sleep(time.Second) // the absence of changes produces no event to wait for
	if lost := diff(); lost != "" {
		n.t.Errorf("while %s is stopped: %s", p.cluster, lost)
	}
	n.sandbox.mustRunSandboxCLI(n.t, "start", p.cluster, "--name", n.sandbox.name)
	eventually(n.t, p.cluster+" answers", func() string {
		_, err := n.sandbox.clients[p.cluster].DiscoveryV1().EndpointSlices(n.settings.Name).List(n.t.Context(), metav1.ListOptions{})
		if err != nil {
			return err.Error()
		}
		return ""
	})
	for ordinal := range p.pods { // the cluster returns with new addresses
		p.replacePod(ordinal)
	}
}

// checkRecordOfMissingPod checks that `dns serve` returns no address for a replica without a pod. The external zone keeps the last
// address, because a negative answer from it might be cached for a long time.
func (n *bindDeployment) checkRecordOfMissingPod(p *fakeEndpoints, addresses []string) {
	n.t.Helper()
	last, name := p.pods[0].address, n.replicaDNSName(p.cluster, 0)
	p.pods[0].address = ""
	p.updateEndpointSlice(0)
	rest := n.expectedZoneRecords()[p.cluster+"."+n.dnsZone()]
	if len(strings.Fields(rest)) != len(p.pods)-1 || slices.Contains(strings.Fields(rest), last) {
		n.t.Fatalf("the cluster reports %q after %s was removed", rest, last)
	}
	eventually(n.t, fmt.Sprintf("%s without %s", p.cluster, last), func() string {
		return n.diffServedRecords(map[string]string{p.cluster + "." + n.dnsZone(): rest}, addresses...)
	})
	if d := n.diffServedRecords(map[string]string{name: ""}, addresses[0]); d != "" {
		n.t.Error(d)
	}
	if d := n.diffServedRecords(map[string]string{name: last}, addresses[1]); d != "" {
		n.t.Error(d)
	}
}
