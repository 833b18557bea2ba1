package database

import (
	"testing"
	"time"
)

func TestRelativeSeedsResolveInOwnNamespace(t *testing.T) {
	t.Parallel()
	for seed, want := range map[string]int{"db": 2, "db-0.db": 2, "db-0.db.blue": 1, "join-0.db.example.com": 1} {
		var w Simulation
		for _, namespace := range []string{"blue", "green"} {
			for _, pod := range []string{"db-0", "db-1"} {
				host := pod + ".db." + namespace + ".svc.cluster.local"
				w.StartNode(Replica{Namespace: namespace, Pod: pod, PodUID: host, VolumeID: host, Address: host, Seeds: []string{seed}},
					time.Time{}, time.Time{}, nil)
			}
		}
		if len(w.Databases) != want {
			t.Errorf("--join %s: %d databases, want %d", seed, len(w.Databases), want)
		}
	}
}
