package sync_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

// acceptAllProvider always reads as empty, and accepts every change.
type acceptAllProvider struct{}

func (acceptAllProvider) Caps() dns.Caps { return dns.Caps{} }

func (acceptAllProvider) Read(context.Context, string, []string) (dns.Snapshot, error) {
	return dns.Snapshot{}, nil
}

func (acceptAllProvider) Apply(_ context.Context, _ string, sets []dns.ChangeSet) ([]dns.Result, error) {
	return make([]dns.Result, len(sets)), nil
}

// The cached zone must be updated once per pass, not once per name. The test measures allocations, which do not depend on machine load.
func TestInitialSyncAllocationsPerNameAreBounded(t *testing.T) {
	const names = 1000
	many := func(r *writerFixture) {
		r.source = newFakeSource(mustParseTopology(t, "bank: 20", "bank: 1000"))
		r.targets = []sync.Target{{Server: "ns:53", Zone: forwardZone, Provider: acceptAllProvider{}}}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	withRunningWriter(t, 0, many, func(_ *writerFixture, w *sync.Writer) {
		runtime.ReadMemStats(&after)
		if z := w.Status().Zones[0]; z.LastRight.IsZero() || z.Changed < 2*names {
			t.Errorf("not everything was written: %+v", z)
		}
	})
	if got := (after.TotalAlloc - before.TotalAlloc) / names; got > 100<<10 {
		t.Errorf("it took %d bytes for each name", got)
	}
}

// sharedZoneProvider serves a parent zone that is full of foreign records.
type sharedZoneProvider struct {
	acceptAllProvider
	sets []dns.RecordSet
}

func (c sharedZoneProvider) Read(context.Context, string, []string) (dns.Snapshot, error) {
	return dns.Snapshot{Sets: c.sets}, nil
}

func TestChangeCostIsIndependentOfForeignRecords(t *testing.T) {
	const others = 20_000
	server := sharedZoneProvider{sets: []dns.RecordSet{{
		Name: "example.com.", Type: dns.TypeSOA, TTL: 60,
		Values: []string{"ns. host. 1 2 3 4 5"},
	}}}
	for i := range others {
		server.sets = append(server.sets, dns.RecordSet{
			Name: fmt.Sprintf("host-%d.example.com.", i), Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.7"},
		})
	}
	useSharedZone := func(r *writerFixture) {
		r.targets = []sync.Target{{Server: "ns:53", Zone: "example.com.", Provider: server}}
	}
	withRunningWriter(t, 0, useSharedZone, func(r *writerFixture, w *sync.Writer) {
		advanceTime(time.Minute)
		written := w.Status().Zones[0].Changed
		var start, ended runtime.MemStats
		runtime.ReadMemStats(&start)
		r.source.mutateAndNotify(func() { r.source.pods[r.source.topology.Replicas()[0].ID] = "10.9.9.9" })
		advanceTime(time.Second)
		runtime.ReadMemStats(&ended)
		if z := w.Status().Zones[0]; z.Changed == written || z.Err != nil {
			t.Errorf("the change was not written: %+v", z)
		}
		if took := ended.TotalAlloc - start.TotalAlloc; took > others*100 {
			t.Errorf("one change took %d bytes", took)
		}
	})
}

type timingOutProvider struct{ acceptAllProvider }

func (timingOutProvider) Read(context.Context, string, []string) (dns.Snapshot, error) {
	time.Sleep(10 * time.Second)
	return dns.Snapshot{}, errors.New("no connection within 10s")
}

func TestReadTimesOutOnceForAllZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := sync.Target{
			Server: "ns:53", Zone: forwardZone, Reverse: []string{reverseZone, "0.0.d.f.ip6.arpa"},
			Provider: timingOutProvider{},
		}
		start := time.Now()
		for _, p := range sync.Read(t.Context(), target, dns.DesiredZone{}).Plan(dns.DesiredZone{}, dns.Options{}) {
			if p.Err == nil {
				t.Errorf("zone %s was read", p.Zone)
			}
		}
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("the read took %v", took)
		}
	})
}
