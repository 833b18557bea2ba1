package sync_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/rfc2136"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

func newRFC2136Provider(t *testing.T, p *servers.TestServer) dns.Provider {
	t.Helper()
	key, _, err := rfc2136.ReadKeyFile(os.DirFS(filepath.Dir(p.KeyFile)), filepath.Base(p.KeyFile), p.Key.Name)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := rfc2136.Open(rfc2136.Config{Server: p.Address, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	return opened
}

// startWriterForPrimary runs a writer for the server's zone until the test ends.
func startWriterForPrimary(t *testing.T, source *fakeSource, p *servers.TestServer) *sync.Writer {
	t.Helper()
	writer, err := sync.New(sync.Config{
		Source: source, Targets: []sync.Target{{Server: p.Address, Zone: p.Zone, Provider: newRFC2136Provider(t, p)}},
		Now: time.Now, Random: func() float64 {
			return 0.5
		}, Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runInBackground(t, writer))
	return writer
}

// waitForAddress waits until the server resolves name to exactly ip.
func waitForAddress(t *testing.T, p *servers.TestServer, name, ip string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for {
		answer, err := query.Client{}.LookupAddresses(ctx, p.Address, name)
		if err == nil {
			err = answer.VerifyAddresses(netip.MustParseAddr(ip))
		}
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s does not become %s: %v", name, ip, err)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

func newSourceForZone(t *testing.T, p *servers.TestServer) *fakeSource {
	return newFakeSource(mustParseTopology(t, "bank.example.com", strings.TrimSuffix(p.Zone, "."), "bank: 20", "bank: 3"))
}

// The test measures 300 changes until a real BIND serves each. The bound is loose because other tests run in parallel.
func TestWriterLatencyWithBIND(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	t.Parallel()
	p := servers.Start(t, servers.BIND, servers.Config{})
	source := newSourceForZone(t, p)
	writer := startWriterForPrimary(t, source, p)
	replicas := source.topology.Replicas()
	for _, r := range replicas {
		waitForAddress(t, p, dns.ReplicaName(source.topology, r.ID), source.pods[r.ID])
	}
	var took []time.Duration
	for i := range 300 {
		replica, ip := replicas[i%len(replicas)].ID, fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)
		start := time.Now()
		source.mutateAndNotify(func() { source.pods[replica] = ip })
		waitForAddress(t, p, dns.ReplicaName(source.topology, replica), ip)
		took = append(took, time.Since(start))
	}
	slices.Sort(took)
	p50, p99 := took[len(took)/2], took[len(took)*99/100]
	t.Logf("change → right answer of BIND: p50 %v, p99 %v, of %d changes", p50.Round(time.Millisecond), p99.Round(time.Millisecond),
		len(took))
	if p50 > 2*time.Second {
		t.Errorf("half of the changes took longer than %v", p50)
	}
	if z := writer.Status().Zones[0]; z.Conflicts+z.Failures > 0 || z.Err != nil {
		t.Errorf("status %+v", z)
	}
}

// Two leaders alternate in seeing changes first, and BIND restarts midway. The zone must converge, never revert to an old address, and
// keep foreign records.
func TestConcurrentWritersWithBIND(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	t.Parallel()
	p := servers.Start(t, servers.BIND, servers.Config{Records: []string{"www 60 A 192.0.2.80"}})
	sources := []*fakeSource{newSourceForZone(t, p), newSourceForZone(t, p)}
	var writers []*sync.Writer
	for _, source := range sources {
		writers = append(writers, startWriterForPrimary(t, source, p))
	}
	replicas := sources[0].topology.Replicas()
	for i := range 150 {
		replica, ip := replicas[i%len(replicas)].ID, fmt.Sprintf("10.2.%d.%d", i/250, i%250+1)
		for _, source := range sources {
			source.mutateAndNotify(func() { source.livePods = map[regions.ReplicaID]string{replica: ip} })
		}
		for n := range sources {
			source := sources[(i+n)%2]
			source.mutateAndNotify(func() { source.pods[replica] = ip })
			time.Sleep(time.Duration(i%4) * 30 * time.Millisecond)
		}
		if i == 75 {
			p.Restart(t)
		}
	}
	for _, r := range replicas {
		waitForAddress(t, p, dns.ReplicaName(sources[0].topology, r.ID), sources[0].pods[r.ID])
	}
	waitForAddress(t, p, "www."+p.Zone, "192.0.2.80")
	waitForStableZone(t, p, sources[0])
	assertNoAddressWrittenTwice(t, p)
	for i, w := range writers {
		z := w.Status().Zones[0]
		t.Logf("writer %d: %d sets written, %d conflicts, %d failures", i, z.Changed, z.Conflicts, z.Failures)
	}
}

// waitForStableZone waits until the zone has the desired records and its serial stops changing.
func waitForStableZone(t *testing.T, p *servers.TestServer, source *fakeSource) {
	t.Helper()
	provider := newRFC2136Provider(t, p)
	target := sync.Target{Server: p.Address, Zone: p.Zone, Provider: provider}
	wanted, _, _ := source.DesiredRecords(nil)
	var before uint32
	deadline := time.Now().Add(20 * time.Second)
	for stableReads := 0; stableReads < 3; {
		plan := sync.Read(t.Context(), target, wanted).Plan(wanted, dns.Options{})[0]
		if plan.Err == nil && len(plan.Sets) == 0 && len(plan.Edited) == 0 && plan.Serial == before {
			stableReads++
		} else {
			stableReads = 0
		}
		before = plan.Serial
		if time.Now().After(deadline) {
			t.Fatalf("the zone is not settled: %v, %+v", plan.Err, plan.Sets)
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// assertNoAddressWrittenTwice checks BIND's journal for a replica that got the same address twice.
func assertNoAddressWrittenTwice(t *testing.T, p *servers.TestServer) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "named-journalprint", "zone0.jnl")
	cmd.Dir = p.Dir
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	added := map[string]int{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line) // add NAME TTL IN A ADDRESS
		if len(fields) == 6 && fields[0] == "add" && fields[4] == "A" && strings.HasPrefix(fields[1], "bank-") {
			added[fields[1]+" "+fields[5]]++
		}
	}
	if len(added) < 150 {
		t.Errorf("BIND's journal tells of %d addresses", len(added))
	}
	for what, times := range added {
		if times > 1 {
			t.Errorf("%s was written %d times", what, times)
		}
	}
}
