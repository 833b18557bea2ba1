package sync_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	gosync "sync"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/sync"
)

// fakeDNSServer is an in-memory zone that records requests and can be made to fail.
type fakeDNSServer struct {
	*dnstest.Zone
	mu           gosync.Mutex
	down         error
	reads        []time.Time
	applied      []string // names, in order
	beforeApply  func(sets []dns.ChangeSet)
	history      map[string][]string // values of A sets, by name
	attempts     int
	lostReplyErr error // returned once, after the changes are applied
	overtaken    bool  // the next change is overwritten before it is verified
}

func newFakeDNSServer(t testing.TB, origin string, sets ...dns.RecordSet) *fakeDNSServer {
	t.Helper()
	zone, err := dnstest.NewZone(origin, sets...)
	if err != nil {
		t.Fatal(err)
	}
	return &fakeDNSServer{Zone: zone, history: map[string][]string{}}
}

func (s *fakeDNSServer) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	s.mu.Lock()
	s.reads, s.attempts = append(s.reads, time.Now()), s.attempts+1
	down := s.down
	s.mu.Unlock()
	if down != nil {
		return dns.Snapshot{}, down
	}
	return s.Zone.Read(ctx, zone, names)
}

func (s *fakeDNSServer) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	s.mu.Lock()
	down, before := s.down, s.beforeApply
	s.attempts++
	s.mu.Unlock()
	if down != nil {
		return nil, down
	}
	if before != nil {
		before(sets)
	}
	results, err := s.Zone.Apply(ctx, zone, sets)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range results {
		if r.Err != nil {
			continue
		}
		s.applied = append(s.applied, r.Name)
		for _, c := range sets[i].Changes {
			if c.Type == dns.TypeA {
				s.history[c.Name] = append(s.history[c.Name], strings.Join(c.After, " "))
			}
		}
	}
	if s.overtaken {
		s.overtaken = false
		results[0].Err = &dns.ConcurrentUpdateError{Change: sets[0].Changes[0]}
	}
	if s.lostReplyErr != nil {
		err, s.lostReplyErr = s.lostReplyErr, nil
		return nil, err
	}
	return results, err
}

// requestCounts returns the number of reads, and of all requests.
func (s *fakeDNSServer) requestCounts() (reads, attempts int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.reads), s.attempts
}

func (s *fakeDNSServer) setFailure(down error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = down
}

// testingT is implemented by both testing and rapid tests.
type testingT interface {
	Context() context.Context
	Fatal(args ...any)
}

// addressesOf returns the values of a name's A records, separated by spaces.
func (s *fakeDNSServer) addressesOf(t testingT, name string) string {
	snapshot, err := s.Zone.Read(t.Context(), zoneNameOf(s), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, set := range snapshot.Sets {
		if set.Name == dns.Canonical(name) && set.Type == dns.TypeA {
			return strings.Join(set.Values, " ")
		}
	}
	return ""
}

func zoneNameOf(*fakeDNSServer) string { return "bank.example.com." }

// writerFixture holds the fakes for a writer that runs in virtual time.
type writerFixture struct {
	*testing.T
	source  *fakeSource
	servers []*fakeDNSServer
	targets []sync.Target // in addition to servers
	log     *strings.Builder
}

// loggedWarnings returns the warnings without timestamps.
func (r *writerFixture) loggedWarnings() string {
	var out strings.Builder
	for line := range strings.Lines(r.log.String()) {
		if _, message, ok := strings.Cut(line, "level=WARN "); ok {
			out.WriteString(message)
		}
	}
	return out.String()
}

func (r *writerFixture) newWriter(elector sync.Elector, options dns.Options) *sync.Writer {
	r.Helper()
	c := sync.Config{
		Source: r.source, Elector: elector, Options: options, Now: time.Now, Random: func() float64 {
			return 0.5
		}, Targets: slices.Clone(r.targets),
		Log: slog.New(slog.NewTextHandler(&lockedWriter{to: r.log}, nil)),
	}
	for i, s := range r.servers {
		c.Targets = append(c.Targets, sync.Target{Server: fmt.Sprintf("ns%d:53", i), Zone: zoneNameOf(s), Provider: s})
	}
	w, err := sync.New(c)
	if err != nil {
		r.Fatal(err)
	}
	return w
}

type lockedWriter struct {
	mu gosync.Mutex
	to *strings.Builder
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(p)
}

func withRunningWriter(t *testing.T, servers int, edit func(*writerFixture), body func(r *writerFixture, w *sync.Writer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &writerFixture{T: t, source: newFakeSource(mustParseTopology(t)), log: &strings.Builder{}}
		for range servers {
			r.servers = append(r.servers, newFakeDNSServer(t, "bank.example.com."))
		}
		if edit != nil {
			edit(r)
		}
		w := r.newWriter(nil, dns.Options{})
		defer runInBackground(t, w)()
		synctest.Wait()
		body(r, w)
	})
}

// runInBackground runs a writer until the returned function is called.
func runInBackground(t *testing.T, w *sync.Writer) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// advanceTime advances virtual time, and waits for all goroutines to block.
func advanceTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
