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

// obliging always reads as empty, and accepts every change.
type obliging struct{}

func (obliging) Caps() dns.Caps { return dns.Caps{} }

func (obliging) Read(context.Context, string, []string) (dns.Snapshot, error) {
	return dns.Snapshot{}, nil
}

func (obliging) Apply(_ context.Context, _ string, sets []dns.ChangeSet) ([]dns.Result, error) {
	return make([]dns.Result, len(sets)), nil
}

// The cached zone must be updated once per pass, not once per name. The test measures allocations, which do not depend on machine load.
func TestWriterOfManyNames(t *testing.T) {
	const names = 1000
	many := func(r *rig) {
		r.clusters = newClusters(topology(t, "bank: 20", "bank: 1000"))
		r.targets = []sync.Target{{Server: "ns:53", Zone: forwardZone, Provider: obliging{}}}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	started(t, 0, many, func(_ *rig, w *sync.Writer) {
		runtime.ReadMemStats(&after)
		if z := w.Status().Zones[0]; z.LastRight.IsZero() || z.Changed < 2*names {
			t.Errorf("not everything was written: %+v", z)
		}
	})
	if got := (after.TotalAlloc - before.TotalAlloc) / names; got > 100<<10 {
		t.Errorf("it took %d bytes for each name", got)
	}
}

// crowded serves a parent zone that is full of foreign records.
type crowded struct {
	obliging
	sets []dns.RecordSet
}

func (c crowded) Read(context.Context, string, []string) (dns.Snapshot, error) {
	return dns.Snapshot{Sets: c.sets}, nil
}

func TestWriterInACrowdedZone(t *testing.T) {
	const others = 20_000
	server := crowded{sets: []dns.RecordSet{{Name: "example.com.", Type: dns.TypeSOA, TTL: 60, Values: []string{"ns. host. 1 2 3 4 5"}}}}
	for i := range others {
		server.sets = append(server.sets, dns.RecordSet{
			Name: fmt.Sprintf("host-%d.example.com.", i), Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.7"},
		})
	}
	in := func(r *rig) { r.targets = []sync.Target{{Server: "ns:53", Zone: "example.com.", Provider: server}} }
	started(t, 0, in, func(r *rig, w *sync.Writer) {
		after(time.Minute)
		written := w.Status().Zones[0].Changed
		var began, ended runtime.MemStats
		runtime.ReadMemStats(&began)
		r.clusters.alter(func() { r.clusters.pods[r.clusters.topology.Replicas()[0].ID] = "10.9.9.9" })
		after(time.Second)
		runtime.ReadMemStats(&ended)
		if z := w.Status().Zones[0]; z.Changed == written || z.Err != nil {
			t.Errorf("the change was not written: %+v", z)
		}
		if took := ended.TotalAlloc - began.TotalAlloc; took > others*100 {
			t.Errorf("one change took %d bytes", took)
		}
	})
}

type mute struct{ obliging }

func (mute) Read(context.Context, string, []string) (dns.Snapshot, error) {
	time.Sleep(10 * time.Second)
	return dns.Snapshot{}, errors.New("no connection within 10s")
}

func TestReadOfMuteServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := sync.Target{Server: "ns:53", Zone: forwardZone, Reverse: []string{reverseZone, "0.0.d.f.ip6.arpa"}, Provider: mute{}}
		began := time.Now()
		for _, p := range sync.Read(t.Context(), target, dns.Wanted{}).Plan(dns.Wanted{}, dns.Options{}) {
			if p.Err == nil {
				t.Errorf("zone %s was read", p.Zone)
			}
		}
		if took := time.Since(began); took != 10*time.Second {
			t.Errorf("the read took %v", took)
		}
	})
}
