package sync_test

import (
	"context"
	"errors"
	"strings"
	gosync "sync"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/sync"
)

const (
	forwardZone = "bank.example.com."
	reverseZone = "10.in-addr.arpa."
)

// faultyProvider serves a forward and a reverse zone, with injectable failures.
type faultyProvider struct {
	zones map[string]*dnstest.Zone

	mu                 gosync.Mutex
	unreadable         map[string]bool // by zone
	nameErrors         map[string]error
	zoneErrors         map[string]error // returned by Apply
	unconfirmedDeletes bool             // deletions are applied but return an error
	reads              int
	order              []string // names passed to Apply
	dropFirstResult    bool
}

func newFaultyProvider(t *testing.T) *faultyProvider {
	t.Helper()
	p := &faultyProvider{
		zones: map[string]*dnstest.Zone{}, unreadable: map[string]bool{}, nameErrors: map[string]error{},
		zoneErrors: map[string]error{},
	}
	for _, origin := range []string{forwardZone, reverseZone} {
		zone, err := dnstest.NewZone(origin)
		if err != nil {
			t.Fatal(err)
		}
		p.zones[origin] = zone
	}
	return p
}

func (p *faultyProvider) withLock(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *faultyProvider) Caps() dns.Caps { return dns.Caps{} }

func (p *faultyProvider) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reads++
	if p.unreadable[zone] {
		return dns.Snapshot{}, errors.New("the server answers SERVFAIL")
	}
	return p.zones[zone].Read(ctx, zone, names)
}

func (p *faultyProvider) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.zoneErrors[zone]; err != nil {
		return nil, err
	}
	var out []dns.Result
	for _, s := range sets {
		p.order = append(p.order, s.Name)
		if err := p.nameErrors[s.Name]; err != nil {
			out = append(out, dns.Result{Name: s.Name, Err: err})
			continue
		}
		results, err := p.zones[zone].Apply(ctx, zone, []dns.ChangeSet{s})
		if err != nil {
			return nil, err
		}
		if p.unconfirmedDeletes && s.Changes[0].Action == dns.Delete {
			results[0].Err = errors.New("it could not be asked afterwards")
		}
		out = append(out, results...)
	}
	if p.dropFirstResult {
		out = out[1:]
	}
	return out, nil
}

func (p *faultyProvider) recordValues(t *testing.T, zone, name string) string {
	t.Helper()
	snapshot, err := p.zones[zone].Read(t.Context(), zone, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range snapshot.Sets {
		if s.Name == name && s.Type != dns.TypeTXT {
			return strings.Join(s.Values, " ")
		}
	}
	return ""
}

// withForwardAndReverseWriter runs body while a writer syncs both zones.
func withForwardAndReverseWriter(t *testing.T, edit func(*faultyProvider), body func(r *writerFixture, p *faultyProvider, w *sync.Writer)) {
	t.Helper()
	p := newFaultyProvider(t)
	edit(p)
	target := sync.Target{Server: "ns:53", Zone: forwardZone, Reverse: []string{reverseZone}, Provider: p}
	withRunningWriter(t, 0, func(r *writerFixture) { r.targets = []sync.Target{target} }, func(r *writerFixture,
		w *sync.Writer,
	) {
		body(r, p, w)
	})
}

// shorterThanBackoff is well below every backoff except the first.
const shorterThanBackoff = sync.DefaultBackoff / 2

// Only the reverse zone's status reports the failure, and the zone is written once it is readable.
func TestUnreadableReverseZoneDoesNotBlockForwardZone(t *testing.T) {
	const host, ptrName = "bank-0.w1.bank.example.com.", "9.9.9.10.in-addr.arpa."
	withForwardAndReverseWriter(t, func(p *faultyProvider) { p.unreadable[reverseZone] = true }, func(r *writerFixture,
		p *faultyProvider, w *sync.Writer,
	) {
		if p.recordValues(t, forwardZone, host) == "" {
			t.Fatal("the names are not written")
		}
		advanceTime(10 * time.Minute)
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 0)] = "10.9.9.9" })
		advanceTime(shorterThanBackoff)
		if got := p.recordValues(t, forwardZone, host); got != "10.9.9.9" {
			t.Errorf("the name holds %q", got)
		}
		if z := w.Status().Zones; z[0].Err != nil || z[0].Failures != 0 || z[1].Err == nil || !z[1].LastRead.IsZero() {
			t.Errorf("status: %+v", z)
		}
		p.withLock(func() {
			if p.reads > 100 {
				t.Errorf("zones were read %d times in ten minutes", p.reads)
			}
			p.unreadable = map[string]bool{}
		})
		advanceTime(sync.DefaultBackoffCap)
		if got := p.recordValues(t, reverseZone, ptrName); got != host {
			t.Errorf("the PTR record is %q", got)
		}
		if z := w.Status().Zones; z[1].Err != nil {
			t.Errorf("status: %+v", z)
		}
		p.withLock(func() { p.unreadable = map[string]bool{forwardZone: true, reverseZone: true} })
		advanceTime(2 * sync.DefaultRecheck)
		if z := w.Status().Zones; z[0].Err == nil || z[1].Err == nil {
			t.Errorf("nothing can be read: %+v", z)
		}
	})
}

