package sync_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

func TestWriterPublishesAndTracksPodChanges(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		if got := s.addressesOf(t, "bank-0.w1.bank.example.com"); got != r.source.pods[replicaID("w1", 0)] {
			t.Errorf("the zone holds %q at first", got)
		}
		reads, _ := s.requestCounts()
		for i := range 5 { // within one debounce interval
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", i%3)] = fmt.Sprintf("10.9.0.%d", i) })
		}
		advanceTime(100 * time.Millisecond)
		if got := s.addressesOf(t, "bank-1.w1.bank.example.com"); got != "10.9.0.4" {
			t.Errorf("100 ms after the change the zone holds %q", got)
		}
		if now, _ := s.requestCounts(); now != reads {
			t.Errorf("the zone was read %d times more for a change that needs no reading", now-reads)
		}
		advanceTime(sync.DefaultRecheck)
		if now, _ := s.requestCounts(); now != reads+1 {
			t.Errorf("read %d times in five minutes, want once", now-reads)
		}
		if st := w.Status(); !st.Leading || st.Waiting != nil || st.Zones[0].Err != nil || st.Zones[0].Changed == 0 {
			t.Errorf("status %+v", st)
		}
	})
}

// The edit is reverted at the next full read, and logged once.
func TestWriterRevertsExternalEdit(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		const name = "bank-0.e1.bank.example.com."
		previous := s.addressesOf(t, name)
		edit := []dns.ChangeSet{{
			Name: name, Changes: []dns.Change{{
				Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{previous}, After: []string{"192.0.2.1"}, TTL: 5,
			}},
		}}
		if results, err := s.Zone.Apply(t.Context(), zoneNameOf(s), edit); err != nil || results[0].Err != nil {
			t.Fatal(results, err)
		}
		advanceTime(sync.DefaultRecheck + time.Second)
		advanceTime(sync.DefaultRecheck)
		if got := s.addressesOf(t, name); got != previous {
			t.Errorf("the edit was not reverted: %s", got)
		}
		golden.Assert(t, r.loggedWarnings(), "log-edit.golden")
		if w.Status().Zones[0].Drift != 1 {
			t.Errorf("drift %d, want 1", w.Status().Zones[0].Drift)
		}
	})
}

func TestWriterRereadsAndRetriesAfterConflict(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		const name = "bank-2.n1.bank.example.com."
		previous := s.addressesOf(t, name)
		edit := []dns.ChangeSet{{
			Name: name, Changes: []dns.Change{{
				Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{previous}, After: []string{"192.0.2.1"}, TTL: 5,
			}},
		}}
		if _, err := s.Zone.Apply(t.Context(), zoneNameOf(s), edit); err != nil {
			t.Fatal(err)
		}
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 2)] = "10.9.9.9" })
		advanceTime(time.Second)
		if got := s.addressesOf(t, name); got != "10.9.9.9" {
			t.Errorf("after a conflict the zone holds %q", got)
		}
		if z := w.Status().Zones[0]; z.Conflicts != 1 || z.Err != nil {
			t.Errorf("status %+v", z)
		}
	})
}

// A server that is down blocks no other, and is updated when it recovers.
func TestWriterBacksOffWhileServerIsDown(t *testing.T) {
	down := func(r *writerFixture) { r.servers[0].setFailure(errors.New("connection refused")) }
	withRunningWriter(t, 2, down, func(r *writerFixture, w *sync.Writer) {
		if got := r.servers[1].addressesOf(t, "bank-0.w1.bank.example.com"); got == "" {
			t.Error("the other server was not written")
		}
		advanceTime(10 * time.Minute)
		if _, n := r.servers[0].requestCounts(); n < 15 || n > 60 {
			t.Errorf("a server that is down was asked %d times in ten minutes", n)
		}
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 0)] = "10.9.9.9" })
		advanceTime(100 * time.Millisecond)
		if got := r.servers[1].addressesOf(t, "bank-0.w1.bank.example.com"); got != "10.9.9.9" {
			t.Errorf("the other server holds %q", got)
		}
		r.servers[0].setFailure(nil)
		advanceTime(sync.DefaultBackoffCap)
		if got := r.servers[0].addressesOf(t, "bank-0.w1.bank.example.com"); got != "10.9.9.9" {
			t.Errorf("the server that came back holds %q", got)
		}
		golden.Assert(t, r.loggedWarnings(), "log-outage.golden") // the recovery is a warning too
	})
}

