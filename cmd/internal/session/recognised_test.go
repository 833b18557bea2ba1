package session

import (
	"log/slog"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Overlays applied by other tools leave no state ConfigMap. A returning cluster is watched even if another stays unreachable, but only
// after a grace period, and never if its context points to the wrong cluster.
func TestBackWithoutRecord(t *testing.T) {
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "shop.db.example.com"},
		Regions: []regions.Region{{Name: "r", Clusters: []regions.Cluster{
			{Name: "a", Namespace: "shop", Replicas: 1},
			{Name: "b", Namespace: "shop", Replicas: 1},
			{Name: "c", Namespace: "shop", Replicas: 1},
		}}},
	}}
	away := func(name string) planner.Observation {
		return planner.Observation{Cluster: name, Unreachable: "no route"}
	}
	at := func(name, uid string, recorded map[string]string) planner.Observation {
		state := regions.ClusterState{Cluster: name, UID: uid}
		state.Record.Clusters = recorded
		return planner.Observation{Cluster: name, State: state}
	}
	for what, test := range map[string]struct {
		a, b    planner.Observation
		c       *planner.Observation // its observation after b returns, or nil if it stays unreachable
		watched bool
	}{
		"the correct cluster":                    {at("a", "uid-a", nil), at("b", "uid-b", nil), nil, true},
		"no cluster was reachable before":        {away("a"), at("b", "uid-b", nil), nil, true},
		"the same cluster as a":                  {at("a", "uid-a", nil), at("b", "uid-a", nil), nil, false},
		"UID differs from the one recorded in a": {at("a", "uid-a", map[string]string{"b": "uid-b"}), at("b", "uid-x", nil), nil, false},
		"UID differs from the one c reports later": {
			at("a", "uid-a", nil), at("b", "uid-x", nil), new(at("c", "uid-c", map[string]string{"b": "uid-b"})), false,
		},
	} {
		t.Run(what, func(t *testing.T) {
			now := time.Unix(1_700_000_000, 0)
			w := &Clusters{Deployment: &Deployment{Topology: topology}, Log: slog.New(slog.DiscardHandler), Now: func() time.Time {
				return now
			}}
			r := w.recognise([]planner.Observation{test.a, away("b"), away("c")})
			if r.judge(test.b) == nil {
				t.Error("the cluster is watched before another could supply a state ConfigMap")
			}
			if test.c != nil {
				if err := r.judge(*test.c); err != nil {
					t.Errorf("c: %v", err)
				}
			}
			now = now.Add(recordPatience)
			_ = r.judge(test.b)
			if _, _, err := r.Way("b")(); (err == nil) != test.watched {
				t.Errorf("watched: %t, want %t (%v)", err == nil, test.watched, err)
			}
		})
	}
}
