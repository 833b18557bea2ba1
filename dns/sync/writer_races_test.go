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
	withRunningWriter(t, 1, nil, func(r *writerFixture, _ *sync.Writer) {
		_, before := r.servers[0].requestCounts()
		for i := range 4 {
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", i%3)] = fmt.Sprintf("10.9.0.%d", i) })
			advanceTime(10 * time.Millisecond)
		}
		advanceTime(time.Second)
		if _, n := r.servers[0].requestCounts(); n != before+1 {
			t.Errorf("four changes in 40 ms became %d requests", n-before)
		}
	})
}

// The conflict may come from a writer with newer data.
func TestWriterDelaysRereadAfterConflict(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, _ *sync.Writer) {
		s := r.servers[0]
		var conflictAt time.Time
		s.beforeApply = func([]dns.ChangeSet) {
			if conflictAt.IsZero() {
				conflictAt = time.Now()
				other := newFakeSource(r.source.topology)
				other.pods[replicaID("n1", 0)] = "10.7.7.7"
				s.beforeApply = nil
				syncZoneOnce(t, other, s)
			}
		}
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 0)] = "10.9.9.9" })
		advanceTime(time.Second)
		s.mu.Lock()
		defer s.mu.Unlock()
		if delay := s.reads[len(s.reads)-1].Sub(conflictAt); delay != sync.DefaultConflictDelay {
			t.Errorf("the zone was read again %v after a conflict, want %v", delay, sync.DefaultConflictDelay)
		}
	})
}

func TestWriterResetsBackoffAndRereadsAfterLostReply(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		for i := range 2 {
			s.setFailure(errors.New("connection refused"))
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 0)] = fmt.Sprintf("10.4.5.%d", i) })
			_, before := s.requestCounts()
			advanceTime(4 * time.Second)
			if _, n := s.requestCounts(); n-before < 4 {
				t.Errorf("within four seconds of an outage it was tried %d times", n-before)
			}
			advanceTime(5 * time.Minute)
			s.setFailure(nil)
			advanceTime(2 * sync.DefaultBackoffCap)
		}
		s.mu.Lock()
		s.lostReplyErr = errors.New("no reply came")
		s.mu.Unlock()
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 0)] = "10.9.9.9" })
		advanceTime(time.Minute)
		if z := w.Status().Zones[0]; z.Err != nil || z.Conflicts != 0 || s.addressesOf(t, "bank-0.n1.bank.example.com") != "10.9.9.9" {
			t.Errorf("after a lost reply: %+v", z)
		}
	})
}

// fakeElector grants leadership for the lifetime of each context that it receives.
type fakeElector chan context.Context