func TestWriterWaitsForSourceAndKeepsUnreadClusterRecords(t *testing.T) {
	missing := func(r *writerFixture) { r.source.notReadyErr = errors.New("no record of any cluster was read") }
	withRunningWriter(t, 1, missing, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		advanceTime(time.Minute)
		if _, n := s.requestCounts(); n != 0 || w.Status().Waiting == nil {
			t.Fatalf("%d requests before anything is known", n)
		}
		r.source.mutateAndNotify(func() { r.source.notReadyErr = nil })
		advanceTime(time.Second)
		const name = "bank-1.n1.bank.example.com"
		previous := s.addressesOf(t, name)
		r.source.mutateAndNotify(func() { r.source.unread = []string{"n1"}; delete(r.source.pods, replicaID("n1", 1)) })
		advanceTime(time.Second)
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 1)] = "10.9.9.9" })
		advanceTime(time.Second)
		if s.addressesOf(t, name) != previous || s.addressesOf(t, "bank-1.w1.bank.example.com") != "10.9.9.9" {
			t.Errorf("of an unread cluster %q became %q", previous, s.addressesOf(t, name))
		}
		r.source.mutateAndNotify(func() { r.source.unread = nil; r.source.pods[replicaID("n1", 1)] = "10.8.8.8" })
		advanceTime(time.Second)
		if got := s.addressesOf(t, name); got != "10.8.8.8" {
			t.Errorf("the cluster is read again, and its name holds %q", got)
		}
	})
}

// A cluster is unreachable but its watch reports no error. Newer records from another writer must stay.
func TestWriterWithStaleWatchKeepsNewerRecords(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, _ *sync.Writer) {
		s := r.servers[0]
		const name = "bank-0.n1.bank.example.com."
		r.source.mu.Lock()
		r.source.unreachable = []string{"n1"}
		r.source.mu.Unlock()
		other := newFakeSource(r.source.topology)
		other.pods[replicaID("n1", 0)] = "10.7.7.7"
		syncZoneOnce(t, other, s)
		advanceTime(2*sync.DefaultRecheck + unreachableProbeDelay)
		for i := range 10 { // at different points of the probe cycle
			ip := fmt.Sprintf("10.9.9.%d", i)
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("w1", 1)] = ip })
			advanceTime(200 * time.Millisecond)
			if got := s.addressesOf(t, "bank-1.w1.bank.example.com."); got != ip {
				t.Errorf("another cluster's change %d is held up: its name holds %q", i, got)
			}
			advanceTime(time.Second)
		}
		if got := s.addressesOf(t, name); got != "10.7.7.7" {
			t.Errorf("another writer's record for an unreachable cluster became %q", got)
		}
		r.source.mu.Lock()
		r.source.unreachable = nil
		r.source.pods[replicaID("n1", 0)] = "10.6.6.6"
		r.source.mu.Unlock()
		advanceTime(2*sync.DefaultClusterPollInterval + unreachableProbeDelay)
		if got := s.addressesOf(t, name); got != "10.6.6.6" {
			t.Errorf("the cluster answers again, and its name holds %q", got)
		}
	})
}

func syncZoneOnce(t testing.TB, c *fakeSource, s *fakeDNSServer) {
	t.Helper()
	w, _, err := c.DesiredRecords(nil)
	if err != nil {
		t.Fatal(err)
	}
	target := sync.Target{Server: "ns:53", Zone: zoneNameOf(s), Provider: s}
	for _, o := range sync.Apply(t.Context(), target, sync.Read(t.Context(), target, w).Plan(w, dns.Options{})) {
		if o.Err != nil {
			t.Fatal(o.Err)
		}
	}
}