// A name that is refused or always conflicts gets no PTR record, and is retried until the server accepts it.
func TestRejectedNameDoesNotBlockOthers(t *testing.T) {
	const bad, host = "bank-0.e1.bank.example.com.", "bank-0.w1.bank.example.com."
	for label, nameErr := range map[string]error{
		"refused": errors.New("the server answers REFUSED"), "someone else": &dns.ConflictError{Change: dns.Change{Name: bad}},
	} {
		t.Run(label, func(t *testing.T) {
			withForwardAndReverseWriter(t, func(p *faultyProvider) { p.nameErrors[bad] = nameErr }, func(r *writerFixture,
				p *faultyProvider, w *sync.Writer,
			) {
				advanceTime(10 * time.Minute)
				r.assertRecordFollowsPod(p, host)
				snapshot, err := p.zones[reverseZone].Read(t.Context(), reverseZone, nil)
				if err != nil {
					t.Fatal(err)
				}
				for _, s := range snapshot.Sets {
					if strings.Join(s.Values, " ") == bad {
						t.Errorf("%s points to a name that is not there", s.Name)
					}
				}
				if z := w.Status().Zones; z[0].Err == nil || z[1].Err != nil || p.recordValues(t, forwardZone, bad) != "" {
					t.Errorf("status: %+v", z)
				}
				p.withLock(func() { p.nameErrors = map[string]error{} })
				advanceTime(sync.DefaultBackoffCap)
				if z := w.Status().Zones; z[0].Err != nil || p.recordValues(t, forwardZone, bad) == "" {
					t.Errorf("after the server accepts the name: %+v", z)
				}
			})
		})
	}
}

// assertRecordFollowsPod changes a pod's address several times, and checks that its record follows without backoff.
func (r *writerFixture) assertRecordFollowsPod(p *faultyProvider, host string) {
	r.Helper()
	for i, ip := range []string{"10.9.9.1", "10.9.9.2", "10.9.9.3"} {
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 0)] = ip })
		advanceTime(shorterThanBackoff)
		if got := p.recordValues(r.T, forwardZone, host); got != ip {
			r.Errorf("change %d: the name holds %q", i, got)
		}
		advanceTime(time.Second)
	}
}

// Errors of many names take a few lines, and a zone-wide error is logged once.
func TestWriterSummarizesErrorsInLog(t *testing.T) {
	refuse := func(p *faultyProvider) {
		for _, name := range dns.Names(mustParseTopology(t), nil) {
			p.nameErrors[name.Name] = errors.New("the server answers REFUSED")
		}
	}
	withForwardAndReverseWriter(t, refuse, func(r *writerFixture, p *faultyProvider, _ *sync.Writer) {
		advanceTime(time.Minute)
		p.withLock(func() {
			p.nameErrors, p.zoneErrors = nil, map[string]error{forwardZone: errors.New("the server answers NOTAUTH")}
		})
		advanceTime(time.Minute)
		golden.Assert(t, r.loggedWarnings(), "log-refused.golden")
	})
}

func TestReadOnlyReverseZoneDoesNotBlockForwardZone(t *testing.T) {
	const host, ptrName = "bank-0.w1.bank.example.com.", "3.9.9.10.in-addr.arpa."
	withForwardAndReverseWriter(t, func(p *faultyProvider) {
		p.zoneErrors[reverseZone] = errors.New("the server answers NOTAUTH")
	}, func(r *writerFixture, p *faultyProvider, w *sync.Writer) {
		advanceTime(10 * time.Minute)
		r.assertRecordFollowsPod(p, host)
		if z := w.Status().Zones; z[0].Err != nil || z[1].Err == nil {
			t.Errorf("status: %+v", z)
		}
		p.withLock(func() { p.zoneErrors = map[string]error{} })
		advanceTime(sync.DefaultBackoffCap)
		if got := p.recordValues(t, reverseZone, ptrName); got != host {
			t.Errorf("the PTR record is %q", got)
		}
	})
}

func TestDeleteCapCountsUnconfirmedDeletions(t *testing.T) {
	withForwardAndReverseWriter(t, func(p *faultyProvider) { p.unconfirmedDeletes = true }, func(r *writerFixture, p *faultyProvider,
		_ *sync.Writer,
	) {
		fewer := mustParseTopology(t, "bank: 20", "bank: 2")
		r.source.mutateAndNotify(func() { r.source.topology = fewer })
		advanceTime(time.Second)
		for i := 2; i < 20; i++ {
			r.source.mutateAndNotify(func() { delete(r.source.pods, replicaID("e1", i)) })
			advanceTime(time.Minute)
		}
		advanceTime(2 * sync.DefaultRecheck)
		remaining := 0
		for i := range 20 {
			if p.recordValues(t, forwardZone, replicaID("e1", i).Pod()+".e1.bank.example.com.") != "" {
				remaining++
			}
		}
		if remaining != 14 {
			t.Errorf("%d of twenty names remain, want 14", remaining)
		}
	})
}
