package dnsservers

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// A new cluster without a state ConfigMap is not enough to determine the seed targets.
func TestCheckSeedsKnown(t *testing.T) {
	recorded := planner.Observation{Cluster: "use1"}
	recorded.State.Stored.Database.Slots = []regions.ReplicaID{{Cluster: "use1", Pool: "bank"}}
	fresh := planner.Observation{Cluster: "euw1"}
	unreachable := errors.New("use1 is unreachable")
	tests := map[string]struct {
		observed []planner.Observation
		missing  error
		known    bool
	}{
		"all clusters are reachable":                 {[]planner.Observation{recorded, fresh}, nil, true},
		"nothing is installed":                       {[]planner.Observation{fresh}, nil, true},
		"a cluster with recorded seeds is reachable": {[]planner.Observation{recorded}, unreachable, true},
		"only a cluster without state is reachable":  {[]planner.Observation{fresh}, unreachable, false},
		"nobody answers":                             {nil, unreachable, false},
	}
	for name, test := range tests {
		if err := CheckSeedsKnown(test.observed, test.missing); (err == nil) != test.known || err != nil && !errors.Is(err, unreachable) {
			t.Errorf("%s: got %v, known: %v", name, err, test.known)
		}
	}
}

type fakeStateCluster struct {
	cluster string
	regions.StateConfigMap
	unreachable atomic.Bool
}

var errFakeUnreachable = errors.New("away")

func (*fakeStateCluster) Clientset() kubernetes.Interface { return nil }

func (r *fakeStateCluster) ReadState(context.Context, string, string) (regions.StateConfigMap, error) {
	if r.unreachable.Load() {
		return regions.StateConfigMap{}, &kube.Unreachable{Cluster: r.cluster, Err: errFakeUnreachable}
	}
	return r.StateConfigMap, nil
}

// The seed targets stay unknown while only a new cluster, which has no state ConfigMap, is reachable.
func TestNewClusterDoesNotDetermineSeeds(t *testing.T) {
	t.Parallel()
	added, existing := &fakeStateCluster{cluster: "par2"}, &fakeStateCluster{cluster: "par1"}
	existing.Database.Slots = []regions.ReplicaID{{Cluster: "par1", Pool: "shop", Ordinal: 1}, {Cluster: "par1", Pool: "shop"}}
	existing.unreachable.Store(true)
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "shop.db.example.com"},
		Regions: []regions.Region{{Name: "paris", Clusters: []regions.Cluster{
			{Name: "par1", Namespace: "shop", Replicas: 2}, {Name: "par2", Namespace: "shop", Replicas: 1},
		}}},
	}}
	server, err := serve.New(t.Context(), serve.Config{
		Topology: topology, Slots: regions.AssignSeeds(topology, nil), SeedsUnknown: true, Now: time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	connect := func(name string) ClusterConnector {
		return func() (ClusterClient, <-chan struct{}, error) {
			return map[string]*fakeStateCluster{"par1": existing, "par2": added}[name], nil, nil
		}
	}
	seeds := NewSeedTracker(topology, connect, server, time.Now, slog.New(slog.DiscardHandler))
	if err := seeds.refreshSeeds(t.Context()); !errors.Is(err, errFakeUnreachable) || !seeds.HasReadState("par2") ||
		seeds.HasReadState("par1") {
		t.Errorf("a new cluster alone: %v", err)
	}
	if _, err := seeds.CheckKnown(); err == nil {
		t.Error("its state ConfigMap lists the seeds")
	}
	if view, _ := server.View(); len(view.Slots) > 0 {
		t.Errorf("seeds were invented: %v", view.Slots)
	}
	existing.unreachable.Store(false)
	if err := seeds.refreshSeeds(t.Context()); err != nil {
		t.Error(err)
	}
	_, err = seeds.CheckKnown()
	if view, _ := server.View(); err != nil || !slices.Equal(view.Slots[:2], []regions.ReplicaID{
		{Cluster: "par1", Pool: "shop", Ordinal: 1}, {Cluster: "par1", Pool: "shop"},
	}) {
		t.Errorf("the seeds are %v, %v", view.Slots, err)
	}
}

// Otherwise a cluster with an older state ConfigMap would revert the seed DNS names.
func TestStateOfUnreachableClusterIsKept(t *testing.T) {
	topology := &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{
		Name: "us", Clusters: []regions.Cluster{{Name: "use1", Replicas: 1}, {Name: "usw1", Replicas: 1}},
	}}}}
	unreachable := func(string) ClusterConnector {
		return func() (ClusterClient, <-chan struct{}, error) { return nil, nil, errFakeUnreachable }
	}
	seeds := NewSeedTracker(topology, unreachable, nil, nil, nil)
	var record regions.StateConfigMap
	record.Database.Slots = []regions.ReplicaID{{Cluster: "use1", Pool: "bank"}}
	seeds.lastState.Store("use1", record)
	observed, missing := seeds.readAllStateConfigMaps(t.Context())
	if len(observed) != 1 || len(observed[0].State.Stored.Database.Slots) != 1 || missing == nil {
		t.Errorf("cluster that was read and is now unreachable: %+v, missing %v", observed, missing)
	}
}
