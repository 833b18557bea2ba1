package rfc2136_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
)

const compatZone = servers.DefaultZone

// compatTest runs one case against one DNS server. Assertions about the zone use dig, not the publisher.
type compatTest struct {
	*testing.T
	*servers.TestServer
	note func(format string, args ...any) // records server-specific behaviour
}

// compatCase is one row of the compatibility matrix.
type compatCase struct {
	name  string
	cfg   servers.Config
	kinds []servers.Kind // defaults to all servers that support DNS UPDATE
	test  func(*compatTest)
}

func allCompatCases() []compatCase {
	return slices.Concat(updateCases(), refusalCases(), scaleCases(), edgeCases(), outageCases())
}

// TestServerCompatibilityMatrix tests the publisher against every server, and prints a table of results and server-specific behaviour.
func TestServerCompatibilityMatrix(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	table := &compatResults{cells: map[string]string{}}
	t.Run("cells", func(t *testing.T) {
		for _, r := range allCompatCases() {
			kinds := r.kinds
			if len(kinds) == 0 {
				kinds = servers.UpdatableKinds()
			}
			for _, kind := range kinds {
				t.Run(r.name+"/"+string(kind), func(t *testing.T) {
					t.Parallel()
					table.runCase(t, r, kind)
				})
			}
		}
	})
	t.Logf("the publisher against real servers:\n%s", table)
	if path := os.Getenv(matrixFileEnvVar); path != "" {
		if err := os.WriteFile(path, []byte(table.String()), 0o600); err != nil {
			t.Error(err)
		}
	}
}

// matrixFileEnvVar names a file for the table, because test runners hide the logs of passing tests.
const matrixFileEnvVar = "QUORATE_MATRIX"

type compatResults struct {
	mu    sync.Mutex
	cells map[string]string
}

func (m *compatResults) runCase(t *testing.T, r compatCase, kind servers.Kind) {
	var notes []string
	t.Cleanup(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		outcome := "ok"
		if t.Failed() {
			outcome = "FAIL"
		}
		m.cells[r.name+string(kind)] = strings.Join(append([]string{outcome}, notes...), ": ")
	})
	r.test(&compatTest{T: t, TestServer: servers.Start(t, kind, r.cfg), note: func(format string, args ...any) {
		notes = append(notes, fmt.Sprintf(format, args...))
	}})
}

// String formats the table.
func (m *compatResults) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	lines := [][]string{{"case", "BIND", "Knot", "PowerDNS"}}
	for _, r := range allCompatCases() {
		line := []string{r.name}
		for _, kind := range servers.UpdatableKinds() {
			text, ok := m.cells[r.name+string(kind)]
			if !ok {
				text = "-"
			}
			line = append(line, text)
		}
		lines = append(lines, line)
	}
	widths := make([]int, len(lines[0]))
	for _, line := range lines {
		for i, text := range line {
			widths[i] = max(widths[i], len(text))
		}
	}
	var out strings.Builder
	for _, line := range lines {
		var padded strings.Builder
		for i, text := range line {
			fmt.Fprintf(&padded, "%-*s  ", widths[i], text)
		}
		out.WriteString(strings.TrimRight(padded.String(), " ") + "\n")
	}
	return out.String()
}

func (c *compatTest) newPublisher(change ...func(*rfc2136.Config)) *rfc2136.Publisher {
	c.Helper()
	return newPublisherForServer(c.T, c.TestServer, change...)
}

func newPublisherForServer(t *testing.T, p *servers.TestServer, change ...func(*rfc2136.Config)) *rfc2136.Publisher {
	t.Helper()
	key, _, err := rfc2136.ReadKeyFile(os.DirFS(p.Dir), filepath.Base(p.KeyFile), "")
	if err != nil {
		t.Fatal(err)
	}
	cfg := rfc2136.Config{Server: p.Address, Key: key, Timeout: 5 * time.Second}
	for _, c := range change {
		c(&cfg)
	}
	opened, err := rfc2136.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return opened
}

// applyAndCollectErrors returns the errors by name.
func (c *compatTest) applyAndCollectErrors(p *rfc2136.Publisher, sets ...dns.ChangeSet) map[string]error {
	c.Helper()
	results, err := p.Apply(c.Context(), compatZone, sets)
	if err != nil {
		c.Fatalf("Apply: %v", err)
	}
	if len(results) != len(sets) {
		c.Fatalf("%d results for %d change sets", len(results), len(sets))
	}
	failed := map[string]error{}
	for i, r := range results {
		if r.Name != sets[i].Name {
			c.Fatalf("result %d is of %s, want %s", i, r.Name, sets[i].Name)
		}
		if r.Err != nil {
			failed[r.Name] = r.Err
		}
	}
	return failed
}

func (c *compatTest) mustApply(p *rfc2136.Publisher, sets ...dns.ChangeSet) {
	c.Helper()
	for name, err := range c.applyAndCollectErrors(p, sets...) {
		c.Fatalf("%s: %v", name, err)
	}
}

func (c *compatTest) mustReadZone(p *rfc2136.Publisher) dns.Snapshot {
	c.Helper()
	snapshot, err := p.Read(c.Context(), compatZone, nil)
	if err != nil {
		c.Fatalf("Read: %v", err)
	}
	if snapshot.Unread != "" {
		c.Fatalf("the zone was read incompletely: %s", snapshot.Unread)
	}
	return snapshot
}

func recordSet(name string, rtype dns.Type, ttl int, values ...string) dns.RecordSet {
	return dns.RecordSet{Name: dns.Canonical(name + "." + compatZone), Type: rtype, TTL: ttl, Values: values}
}

func createWithOwnership(name string, sets ...dns.RecordSet) dns.ChangeSet {
	owner := dns.OwnershipRecordName(name + "." + compatZone)
	changeSet := dns.ChangeSet{Name: dns.Canonical(name + "." + compatZone), Fresh: true}
	for _, s := range append(sets, dns.RecordSet{
		Name: owner, Type: "TXT", TTL: 60, Values: []string{`"v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=use1"`},
	}) {
		changeSet.Changes = append(changeSet.Changes, dns.Change{
			Action: dns.Create, Name: s.Name, Type: s.Type, After: s.Values,
			TTL: s.TTL,
		})
	}
	return changeSet
}

func createAddress(name, ip string) dns.ChangeSet {
	return createWithOwnership(name, recordSet(name, dns.TypeA, 10, ip))
}

// updateRecordSet returns a change set that replaces a set's values, or deletes the set if there are none.
func updateRecordSet(before dns.RecordSet, after ...string) dns.ChangeSet {
	c := dns.Change{Action: dns.Update, Name: before.Name, Type: before.Type, Before: before.Values, After: after, TTL: before.TTL}
	if len(after) == 0 {
		c.Action, c.TTL = dns.Delete, 0
	}
	return dns.ChangeSet{Name: before.Name, Changes: []dns.Change{c}}
}

func TestProviderContractOnRealServers(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	for _, kind := range servers.UpdatableKinds() {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			dnstest.Contract(t, func(t *testing.T) dns.Provider {
				return newPublisherForServer(t, servers.Start(t, kind, servers.Config{Zone: dnstest.Origin}))
			})
		})
	}
}
