package nameservers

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
func TestSeedsKnown(t *testing.T) {
	recorded := planner.Observation{Cluster: "use1"}
	recorded.State.Record.Database.Slots = []regions.ReplicaID{{Cluster: "use1", Pool: "bank"}}
	fresh := planner.Observation{Cluster: "euw1"}
	silent := errors.New("use1 does not answer")
	tests := map[string]struct {
		observed []planner.Observation
		missing  error
		known    bool
	}{
		"all clusters are reachable":                 {[]planner.Observation{recorded, fresh}, nil, true},
		"nothing is installed":                       {[]planner.Observation{fresh}, nil, true},
		"a cluster with recorded seeds is reachable": {[]planner.Observation{recorded}, silent, true},
		"only a cluster without state is reachable":  {[]planner.Observation{fresh}, silent, false},
		"nobody answers":                             {nil, silent, false},
	}
	for name, test := range tests {
		if err := SeedsKnown(test.observed, test.missing); (err == nil) != test.known || err != nil && !errors.Is(err, silent) {
			t.Errorf("%s: got %v, known: %v", name, err, test.known)
		}
	}
}

type recordOf struct {
	cluster string
	regions.Record
	silent atomic.Bool
}

var errAway = errors.New("away")

func (*recordOf) Clientset() kubernetes.Interface { return nil }

func (r *recordOf) ReadRecord(context.Context, string, string) (regions.Record, error) {
	if r.silent.Load() {
		return regions.Record{}, &kube.Unreachable{Cluster: r.cluster, Err: errAway}
	}
	return r.Record, nil
}

// The seed targets stay unknown while only a new cluster, which has no state ConfigMap, is reachable.
func TestSeedsAfterAClusterWasAdded(t *testing.T) {
	t.Parallel()
	added, settled := &recordOf{cluster: "par2"}, &recordOf{cluster: "par1"}
	settled.Database.Slots = []regions.ReplicaID{{Cluster: "par1", Pool: "shop", Ordinal: 1}, {Cluster: "par1", Pool: "shop"}}
	settled.silent.Store(true)
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "shop"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "shop.db.example.com"},
		Regions: []regions.Region{{Name: "paris", Clusters: []regions.Cluster{
			{Name: "par1", Namespace: "shop", Replicas: 2}, {Name: "par2", Namespace: "shop", Replicas: 1},
		}}},
	}}
	server, err := serve.New(t.Context(), serve.Config{
		Topology: topology, Slots: regions.Slots(topology, nil), SeedsUnknown: true, Now: time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	way := func(name string) Way {
		return func() (NameSource, <-chan struct{}, error) {
			return map[string]*recordOf{"par1": settled, "par2": added}[name], nil, nil
		}
	}
	slots := NewRecordedSlots(topology, way, server, time.Now, slog.New(slog.DiscardHandler))
	if err := slots.look(t.Context()); !errors.Is(err, errAway) || !slots.HasRead("par2") || slots.HasRead("par1") {
		t.Errorf("a new cluster alone: %v", err)
	}
	if _, err := slots.Known(); err == nil {
		t.Error("its state ConfigMap lists the seeds")
	}
	if view, _ := server.View(); len(view.Slots) > 0 {
		t.Errorf("seeds were invented: %v", view.Slots)
	}
	settled.silent.Store(false)
	if err := slots.look(t.Context()); err != nil {
		t.Error(err)
	}
	_, err = slots.Known()
	if view, _ := server.View(); err != nil || !slices.Equal(view.Slots[:2], []regions.ReplicaID{
		{Cluster: "par1", Pool: "shop", Ordinal: 1}, {Cluster: "par1", Pool: "shop"},
	}) {
		t.Errorf("the seeds are %v, %v", view.Slots, err)
	}
}

// Otherwise a cluster with an older state ConfigMap would revert the seed DNS names.
func TestRecordsOutliveTheirCluster(t *testing.T) {
	topology := &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{
		Name: "us", Clusters: []regions.Cluster{{Name: "use1", Replicas: 1}, {Name: "usw1", Replicas: 1}},
	}}}}
	silent := func(string) Way {
		return func() (NameSource, <-chan struct{}, error) { return nil, nil, errAway }
	}
	slots := NewRecordedSlots(topology, silent, nil, nil, nil)
	var record regions.Record
	record.Database.Slots = []regions.ReplicaID{{Cluster: "use1", Pool: "bank"}}
	slots.read.Store("use1", record)
	observed, missing := slots.records(t.Context())
	if len(observed) != 1 || len(observed[0].State.Record.Database.Slots) != 1 || missing == nil {
		t.Errorf("cluster that was read and is now unreachable: %+v, missing %v", observed, missing)
	}
}
