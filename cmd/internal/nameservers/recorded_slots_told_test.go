package nameservers

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// The failure is logged in full when it starts or its reason changes, briefly while it lasts, and once more on recovery. Details that
// differ between attempts do not count as a change.
func TestUnknownSeedsAreToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
			DNS: regions.DNS{Zone: "shop.db.example.com"},
			Regions: []regions.Region{{
				Name: "paris", Clusters: []regions.Cluster{{Name: "par1", Replicas: 1}, {Name: "par2", Replicas: 1}},
			}},
		}}
		server, err := serve.New(t.Context(), serve.Config{
			Topology: topology, Slots: regions.Slots(topology, nil), SeedsUnknown: true, Now: time.Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		var refused atomic.Bool
		var attempts atomic.Int32
		way := func(name string) Way {
			return func() (NameSource, <-chan struct{}, error) {
				if refused.Load() && name == "par2" {
					return nil, nil, &kube.Forbidden{Cluster: name}
				}
				return nil, nil, &kube.Unreachable{Cluster: name, Err: errors.New("attempt " + strings.Repeat("I", int(attempts.Add(1))%7))}
			}
		}
		var said dnstest.Log
		slots := NewRecordedSlots(topology, way, server, time.Now, slog.New(slog.NewTextHandler(&said, nil)))
		go slots.Follow(t.Context())
		read := 0
		says := func(after time.Duration, whole, brief int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			text := said.String()[read:]
			read += len(text)
			if n := strings.Count(text, "attempt"); n != 2*whole && (!refused.Load() || n != whole) ||
				strings.Count(text, "\n") != whole+brief {
				t.Errorf("want %d full and %d brief lines, got\n%s", whole, brief, text)
			}
		}
		says(9*time.Minute, 1, 0)
		says(2*time.Minute, 0, 1)
		says(30*time.Minute, 0, 3)
		refused.Store(true)
		says(2*time.Minute, 1, 0)
		says(9*time.Minute, 0, 1)

		for _, c := range []string{"par1", "par2"} {
			var record regions.Record
			record.Database.Slots = []regions.ReplicaID{{Cluster: c, Pool: "shop"}}
			slots.read.Store(c, record)
		}
		says(time.Hour, 0, 1)
	})
}
