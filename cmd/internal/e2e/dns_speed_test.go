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
	changesMeasured = 300 // across all clusters
	serveAim        = 50 * time.Millisecond
	syncAim         = 300 * time.Millisecond
	// looseness allows for the load of the tests that run in parallel.
	looseness = 10
)

type figures struct {
	mu    sync.Mutex
	took  []time.Duration
	what  string
	aim   time.Duration
	tests testing.TB
}

func (f *figures) add(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.took = append(f.took, max(d, 0))
}

// report writes the percentiles to the log and to the file named by QUORATE_FIGURES. It fails the test if the median exceeds the target
// times latencyToleranceFactor.
func (f *figures) report() {
	f.tests.Helper()
	if len(f.took) == 0 {
		f.tests.Fatalf("%s: nothing was measured", f.what)
	}
	slices.Sort(f.took)
	at := func(percent int) time.Duration { return f.took[(len(f.took)-1)*percent/100] }
	line := fmt.Sprintf("%s: %d changes, p50 %s, p99 %s (target: p50 at most %s)", f.what, len(f.took),
		at(50).Round(100*time.Microsecond), at(99).Round(100*time.Microsecond), f.aim)
	f.tests.Log(line)
	if at(50) > looseness*f.aim {
		f.tests.Errorf("%s: the median is more than %d times the target", f.what, looseness)
	}
	path := os.Getenv("QUORATE_FIGURES")
	if path == "" {
		return
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		f.tests.Fatal(err)
	}
	_, err = io.WriteString(file, line+"\n")
	if err := errors.Join(err, file.Close()); err != nil {
		f.tests.Fatal(err)
	}
}

// seen records when a watch delivered each resourceVersion of a cluster's EndpointSlices.
type seen struct {
	mu    sync.Mutex
	times map[string]time.Time
}

func (n *named) watches(cluster string) *seen {
	n.t.Helper()
	s := &seen{times: map[string]time.Time{}}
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

// at waits until the watch has delivered a resourceVersion, and returns when that happened.
func (s *seen) at(t *testing.T, version string) (when time.Time) {
	t.Helper()
	deadline := time.Now().Add(patience)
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

// answered waits until a server resolves name to exactly this address, and returns the time.
func answered(ctx context.Context, server, name, address string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		if got, err := told(ctx, server, name); err == nil && got == address {
			return time.Now(), nil
		}
		select {
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("%s does not resolve %s to %s", server, name, address)
		case <-tick.C:
		}
	}
}

// follower is a DNS server and its propagation latencies.
type follower struct {
	address string
	*figures
}

func (n *named) followers() []follower {
	server := n.start("dns", "serve", "--listen", "127.0.0.1:0")
	address := server.Find(n.t, regexp.MustCompile(`serving \S+ at (\S+) `))
	n.follow()
	return []follower{
		{address, &figures{what: "dns serve, from the event to the answer", aim: serveAim, tests: n.t}},
		{n.primary.Address, &figures{what: "dns sync into BIND, from the event to the answer", aim: syncAim, tests: n.t}},
	}
}

// Latency is measured from the EndpointSlice event to the first correct answer, both for `dns serve` and for BIND behind `dns sync`.
func TestNamesFollowFast(t *testing.T) {
	t.Parallel()
	n := newNamed(t, sandbox(t, "gate-on"), "fast", 6)
	clusters := n.plays()
	both := n.followers()
	eventually(t, "DNS records on both servers", func() string { return n.differs(n.truths(), both[0].address, both[1].address) })
	var group sync.WaitGroup
	for _, p := range clusters {
		events := n.watches(p.cluster)
		group.Go(func() {
			for i := range changesMeasured / len(clusters) {
				ordinal := i % len(p.pods)
				version, address := p.moves(ordinal)
				n.measure(events, version, n.replica(p.cluster, ordinal), address, both)
			}
		})
	}
	group.Wait()
	for _, f := range both {
		f.report()
	}
}

// measure records how long each server takes to return the new address.
func (n *named) measure(events *seen, version, name, address string, all []follower) {
	var group sync.WaitGroup
	for _, f := range all {
		group.Go(func() {
			right, err := answered(n.t.Context(), f.address, name, address)
			if err != nil {
				n.t.Error(err)
				return
			}
			f.add(right.Sub(events.at(n.t, version))) // negative if the server answered before the test's own watch saw the event
		})
	}
	group.Wait()
}

// differs describes how the servers' answers differ from want. It returns "" if they match.
func (n *named) differs(want map[string]string, addresses ...string) string {
	n.t.Helper()
	var out []string
	for _, address := range addresses {
		got := map[string]string{}
		for name := range want {
			text, err := told(n.t.Context(), address, name)
			if err != nil {
				return err.Error()
			}
			got[name] = text
		}
		if d := differences(want, got); d != "" {
			out = append(out, "at "+address+":\n"+d)
		}
	}
	return strings.Join(out, "\n")
}

// Two `dns sync` processes run without leader election. Each address is written once, no stale address returns, and the zone is stable
// afterwards.
func TestTwoWriters(t *testing.T) {
	t.Parallel()
	n := newNamed(t, sandbox(t, "gate-on"), "writers", 4)
	clusters := n.plays()
	n.follow("--no-lease")
	n.follow("--no-lease")
	right := func() string { return n.differs(n.truths(), n.primary.Address) }
	eventually(t, "DNS records", right)
	before := n.serial()
	const changes = 40 // per cluster
	var group sync.WaitGroup
	for _, p := range clusters {
		group.Go(func() {
			tick := time.NewTicker(60 * time.Millisecond)
			defer tick.Stop()
			for i := range changes {
				p.moves(i % len(p.pods))
				<-tick.C
			}
		})
	}
	group.Wait()
	eventually(t, "DNS records after all changes", right)
	after := n.serial()
	// A change affects a replica, its cluster, its region and at most five seeds, with at most one update message each.
	if moved, most := after-before, uint32(len(clusters)*changes*8); moved > most {
		t.Errorf("the serial increased by %d; for %d changes, want at most %d", moved, len(clusters)*changes, most)
	}
	t.Logf("the serial moved by %d for %d changes", after-before, len(clusters)*changes)
	time.Sleep(2 * time.Second) // the absence of changes produces no event to wait for
	if rest := n.serial(); rest != after {
		t.Errorf("the serial moved from %d to %d although nothing changed: the writers undo each other", after, rest)
	}
	n.writtenOnce()
}

func (n *named) serial() uint32 {
	n.t.Helper()
	serial, err := n.primary.Serial(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	return serial
}

// writtenOnce checks in BIND's journal that no replica record was added twice with the same address.
func (n *named) writtenOnce() {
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
