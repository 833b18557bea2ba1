package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const (
	measuredAddressChanges = 300 // across all clusters
	dnsServeLatencyTarget  = 50 * time.Millisecond
	dnsSyncLatencyTarget   = 300 * time.Millisecond
	// latencyToleranceFactor allows for the load of the tests that run in parallel.
	latencyToleranceFactor = 10
)

type latencyStats struct {
	mu      sync.Mutex
	samples []time.Duration
	label   string
	target  time.Duration
	tb      testing.TB
}

func (f *latencyStats) addSample(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.samples = append(f.samples, max(d, 0))
}

// reportAndCheckMedian writes the percentiles to the log and to the file named by QUORATE_FIGURES. It fails the test if the median
// exceeds the target times latencyToleranceFactor.
func (f *latencyStats) reportAndCheckMedian() {
	f.tb.Helper()
	if len(f.samples) == 0 {
		f.tb.Fatalf("%s: nothing was measured", f.label)
	}
	slices.Sort(f.samples)
	at := func(percent int) time.Duration { return f.samples[(len(f.samples)-1)*percent/100] }
	line := fmt.Sprintf("%s: %d changes, p50 %s, p99 %s (target: p50 at most %s)", f.label, len(f.samples),
		at(50).Round(100*time.Microsecond), at(99).Round(100*time.Microsecond), f.target)
	f.tb.Log(line)
	if at(50) > latencyToleranceFactor*f.target {
		f.tb.Errorf("%s: the median is more than %d times the target", f.label, latencyToleranceFactor)
	}
	path := os.Getenv("QUORATE_FIGURES")
	if path == "" {
		return
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		f.tb.Fatal(err)
	}
	_, err = io.WriteString(file, line+"\n")
	if err := errors.Join(err, file.Close()); err != nil {
		f.tb.Fatal(err)
	}
}

// watchEventTimes records when a watch delivered each resourceVersion of a cluster's EndpointSlices.
type watchEventTimes struct {
	mu    sync.Mutex
	times map[string]time.Time
}

func (n *bindDeployment) watchEndpointSlices(cluster string) *watchEventTimes {
	n.t.Helper()
	s := &watchEventTimes{times: map[string]time.Time{}}
	stream, err := n.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(n.settings.Name).Watch(n.t.Context(), metav1.ListOptions{})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(stream.Stop)
	go func() {
		for e := range stream.ResultChan() {
			if slice, ok := e.Object.(*discoveryv1.EndpointSlice); ok && e.Type != watch.Deleted {
				s.mu.Lock()
				s.times[slice.ResourceVersion] = time.Now()
				s.mu.Unlock()
			}
		}
	}()
	return s
}

// arrivalTime waits until the watch has delivered a resourceVersion, and returns when that happened.
func (s *watchEventTimes) arrivalTime(t *testing.T, version string) (when time.Time) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for when.IsZero() && !t.Failed() {
		s.mu.Lock()
		when = s.times[version]
		s.mu.Unlock()
		if time.Now().After(deadline) {
			t.Errorf("no event for version %s", version)
		}
		time.Sleep(100 * time.Microsecond)
	}
	return when
}

// waitUntilResolved waits until a server resolves name to exactly this address, and returns the time.
func waitUntilResolved(ctx context.Context, server, name, address string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		if got, err := lookupAddresses(ctx, server, name); err == nil && got == address {
			return time.Now(), nil
		}
		select {
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("%s does not resolve %s to %s", server, name, address)
		case <-tick.C:
		}
	}
}

// measuredDNSServer is a DNS server and its propagation latencies.
type measuredDNSServer struct {
	address string
	*latencyStats
}

func (n *bindDeployment) startDNSServeAndSync() []measuredDNSServer {
	server := n.startQuorate("dns", "serve", "--listen", "127.0.0.1:0")
	address := server.WaitForSubmatch(n.t, regexp.MustCompile(`serving \S+ at (\S+) `))
	n.startDNSSync()
	return []measuredDNSServer{
		{address, &latencyStats{label: "dns serve, from the event to the answer", target: dnsServeLatencyTarget, tb: n.t}},
		{n.primary.Address, &latencyStats{
			label: "dns sync into BIND, from the event to the answer", target: dnsSyncLatencyTarget,
			tb: n.t,
		}},
	}
}

