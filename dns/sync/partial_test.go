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

// partial serves a forward and a reverse zone, with injectable failures.
type partial struct {
	of map[string]*dnstest.Zone

	mu         gosync.Mutex
	unreadable map[string]bool // by zone
	refused    map[string]error
	shut       map[string]error // returned by Apply
	unproved   bool             // deletions are applied but return an error
	reads      int
	order      []string // names passed to Apply
	short      bool
}

func newPartial(t *testing.T) *partial {
	t.Helper()
	p := &partial{of: map[string]*dnstest.Zone{}, unreadable: map[string]bool{}, refused: map[string]error{}, shut: map[string]error{}}
	for _, origin := range []string{forwardZone, reverseZone} {
		zone, err := dnstest.NewZone(origin)
		if err != nil {
			t.Fatal(err)
		}
		p.of[origin] = zone
	}
	return p
}

func (p *partial) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *partial) Caps() dns.Caps { return dns.Caps{} }

func (p *partial) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reads++
	if p.unreadable[zone] {
		return dns.Snapshot{}, errors.New("the server answers SERVFAIL")
	}
	return p.of[zone].Read(ctx, zone, names)
}

func (p *partial) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.shut[zone]; err != nil {
		return nil, err
	}
	var out []dns.Result
	for _, s := range sets {
		p.order = append(p.order, s.Name)
		if err := p.refused[s.Name]; err != nil {
			out = append(out, dns.Result{Name: s.Name, Err: err})
			continue
		}
		results, err := p.of[zone].Apply(ctx, zone, []dns.ChangeSet{s})
		if err != nil {
			return nil, err
		}
		if p.unproved && s.Changes[0].Action == dns.Delete {
			results[0].Err = errors.New("it could not be asked afterwards")
		}
		out = append(out, results...)
	}
	if p.short {
		out = out[1:]
	}
	return out, nil
}

