package dnsservers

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
func TestUnknownSeedsLoggingIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
			DNS: regions.DNS{Zone: "shop.db.example.com"},
			Regions: []regions.Region{{
				Name: "paris", Clusters: []regions.Cluster{{Name: "par1", Replicas: 1}, {Name: "par2", Replicas: 1}},
			}},
		}}
		server, err := serve.New(t.Context(), serve.Config{
			Topology: topology, Slots: regions.AssignSeeds(topology, nil), SeedsUnknown: true, Now: time.Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		var refused atomic.Bool
		var attempts atomic.Int32
		connect := func(name string) ClusterConnector {
			return func() (ClusterClient, <-chan struct{}, error) {
				if refused.Load() && name == "par2" {
					return nil, nil, &kube.Forbidden{Cluster: name}
				}
				return nil, nil, &kube.Unreachable{Cluster: name, Err: errors.New("attempt " + strings.Repeat("I", int(attempts.Add(1))%7))}
			}
		}
		var output dnstest.Log
		seeds := NewSeedTracker(topology, connect, server, time.Now, slog.New(slog.NewTextHandler(&output, nil)))
		go seeds.PollStateConfigMaps(t.Context())
		read := 0
		expectLogs := func(after time.Duration, full, brief int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			text := output.String()[read:]
			read += len(text)
			if n := strings.Count(text, "attempt"); n != 2*full && (!refused.Load() || n != full) ||
				strings.Count(text, "\n") != full+brief {
				t.Errorf("want %d full and %d brief lines, got\n%s", full, brief, text)
			}
		}
		expectLogs(9*time.Minute, 1, 0)
		expectLogs(2*time.Minute, 0, 1)
		expectLogs(30*time.Minute, 0, 3)
		refused.Store(true)
		expectLogs(2*time.Minute, 1, 0)
		expectLogs(9*time.Minute, 0, 1)

		for _, c := range []string{"par1", "par2"} {
			var record regions.StateConfigMap
			record.Database.Slots = []regions.ReplicaID{{Cluster: c, Pool: "shop"}}
			seeds.lastState.Store(c, record)
		}
		expectLogs(time.Hour, 0, 1)
	})
}
