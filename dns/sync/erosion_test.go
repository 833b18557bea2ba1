package sync_test

import (
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/sync"
)

// Undeclared replicas lose their pods one at a time. Recreated names do not count, and after a day the cap is based on the remaining
// names.
func TestWriterDeleteCapOverPasses(t *testing.T) {
	started(t, 1, nil, func(r *rig, w *sync.Writer) {
		s := r.servers[0]
		standing := func() (n int) {
			for i := range 20 {
				if s.a(t, id("e1", i).Pod()+".e1.bank.example.com") != "" {
					n++
				}
			}
			return n
		}
		fewer := topology(t, "bank: 20", "bank: 2")
		r.clusters.alter(func() { r.clusters.topology = fewer })
		after(time.Second)
		for range 8 { // a pod that is recreated repeatedly
			was := r.clusters.pods[id("e1", 19)]
			r.clusters.alter(func() { delete(r.clusters.pods, id("e1", 19)) })
			after(time.Minute)
			r.clusters.alter(func() { r.clusters.pods[id("e1", 19)] = was })
			after(time.Minute)
		}
		if n := standing(); n != 20 || w.Status().Zones[0].Withheld != 0 {
			t.Fatalf("%d names exist and %d are withheld before any permanent removal", n, w.Status().Zones[0].Withheld)
		}
		for i := 2; i < 20; i++ {
			r.clusters.alter(func() { delete(r.clusters.pods, id("e1", i)) })
			after(time.Minute)
		}
		after(2 * sync.DefaultRecheck)
		if n := standing(); n != 14 {
			t.Errorf("%d of twenty names remain, want 14", n)
		}
		if z := w.Status().Zones[0]; z.Withheld != 12 || z.Err != nil {
			t.Errorf("status %+v", z)
		}
		golden.Assert(t, r.warnings(), "log-delete-cap-over-passes.golden")
		r.clusters.alter(func() { r.clusters.topology = topology(t) })
		after(time.Second)
		if z := w.Status().Zones[0]; z.Withheld != 0 {
			t.Errorf("they are declared again: %+v", z)
		}
		after(sync.DeleteWindow)
		r.clusters.alter(func() { r.clusters.topology = topology(t, "bank: 20", "bank: 17") })
		after(sync.DefaultRecheck)
		if n := standing(); n != 11 {
			t.Errorf("a day later %d of 14 names remain, want 11", n)
		}
	})
}