// Latency is measured from the EndpointSlice event to the first correct answer, both for `dns serve` and for BIND behind `dns sync`.
func TestDNSPropagationLatency(t *testing.T) {
	t.Parallel()
	n := newBINDDeployment(t, sharedSandbox(t, "gate-on"), "fast", 6)
	clusters := n.createFakeEndpoints()
	targets := n.startDNSServeAndSync()
	eventually(t, "DNS records on both servers", func() string {
		return n.diffServedRecords(n.expectedZoneRecords(), targets[0].address, targets[1].address)
	})
	var group sync.WaitGroup
	for _, p := range clusters {
		events := n.watchEndpointSlices(p.cluster)
		group.Go(func() {
			for i := range measuredAddressChanges / len(clusters) {
				ordinal := i % len(p.pods)
				version, address := p.replacePod(ordinal)
				n.measurePropagation(events, version, n.replicaDNSName(p.cluster, ordinal), address, targets)
			}
		})
	}
	group.Wait()
	for _, f := range targets {
		f.reportAndCheckMedian()
	}
}

// measurePropagation records how long each server takes to return the new address.
func (n *bindDeployment) measurePropagation(events *watchEventTimes, version, name, address string, all []measuredDNSServer) {
	var group sync.WaitGroup
	for _, f := range all {
		group.Go(func() {
			resolvedAt, err := waitUntilResolved(n.t.Context(), f.address, name, address)
			if err != nil {
				n.t.Error(err)
				return
			}
			// negative if the server answered before the test's own watch saw the event
			f.addSample(resolvedAt.Sub(events.arrivalTime(n.t, version)))
		})
	}
	group.Wait()
}

// diffServedRecords describes how the servers' answers differ from want. It returns "" if they match.
func (n *bindDeployment) diffServedRecords(want map[string]string, addresses ...string) string {
	n.t.Helper()
	var out []string
	for _, address := range addresses {
		got := map[string]string{}
		for name := range want {
			text, err := lookupAddresses(n.t.Context(), address, name)
			if err != nil {
				return err.Error()
			}
			got[name] = text
		}
		if d := diffRecords(want, got); d != "" {
			out = append(out, "at "+address+":\n"+d)
		}
	}
	return strings.Join(out, "\n")
}

// Two `dns sync` processes run without leader election. Each address is written once, no stale address returns, and the zone is stable
// afterwards.
func TestConcurrentDNSSyncsConverge(t *testing.T) {
	t.Parallel()
	n := newBINDDeployment(t, sharedSandbox(t, "gate-on"), "writers", 4)
	clusters := n.createFakeEndpoints()
	n.startDNSSync("--no-lease")
	n.startDNSSync("--no-lease")
	diff := func() string { return n.diffServedRecords(n.expectedZoneRecords(), n.primary.Address) }
	eventually(t, "DNS records", diff)
	before := n.zoneSerial()
	const changes = 40 // per cluster
	var group sync.WaitGroup
	for _, p := range clusters {
		group.Go(func() {
			tick := time.NewTicker(60 * time.Millisecond)
			defer tick.Stop()
			for i := range changes {
				p.replacePod(i % len(p.pods))
				<-tick.C
			}
		})
	}
	group.Wait()
	eventually(t, "DNS records after all changes", diff)
	after := n.zoneSerial()
	// A change affects a replica, its cluster, its region and at most five seeds, with at most one update message each.
	if moved, limit := after-before, uint32(len(clusters)*changes*8); moved > limit {
		t.Errorf("the serial increased by %d; for %d changes, want at most %d", moved, len(clusters)*changes, limit)
	}
	t.Logf("the serial moved by %d for %d changes", after-before, len(clusters)*changes)
	time.Sleep(2 * time.Second) // the absence of changes produces no event to wait for
	if rest := n.zoneSerial(); rest != after {
		t.Errorf("the serial moved from %d to %d although nothing changed: the writers undo each other", after, rest)
	}
	n.expectAddressesWrittenOnce()
}

func (n *bindDeployment) zoneSerial() uint32 {
	n.t.Helper()
	serial, err := n.primary.Serial(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	return serial
}

// expectAddressesWrittenOnce checks in BIND's journal that no replica record was added twice with the same address.
func (n *bindDeployment) expectAddressesWrittenOnce() {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "named-journalprint", "zone0.jnl")
	cmd.Dir = n.primary.Dir
	out, err := subprocess.Output(cmd)
	if err != nil {
		n.t.Fatal(err)
	}
	added := map[string]int{}
	for line := range strings.Lines(out) {
		fields := strings.Fields(line) // add NAME TTL IN A ADDRESS
		if len(fields) == 6 && fields[0] == "add" && fields[4] == "A" && strings.HasPrefix(fields[1], n.settings.Name+"-") {
			added[fields[1]+" "+fields[5]]++
		}
	}
	if len(added) < 12 {
		n.t.Errorf("BIND's journal has %d addresses:\n%s", len(added), out)
	}
	for what, times := range added {
		if times > 1 {
			n.t.Errorf("%s was written %d times", what, times)
		}
	}
}
