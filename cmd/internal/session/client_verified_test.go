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
func TestReturningClusterIsVerifiedWithoutStateConfigMap(t *testing.T) {
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "shop.db.example.com"},
		Regions: []regions.Region{{Name: "r", Clusters: []regions.Cluster{
			{Name: "a", Namespace: "shop", Replicas: 1},
			{Name: "b", Namespace: "shop", Replicas: 1},
			{Name: "c", Namespace: "shop", Replicas: 1},
		}}},
	}}
	unreachable := func(name string) planner.Observation {
		return planner.Observation{Cluster: name, Unreachable: "no route"}
	}
	reachable := func(name, uid string, recorded map[string]string) planner.Observation {
		state := regions.ClusterState{Cluster: name, UID: uid}
		state.Stored.Clusters = recorded
		return planner.Observation{Cluster: name, State: state}
	}
	for what, test := range map[string]struct {
		a, b    planner.Observation
		c       *planner.Observation // its observation after b returns, or nil if it stays unreachable
		watched bool
	}{
		"the correct cluster":             {reachable("a", "uid-a", nil), reachable("b", "uid-b", nil), nil, true},
		"no cluster was reachable before": {unreachable("a"), reachable("b", "uid-b", nil), nil, true},
		"the same cluster as a":           {reachable("a", "uid-a", nil), reachable("b", "uid-a", nil), nil, false},
		"UID differs from the one recorded in a": {reachable("a", "uid-a", map[string]string{"b": "uid-b"}), reachable("b", "uid-x",
			nil), nil, false},
		"UID differs from the one c reports later": {
			reachable("a", "uid-a", nil), reachable("b", "uid-x", nil), new(reachable("c", "uid-c", map[string]string{"b": "uid-b"})),
			false,
		},
	} {
		t.Run(what, func(t *testing.T) {
			now := time.Unix(1_700_000_000, 0)
			w := &Clusters{Deployment: &Deployment{Topology: topology}, Log: slog.New(slog.DiscardHandler), Now: func() time.Time {
				return now
			}}
			r := w.newVerifiedClusters([]planner.Observation{test.a, unreachable("b"), unreachable("c")})
			if r.verifyIdentity(test.b) == nil {
				t.Error("the cluster is watched before another could supply a state ConfigMap")
			}
			if test.c != nil {
				if err := r.verifyIdentity(*test.c); err != nil {
					t.Errorf("c: %v", err)
				}
			}
			now = now.Add(stateConfigMapGracePeriod)
			_ = r.verifyIdentity(test.b)
			if _, _, err := r.ConnectorFor("b")(); (err == nil) != test.watched {
				t.Errorf("watched: %t, want %t (%v)", err == nil, test.watched, err)
			}
		})
	}
}
