package sync_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// Changes within the debounce interval are sent in one request.
func TestWriterDebounces(t *testing.T) {
	started(t, 1, nil, func(r *rig, _ *sync.Writer) {
		_, before := r.servers[0].asked()
		for i := range 4 {
			r.clusters.alter(func() { r.clusters.pods[id("w1", i%3)] = fmt.Sprintf("10.9.0.%d", i) })
			after(10 * time.Millisecond)
		}
		after(time.Second)
		if _, n := r.servers[0].asked(); n != before+1 {
			t.Errorf("four changes in 40 ms became %d requests", n-before)
		}
	})
}

// The conflict may come from a writer with newer data.
func TestWriterSettles(t *testing.T) {
	started(t, 1, nil, func(r *rig, _ *sync.Writer) {
		s := r.servers[0]
		var met time.Time
		s.before = func([]dns.ChangeSet) {
			if met.IsZero() {
				met = time.Now()
				other := newClusters(r.clusters.topology)
				other.pods[id("n1", 0)] = "10.7.7.7"
				s.before = nil
				writeOnce(t, other, s)
			}
		}
		r.clusters.alter(func() { r.clusters.pods[id("n1", 0)] = "10.9.9.9" })
		after(time.Second)
		s.mu.Lock()
		defer s.mu.Unlock()
		if again := s.reads[len(s.reads)-1].Sub(met); again != sync.DefaultSettle {
			t.Errorf("the zone was read again %v after a conflict, want %v", again, sync.DefaultSettle)
		}
	})
}

func TestWriterBeginsAnewAfterFailures(t *testing.T) {
	started(t, 1, nil, func(r *rig, w *sync.Writer) {
		s := r.servers[0]
		for i := range 2 {
			s.set(errors.New("connection refused"))
			r.clusters.alter(func() { r.clusters.pods[id("n1", 0)] = fmt.Sprintf("10.4.5.%d", i) })
			_, before := s.asked()
			after(4 * time.Second)
			if _, n := s.asked(); n-before < 4 {
				t.Errorf("within four seconds of an outage it was tried %d times", n-before)
			}
			after(5 * time.Minute)
			s.set(nil)
			after(2 * sync.DefaultBackoffCap)
		}
		s.mu.Lock()
		s.lost = errors.New("no reply came")
		s.mu.Unlock()
		r.clusters.alter(func() { r.clusters.pods[id("n1", 0)] = "10.9.9.9" })
		after(time.Minute)
		if z := w.Status().Zones[0]; z.Err != nil || z.Conflicts != 0 || s.a(t, "bank-0.n1.bank.example.com") != "10.9.9.9" {
			t.Errorf("after a lost reply: %+v", z)
		}
	})
}

// lease grants leadership for the lifetime of each context that it receives.
type lease chan context.Context

func (l lease) Lead(ctx context.Context, lead func(context.Context)) error {
	for {
		select {
		case term := <-l:
			lead(term)
		case <-ctx.Done():
			return nil
		}
	}
}