// A concurrent writer publishes a pod's new address. Desired records computed after the read change nothing; older ones would revert it.
func TestPlanAfterReadKeepsConcurrentChanges(t *testing.T) {
	c, s := newFakeSource(mustParseTopology(t)), newFakeDNSServer(t, "bank.example.com.")
	syncZoneOnce(t, c, s)
	before, _, _ := c.DesiredRecords(nil)
	c.pods[replicaID("n1", 0)] = "10.7.7.7"
	syncZoneOnce(t, c, s)
	read := sync.Read(t.Context(), sync.Target{Server: "ns:53", Zone: zoneNameOf(s), Provider: s}, before)
	now, _, _ := c.DesiredRecords(nil)
	if p := read.Plan(now, dns.Options{})[0]; p.Err != nil || len(p.Sets) != 0 {
		t.Errorf("planned: %+v", p)
	}
	if p := read.Plan(before, dns.Options{})[0]; len(p.Sets) == 0 {
		t.Error("the stale view needs no changes: the test is vacuous")
	}
}

// Withheld deletions are logged once, and block no other change.
func TestWriterWithholdsDeletionsAboveCap(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		fewer := mustParseTopology(t, "bank: 20", "bank: 5")
		r.source.mutateAndNotify(func() {
			r.source.topology = fewer
			for i := 5; i < 20; i++ {
				delete(r.source.pods, replicaID("e1", i))
			}
			r.source.pods[replicaID("w1", 0)] = "10.9.9.9"
		})
		advanceTime(2 * sync.DefaultRecheck)
		if s.addressesOf(t, "bank-19.e1.bank.example.com") == "" || s.addressesOf(t, "bank-0.w1.bank.example.com") != "10.9.9.9" {
			t.Error("the deletes were made, or held up another change")
		}
		if z := w.Status().Zones[0]; z.Withheld != 15 || z.Err != nil {
			t.Errorf("status %+v", z)
		}
		golden.Assert(t, r.loggedWarnings(), "log-delete-cap.golden")
	})
}

// The obstacle is logged once, and blocks no other name.
func TestWriterDoesNotOverwriteForeignRecord(t *testing.T) {
	foreign := dns.RecordSet{Name: "bank-0.w1.bank.example.com.", Type: dns.TypeA, TTL: 60, Values: []string{"192.0.2.7"}}
	edit := func(r *writerFixture) { r.servers[0] = newFakeDNSServer(t, "bank.example.com.", foreign) }
	withRunningWriter(t, 1, edit, func(r *writerFixture, w *sync.Writer) {
		advanceTime(3 * sync.DefaultRecheck)
		s := r.servers[0]
		if s.addressesOf(t, foreign.Name) != "192.0.2.7" || s.addressesOf(t, "bank-1.w1.bank.example.com") == "" {
			t.Error("a foreign name was overwritten, or held up others")
		}
		if n := w.Status().Zones[0].Obstacles; n != 1 {
			t.Errorf("%d obstacles, want 1", n)
		}
		golden.Assert(t, r.loggedWarnings(), "log-obstacle.golden")
	})
}

// A change that is overwritten before it is verified counts as a conflict, not a failure.
func TestWriterRereadsWhenChangeIsOverwritten(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		reads, _ := s.requestCounts()
		s.mu.Lock()
		s.overtaken = true
		s.mu.Unlock()
		r.source.mutateAndNotify(func() { r.source.pods[replicaID("e1", 0)] = "10.9.9.9" })
		advanceTime(time.Second)
		now, _ := s.requestCounts()
		if z := w.Status().Zones[0]; z.Conflicts != 1 || z.Err != nil || now != reads+1 || r.loggedWarnings() != "" {
			t.Errorf("%d readings, %+v\n%s", now-reads, z, r.log)
		}
	})
}
