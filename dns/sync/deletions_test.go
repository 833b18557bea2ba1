package sync_test

import (
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/sync"
)

// Undeclared replicas lose their pods one at a time. Recreated names do not count, and after a day the cap is based on the remaining
// names.
func TestDeleteCapAppliesAcrossPasses(t *testing.T) {
	withRunningWriter(t, 1, nil, func(r *writerFixture, w *sync.Writer) {
		s := r.servers[0]
		remaining := func() (n int) {
			for i := range 20 {
				if s.addressesOf(t, replicaID("e1", i).Pod()+".e1.bank.example.com") != "" {
					n++
				}
			}
			return n
		}
		fewer := mustParseTopology(t, "bank: 20", "bank: 2")
		r.source.mutateAndNotify(func() { r.source.topology = fewer })
		advanceTime(time.Second)
		for range 8 { // a pod that is recreated repeatedly
			previous := r.source.pods[replicaID("e1", 19)]
			r.source.mutateAndNotify(func() { delete(r.source.pods, replicaID("e1", 19)) })
			advanceTime(time.Minute)
			r.source.mutateAndNotify(func() { r.source.pods[replicaID("e1", 19)] = previous })
			advanceTime(time.Minute)
		}
		if n := remaining(); n != 20 || w.Status().Zones[0].Withheld != 0 {
			t.Fatalf("%d names exist and %d are withheld before any permanent removal", n, w.Status().Zones[0].Withheld)
		}
		for i := 2; i < 20; i++ {
			r.source.mutateAndNotify(func() { delete(r.source.pods, replicaID("e1", i)) })
			advanceTime(time.Minute)
		}
		advanceTime(2 * sync.DefaultRecheck)
		if n := remaining(); n != 14 {
			t.Errorf("%d of twenty names remain, want 14", n)
		}
		if z := w.Status().Zones[0]; z.Withheld != 12 || z.Err != nil {
			t.Errorf("status %+v", z)
		}
		golden.Assert(t, r.loggedWarnings(), "log-delete-cap-over-passes.golden")
		r.source.mutateAndNotify(func() { r.source.topology = mustParseTopology(t) })
		advanceTime(time.Second)
		if z := w.Status().Zones[0]; z.Withheld != 0 {
			t.Errorf("they are declared again: %+v", z)
		}
		advanceTime(sync.DeleteWindow)
		r.source.mutateAndNotify(func() { r.source.topology = mustParseTopology(t, "bank: 20", "bank: 17") })
		advanceTime(sync.DefaultRecheck)
		if n := remaining(); n != 11 {
			t.Errorf("a day later %d of 14 names remain, want 11", n)
		}
	})
}
