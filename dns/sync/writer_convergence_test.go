package sync_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

type simulatedEvent struct {
	Kind, Writer, Replica int
	Cluster               string
	Late                  []bool // by writer: whether it sees the event late
	Pause                 int    // milliseconds until the next event
}

func randomEvents() *rapid.Generator[[]simulatedEvent] {
	one := rapid.Custom(func(r *rapid.T) simulatedEvent {
		return simulatedEvent{
			Kind: rapid.IntRange(0, 9).Draw(r, "kind"), Writer: rapid.IntRange(0, 1).Draw(r, "writer"),
			Replica: rapid.IntRange(0, 8).Draw(r, "replica"),
			Cluster: rapid.SampledFrom([]string{"e1", "w1", "n1"}).Draw(r, "cluster"),
			Late:    []bool{rapid.IntRange(0, 3).Draw(r, "late") == 0, rapid.IntRange(0, 3).Draw(r, "late") == 0},
			Pause:   rapid.SampledFrom([]int{0, 1, 10, 60, 1000, 30000}).Draw(r, "pause"),
		}
	})
	return rapid.SliceOfN(one, 20, 40)
}

// writerSimulation holds a zone, the actual pods, and each writer's delayed or partial view of them.
type writerSimulation struct {
	*testing.T
	actual         *fakeSource
	sources        []*fakeSource // one per writer
	zone           *fakeDNSServer
	addressCounter int
}

// refreshSource copies the actual pods of the reachable clusters into a writer's source.
func (w *writerSimulation) refreshSource(source *fakeSource) {
	source.mutateAndNotify(func() {
		for id, ip := range w.actual.pods {
			if !slices.Contains(source.unread, id.Cluster) && !slices.Contains(source.unreachable, id.Cluster) {
				source.pods[id] = ip
			}
		}
	})
}

func (w *writerSimulation) applyEvent(e simulatedEvent) {
	source, id := w.sources[e.Writer], w.actual.topology.Replicas()[e.Replica].ID
	switch e.Kind {
	case 0: // a writer knows that a cluster is unavailable
		source.mutateAndNotify(func() { source.unread = []string{e.Cluster} })
	case 1: // a watch hangs without an error
		source.mu.Lock()
		source.unreachable = []string{e.Cluster}
		source.mu.Unlock()
	case 2:
		source.mutateAndNotify(func() { source.unread, source.unreachable = nil, nil })
		w.refreshSource(source)
	case 3:
		w.zone.setFailure(errors.New("connection refused"))
	case 4:
		w.zone.setFailure(nil)
	case 5: // a record is edited by hand
		name := dns.ReplicaName(w.actual.topology, id)
		if previous := w.zone.addressesOf(w, name); previous != "" {
			w.editRecordExternally(name, previous, "192.0.2.1")
		}
	default: // a pod is recreated; each writer sees it now or later
		w.addressCounter++
		w.actual.pods[id] = fmt.Sprintf("10.1.%d.%d", w.addressCounter/250, w.addressCounter%250+1)
		for i, v := range w.sources {
			if !e.Late[i] {
				w.refreshSource(v)
			}
		}
	}
	time.Sleep(time.Duration(e.Pause) * time.Millisecond)
}

func (w *writerSimulation) editRecordExternally(name, previous, value string) {
	changes := []dns.Change{{Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{previous}, After: []string{value}, TTL: 5}}
	if _, err := w.zone.Zone.Apply(w.Context(), zoneNameOf(w.zone), []dns.ChangeSet{{Name: name, Changes: changes}}); err != nil {
		w.Fatal(err)
	}
}

// assertZoneMatchesClusters checks that the zone holds exactly the desired records and the foreign one.
func (w *writerSimulation) assertZoneMatchesClusters(foreign dns.RecordSet) {
	want, _, _ := w.actual.DesiredRecords(nil)
	wanted := map[string][]string{foreign.Name + string(foreign.Type): foreign.Values}
	for _, s := range want.Sets {
		wanted[s.Name+string(s.Type)] = s.Values
	}
	actual, err := w.zone.Zone.Read(w.Context(), zoneNameOf(w.zone), nil)
	if err != nil {
		w.Fatal(err)
	}
	for _, s := range actual.Sets {
		if s.Type == dns.TypeTXT {
			continue
		}
		if !slices.Equal(wanted[s.Name+string(s.Type)], s.Values) {
			w.Errorf("%s %s is %v, want %v", s.Name, s.Type, s.Values, wanted[s.Name+string(s.Type)])
		}
		delete(wanted, s.Name+string(s.Type))
	}
	for missing := range wanted {
		w.Errorf("%s was lost", missing)
	}
}

