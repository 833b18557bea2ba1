package sync_test

import (
	"fmt"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

// An edit counts once, however often it is read while its cluster is unavailable. It counts again if it is repeated after a revert.
func TestWriterCountsEachExternalEditOnce(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		const name = "bank-0.w1.bank.example.com."
		s := r.servers[0]
		previous := s.addressesOf(t, name)
		edit := func() {
			change := dns.Change{
				Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{previous}, After: []string{"192.0.2.1"}, TTL: 5,
			}
			if results, err := s.Zone.Apply(t.Context(), zoneNameOf(s), []dns.ChangeSet{{
				Name:    name,
				Changes: []dns.Change{change},
			}}); err != nil || results[0].Err != nil {
				t.Fatal(results, err)
			}
		}
		r.source.mutateAndNotify(func() { r.source.unread = []string{"w1"} })
		edit()
		for i := range 6 { // pods of other clusters change between reads
			advanceTime(sync.DefaultRecheck)
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("n1", 0)] = fmt.Sprintf("10.9.0.%d", i) })
		}
		if n := w.Status().Zones[0].Drift; n != 1 {
			t.Errorf("one edit counts %d times", n)
		}
		golden.Assert(t, r.loggedWarnings(), "log-edit-that-stays.golden")
		r.source.mutateAndNotify(func() { r.source.unread = nil })
		advanceTime(2 * sync.DefaultRecheck)
		if got := s.addressesOf(t, name); got != previous {
			t.Errorf("the edit was not reverted: %s", got)
		}
		edit()
		advanceTime(2 * sync.DefaultRecheck)
		if n := w.Status().Zones[0].Drift; n != 2 {
			t.Errorf("two edits count %d times", n)
		}
	})
}