func (p *partial) values(t *testing.T, zone, name string) string {
	t.Helper()
	snapshot, err := p.of[zone].Read(t.Context(), zone, nil)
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

// keepingBoth runs body while a writer syncs both zones.
func keepingBoth(t *testing.T, edit func(*partial), body func(r *rig, p *partial, w *sync.Writer)) {
	t.Helper()
	p := newPartial(t)
	edit(p)
	target := sync.Target{Server: "ns:53", Zone: forwardZone, Reverse: []string{reverseZone}, Provider: p}
	started(t, 0, func(r *rig) { r.targets = []sync.Target{target} }, func(r *rig, w *sync.Writer) { body(r, p, w) })
}

// quickly is well below every backoff except the first.
const quickly = sync.DefaultBackoff / 2

// Only the reverse zone's status reports the failure, and the zone is written once it is readable.
func TestWriterUnreadableZone(t *testing.T) {
	const host, pointer = "bank-0.w1.bank.example.com.", "9.9.9.10.in-addr.arpa."
	keepingBoth(t, func(p *partial) { p.unreadable[reverseZone] = true }, func(r *rig, p *partial, w *sync.Writer) {
		if p.values(t, forwardZone, host) == "" {
			t.Fatal("the names are not written")
		}
		after(10 * time.Minute)
		r.clusters.alter(func() { r.clusters.pods[id("w1", 0)] = "10.9.9.9" })
		after(quickly)
		if got := p.values(t, forwardZone, host); got != "10.9.9.9" {
			t.Errorf("the name holds %q", got)
		}
		if z := w.Status().Zones; z[0].Err != nil || z[0].Failures != 0 || z[1].Err == nil || !z[1].LastRead.IsZero() {
			t.Errorf("status: %+v", z)
		}
		p.set(func() {
			if p.reads > 100 {
				t.Errorf("zones were read %d times in ten minutes", p.reads)
			}
			p.unreadable = map[string]bool{}
		})
		after(sync.DefaultBackoffCap)
		if got := p.values(t, reverseZone, pointer); got != host {
			t.Errorf("the PTR record is %q", got)
		}
		if z := w.Status().Zones; z[1].Err != nil {
			t.Errorf("status: %+v", z)
		}
		p.set(func() { p.unreadable = map[string]bool{forwardZone: true, reverseZone: true} })
		after(2 * sync.DefaultRecheck)
		if z := w.Status().Zones; z[0].Err == nil || z[1].Err == nil {
			t.Errorf("nothing can be read: %+v", z)
		}
	})
}

// A name that is refused or always conflicts gets no PTR record, and is retried until the server accepts it.
func TestWriterRefusedName(t *testing.T) {
	const bad, host = "bank-0.e1.bank.example.com.", "bank-0.w1.bank.example.com."
	for what, why := range map[string]error{
		"refused": errors.New("the server answers REFUSED"), "someone else": &dns.ConflictError{Change: dns.Change{Name: bad}},
	} {
		t.Run(what, func(t *testing.T) {
			keepingBoth(t, func(p *partial) { p.refused[bad] = why }, func(r *rig, p *partial, w *sync.Writer) {
				after(10 * time.Minute)
				r.follows(p, host)
				snapshot, err := p.of[reverseZone].Read(t.Context(), reverseZone, nil)
				if err != nil {
					t.Fatal(err)
				}
				for _, s := range snapshot.Sets {
					if strings.Join(s.Values, " ") == bad {
						t.Errorf("%s points to a name that is not there", s.Name)
					}
				}
				if z := w.Status().Zones; z[0].Err == nil || z[1].Err != nil || p.values(t, forwardZone, bad) != "" {
					t.Errorf("status: %+v", z)
				}
				p.set(func() { p.refused = map[string]error{} })
				after(sync.DefaultBackoffCap)
				if z := w.Status().Zones; z[0].Err != nil || p.values(t, forwardZone, bad) == "" {
					t.Errorf("after the server accepts the name: %+v", z)
				}
			})
		})
	}
}

// follows changes a pod's address several times, and checks that its record follows without backoff.
func (r *rig) follows(p *partial, host string) {
	r.Helper()
	for i, ip := range []string{"10.9.9.1", "10.9.9.2", "10.9.9.3"} {
		r.clusters.alter(func() { r.clusters.pods[id("w1", 0)] = ip })
		after(quickly)
		if got := p.values(r.T, forwardZone, host); got != ip {
			r.Errorf("change %d: the name holds %q", i, got)
		}
		after(time.Second)
	}
}

// Errors of many names take a few lines, and a zone-wide error is logged once.
func TestWriterSaysLittle(t *testing.T) {
	refuse := func(p *partial) {
		for _, name := range dns.Names(topology(t), nil) {
			p.refused[name.Name] = errors.New("the server answers REFUSED")
		}
	}
	keepingBoth(t, refuse, func(r *rig, p *partial, _ *sync.Writer) {
		after(time.Minute)
		p.set(func() {
			p.refused, p.shut = nil, map[string]error{forwardZone: errors.New("the server answers NOTAUTH")}
		})
		after(time.Minute)
		golden.Assert(t, r.warnings(), "log-refused.golden")
	})
}

func TestWriterShutZone(t *testing.T) {
	const host, pointer = "bank-0.w1.bank.example.com.", "3.9.9.10.in-addr.arpa."
	keepingBoth(t, func(p *partial) {
		p.shut[reverseZone] = errors.New("the server answers NOTAUTH")
	}, func(r *rig, p *partial, w *sync.Writer) {
		after(10 * time.Minute)
		r.follows(p, host)
		if z := w.Status().Zones; z[0].Err != nil || z[1].Err == nil {
			t.Errorf("status: %+v", z)
		}
		p.set(func() { p.shut = map[string]error{} })
		after(sync.DefaultBackoffCap)
		if got := p.values(t, reverseZone, pointer); got != host {
			t.Errorf("the PTR record is %q", got)
		}
	})
}

func TestWriterDeleteCapOverUnprovedPasses(t *testing.T) {
	keepingBoth(t, func(p *partial) { p.unproved = true }, func(r *rig, p *partial, _ *sync.Writer) {
		fewer := topology(t, "bank: 20", "bank: 2")
		r.clusters.alter(func() { r.clusters.topology = fewer })
		after(time.Second)
		for i := 2; i < 20; i++ {
			r.clusters.alter(func() { delete(r.clusters.pods, id("e1", i)) })
			after(time.Minute)
		}
		after(2 * sync.DefaultRecheck)
		standing := 0
		for i := range 20 {
			if p.values(t, forwardZone, id("e1", i).Pod()+".e1.bank.example.com.") != "" {
				standing++
			}
		}
		if standing != 14 {
			t.Errorf("%d of twenty names remain, want 14", standing)
		}
	})
}