// startWriter runs a writer until the returned function is called.
func startWriter(t *testing.T, source *fakeSource, zone *fakeDNSServer) (stop func()) {
	t.Helper()
	writer, err := sync.New(sync.Config{
		Source: source, Targets: []sync.Target{{Server: "ns:53", Zone: "bank.example.com", Provider: zone}},
		Now: time.Now, Random: func() float64 { return 0.5 },
	})
	if err != nil {
		t.Fatal(err)
	}
	return runInBackground(t, writer)
}

// Two leaders have delayed, partial views, and the server fails intermittently. The zone must converge, with foreign records untouched.
func TestWritersConverge(t *testing.T) {
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		script := randomEvents().Draw(r, "events")
		synctest.Test(t, func(t *testing.T) { assertWritersConverge(t, script) })
		if t.Failed() {
			r.FailNow()
		}
	})
}

func assertWritersConverge(t *testing.T, script []simulatedEvent) {
	foreign := dns.RecordSet{Name: "www.bank.example.com.", Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.80"}}
	tp := mustParseTopology(t, "bank: 20", "bank: 3")
	w := &writerSimulation{T: t, actual: newFakeSource(tp), zone: newFakeDNSServer(t, "bank.example.com.", foreign)}
	for range 2 {
		source := newFakeSource(tp)
		w.sources = append(w.sources, source)
		defer startWriter(t, source, w.zone)()
	}
	for _, e := range script {
		w.applyEvent(e)
	}
	w.zone.setFailure(nil)
	for _, v := range w.sources {
		v.mutateAndNotify(func() { v.unread, v.unreachable = nil, nil })
		w.refreshSource(v)
	}
	advanceTime(2*sync.DefaultRecheck + time.Minute)
	w.assertZoneMatchesClusters(foreign)
	before := len(w.zone.applied)
	advanceTime(3 * sync.DefaultRecheck)
	if n := len(w.zone.applied) - before; n != 0 {
		t.Errorf("%d changes although nothing changed: the writers undo each other", n)
	}
}

// Two writers see each change at different times. Each address must be written only once.
func TestWritersDoNotFlap(t *testing.T) {
	stride := sampling.Size(t, 7, 1) // coprime to the numbers of writers, replicas and delays
	synctest.Test(t, func(t *testing.T) {
		tp := mustParseTopology(t, "bank: 20", "bank: 3")
		sources := []*fakeSource{newFakeSource(tp), newFakeSource(tp)}
		zone := newFakeDNSServer(t, "bank.example.com.")
		stops := []func(){startWriter(t, sources[0], zone), startWriter(t, sources[1], zone)}
		time.Sleep(time.Minute)
		move := func(source *fakeSource, id regions.ReplicaID, ip string) {
			source.mutateAndNotify(func() { source.pods[id] = ip })
		}
		for i := 0; i < 500; i += stride {
			first, second := sources[i%2], sources[(i+1)%2]
			id, ip := tp.Replicas()[i%9].ID, fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)
			move(first, id, ip)
			time.Sleep(time.Duration(i%200) * time.Millisecond) // the second writer's delay
			move(second, id, ip)
			time.Sleep(time.Second)
		}
		for _, stop := range stops {
			stop()
		}
		for _, replica := range tp.Replicas() {
			name := dns.ReplicaName(tp, replica.ID)
			seen := map[string]bool{}
			for _, value := range zone.history[name] {
				if seen[value] {
					t.Fatalf("%s became %s twice: %v", name, value, zone.history[name])
				}
				seen[value] = true
			}
			if got := zone.addressesOf(t, name); got != sources[0].pods[replica.ID] {
				t.Errorf("%s is %s, want %s", name, got, sources[0].pods[replica.ID])
			}
		}
	})
}