func (l fakeElector) Lead(ctx context.Context, lead func(context.Context)) error {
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
func TestWriterStopsWhenLeaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &writerFixture{
			T: t, source: newFakeSource(mustParseTopology(t)), log: &strings.Builder{},
			servers: []*fakeDNSServer{newFakeDNSServer(t, "bank.example.com.")},
		}
		s, elector := r.servers[0], make(fakeElector)
		w := r.newWriter(elector, dns.Options{})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- w.Run(ctx) }()
		term, lose := context.WithCancel(ctx)
		elector <- term
		advanceTime(time.Second)
		previous := s.addressesOf(t, "bank-0.n1.bank.example.com")
		s.mu.Lock()
		s.beforeApply = func([]dns.ChangeSet) { lose() }
		s.mu.Unlock()
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 0)] = "10.9.9.9" })
		advanceTime(time.Second)
		reads, n := s.requestCounts()
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 1)] = "10.9.9.8" })
		advanceTime(time.Minute)
		if _, now := s.requestCounts(); now != n || s.addressesOf(t, "bank-0.n1.bank.example.com") != previous || w.Status().Leading {
			t.Errorf("without the Lease: %d requests, leading: %v, the name holds %s", now-n, w.Status().Leading,
				s.addressesOf(t, "bank-0.n1.bank.example.com"))
		}
		s.mu.Lock()
		s.beforeApply = nil
		s.mu.Unlock()
		other := newFakeSource(r.source.topology) // the interim leader
		other.pods[replicaID("n1", 0)] = "10.9.9.9"
		syncZoneOnce(t, other, s)
		elector <- ctx
		advanceTime(time.Second)
		if now, _ := s.requestCounts(); now != reads+2 || w.Status().Zones[0].Conflicts != 0 || s.addressesOf(t,
			"bank-1.n1.bank.example.com") != "10.9.9.8" {
			t.Errorf("leading again: %d readings, status %+v", now-reads, w.Status().Zones[0])
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A PTR record must never point to a name that does not resolve back.
func TestApplyDeletesPTRFirstAndAddsItLast(t *testing.T) {
	const host = "bank-0.w1.bank.example.com."
	ns := newFaultyProvider(t)
	target := sync.Target{Server: "ns:53", Zone: forwardZone, Reverse: []string{"10.in-addr.arpa"}, Provider: ns}
	c := newFakeSource(mustParseTopology(t))
	c.pods = map[regions.ReplicaID]string{replicaID("w1", 0): "10.0.0.1"}
	change := func() []sync.Outcome {
		w, _, err := c.DesiredRecords(nil)
		if err != nil {
			t.Fatal(err)
		}
		return sync.Apply(t.Context(), target, sync.Read(t.Context(), target, w).Plan(w, dns.Options{}))
	}
	change()
	ns.order = nil
	c.pods[replicaID("w1", 0)] = "10.0.0.2"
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
	c.pods[replicaID("w1", 0)], ns.dropFirstResult = "10.0.0.3", true
	for _, o := range change() {
		if o.Err == nil || !strings.Contains(o.Err.Error(), o.Zone) {
			t.Errorf("provider with incomplete results: %v", o.Err)
		}
	}
}

// An existing PTR record is deleted when its target gets another owner.
func TestUnpublishableNamesGetNoPTR(t *testing.T) {
	const host = "bank-0.w1.bank.example.com."
	withForwardAndReverseWriter(t, func(*faultyProvider) {}, func(r *writerFixture, p *faultyProvider, w *sync.Writer) {
		addresses := []string{r.source.pods[replicaID("w1", 0)], "10.9.9.9"}
		ptrTargets := func() (out []string) {
			for _, ip := range addresses {
				out = append(out, p.recordValues(t, reverseZone, dns.ReverseName(netip.MustParseAddr(ip))))
			}
			return out
		}
		if got := ptrTargets(); !slices.Equal(got, []string{host, ""}) {
			t.Fatalf("the PTR records are %q", got)
		}
		p.withLock(func() { // an administrator takes over the name
			snapshot, err := p.zones[forwardZone].Read(t.Context(), forwardZone, nil)
			if err != nil {
				t.Fatal(err)
			}
			foreign := slices.DeleteFunc(snapshot.Sets, func(s dns.RecordSet) bool {
				return s.Name == host || s.Name == dns.OwnershipRecordName(host)
			})
			p.zones[forwardZone], err = dnstest.NewZone(forwardZone, append(foreign,
				dns.RecordSet{Name: host, Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.7"}})...)
			if err != nil {
				t.Fatal(err)
			}
		})
		advanceTime(2 * sync.DefaultRecheck)
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 0)] = addresses[1] })
		advanceTime(2 * sync.DefaultRecheck)
		if got := ptrTargets(); !slices.Equal(got, []string{"", ""}) || w.Status().Zones[0].Obstacles != 1 {
			t.Errorf("the PTR records are %q, status %+v", got, w.Status().Zones)
		}
		if got := p.recordValues(t, forwardZone, host); got != "192.0.2.7" {
			t.Errorf("the name is %q", got)
		}
	})
}