// Losing the Lease aborts the current pass. After regaining it, the writer reads before it writes.
func TestWriterStopsWithItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, clusters: newClusters(topology(t)), log: &strings.Builder{}, servers: []*server{newServer(t, "bank.example.com.")}}
		s, leads := r.servers[0], make(lease)
		w := r.writer(leads, dns.Options{})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		term, lose := context.WithCancel(ctx)
		leads <- term
		after(time.Second)
		was := s.a(t, "bank-0.n1.bank.example.com")
		s.mu.Lock()
		s.before = func([]dns.ChangeSet) { lose() }
		s.mu.Unlock()
		r.clusters.alter(func() { r.clusters.pods[id("n1", 0)] = "10.9.9.9" })
		after(time.Second)
		reads, n := s.asked()
		r.clusters.alter(func() { r.clusters.pods[id("n1", 1)] = "10.9.9.8" })
		after(time.Minute)
		if _, now := s.asked(); now != n || s.a(t, "bank-0.n1.bank.example.com") != was || w.Status().Leading {
			t.Errorf("without the Lease: %d requests, leading: %v, the name holds %s", now-n, w.Status().Leading,
				s.a(t, "bank-0.n1.bank.example.com"))
		}
		s.mu.Lock()
		s.before = nil
		s.mu.Unlock()
		other := newClusters(r.clusters.topology) // the interim leader
		other.pods[id("n1", 0)] = "10.9.9.9"
		writeOnce(t, other, s)
		leads <- ctx
		after(time.Second)
		if now, _ := s.asked(); now != reads+2 || w.Status().Zones[0].Conflicts != 0 || s.a(t, "bank-1.n1.bank.example.com") != "10.9.9.8" {
			t.Errorf("leading again: %d readings, status %+v", now-reads, w.Status().Zones[0])
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// A PTR record must never point to a name that does not resolve back.
func TestApplyOrdersReverseNames(t *testing.T) {
	const host = "bank-0.w1.bank.example.com."
	ns := newPartial(t)
	target := sync.Target{Server: "ns:53", Zone: forwardZone, Reverse: []string{"10.in-addr.arpa"}, Provider: ns}
	c := newClusters(topology(t))
	c.pods = map[regions.ReplicaID]string{id("w1", 0): "10.0.0.1"}
	change := func() []sync.Outcome {
		w, _, err := c.Wanted(nil)
		if err != nil {
			t.Fatal(err)
		}
		return sync.Apply(t.Context(), target, sync.Read(t.Context(), target, w).Plan(w, dns.Options{}))
	}
	change()
	ns.order = nil
	c.pods[id("w1", 0)] = "10.0.0.2"
	for _, o := range change() {
		if o.Err != nil {
			t.Error(o.Err)
		}
	}
	first, name, last := slices.Index(ns.order, "1.0.0.10.in-addr.arpa."), slices.Index(ns.order, host),
		slices.Index(ns.order, "2.0.0.10.in-addr.arpa.")
	if first != 0 || name < 0 || last != len(ns.order)-1 {
		t.Errorf("changed in the order %v", ns.order)
	}
	c.pods[id("w1", 0)], ns.short = "10.0.0.3", true
	for _, o := range change() {
		if o.Err == nil || !strings.Contains(o.Err.Error(), o.Zone) {
			t.Errorf("provider with incomplete results: %v", o.Err)
		}
	}
}

// An existing PTR record is deleted when its target gets another owner.
func TestNoReverseNamesOfObstacles(t *testing.T) {
	const host = "bank-0.w1.bank.example.com."
	keepingBoth(t, func(*partial) {}, func(r *rig, p *partial, w *sync.Writer) {
		addresses := []string{r.clusters.pods[id("w1", 0)], "10.9.9.9"}
		pointers := func() (out []string) {
			for _, ip := range addresses {
				out = append(out, p.values(t, reverseZone, dns.ReverseName(netip.MustParseAddr(ip))))
			}
			return out
		}
		if got := pointers(); !slices.Equal(got, []string{host, ""}) {
			t.Fatalf("the PTR records are %q", got)
		}
		p.set(func() { // an administrator takes over the name
			snapshot, err := p.of[forwardZone].Read(t.Context(), forwardZone, nil)
			if err != nil {
				t.Fatal(err)
			}
			theirs := slices.DeleteFunc(snapshot.Sets, func(s dns.RecordSet) bool {
				return s.Name == host || s.Name == dns.OwnerName(host)
			})
			p.of[forwardZone], err = dnstest.NewZone(forwardZone, append(theirs,
				dns.RecordSet{Name: host, Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.7"}})...)
			if err != nil {
				t.Fatal(err)
			}
		})
		after(2 * sync.DefaultRecheck)
		r.clusters.alter(func() { r.clusters.pods[id("w1", 0)] = addresses[1] })
		after(2 * sync.DefaultRecheck)
		if got := pointers(); !slices.Equal(got, []string{"", ""}) || w.Status().Zones[0].Obstacles != 1 {
			t.Errorf("the PTR records are %q, status %+v", got, w.Status().Zones)
		}
		if got := p.values(t, forwardZone, host); got != "192.0.2.7" {
			t.Errorf("the name is %q", got)
		}
	})
}
