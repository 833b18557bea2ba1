package serve_test

import (
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// Several StatefulSets can share a governing Service, such as the voters and observers of one ensemble.
func TestPoolsOfOneService(t *testing.T) {
	one := newCluster(t, "use1")
	one.put(t, "s", slicePod("bank-0", "a", "10.1.0.1"), slicePod("bank-0-0", "b", "10.1.0.2"), slicePod("other-0", "c", "10.1.0.3"))
	source := one.source()
	source.Services = map[string]string{"bank": "bank-headless", "bank-0": "bank-headless"}
	topology := bank()
	topology.Spec.Regions = []regions.Region{{Name: "us-east1", Clusters: []regions.Cluster{
		{Name: "use1", Pools: map[string]int{"bank": 1, "bank-0": 1}},
	}}}
	_, address := startSynced(t, serve.Config{Topology: topology, Sources: []serve.Source{source}})
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.1]")
	eventually(t, address, "bank-0-0.use1."+origin, "NOERROR[10.1.0.2]")
	eventually(t, address, "use1."+origin, "NOERROR[10.1.0.1 10.1.0.2]")
}

// The running pod wins even if it was seen first. A terminating pod without a replacement keeps its record until it is gone.
func TestTerminatingGivesWay(t *testing.T) {
	one := newCluster(t, "use1")
	one.put(t, "first", slicePod("bank-0", "a", "10.1.0.1"))
	_, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{one.source()}})
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.1]")
	one.put(t, "second", terminating(slicePod("bank-0", "b", "10.1.0.2")), slicePod("bank-1", "c", "10.1.0.3"))
	eventually(t, address, "bank-1.use1."+origin, "NOERROR[10.1.0.3]")
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.1]")
	one.set(t, newSlice("first", "bank-headless"))
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.2]")
}

// Cilium Cluster Mesh and Karmada add other clusters' pods to the same Service. Ignoring them must not count as watch lag.
func TestCopiesOfOtherClusters(t *testing.T) {
	one := newCluster(t, "use1")
	one.put(t, "hand-made", slicePod("bank-0", "a", "10.1.0.1"))
	log := &sharedLog{}
	server, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{one.source()}, Log: log.logger()})
	for manager, pod := range map[string]discoveryv1.Endpoint{
		"endpointslice-mesh-controller.cilium.io":      slicePod("bank-0", "", "10.2.0.1"),
		"endpointslice-dispatch-controller.karmada.io": slicePod("bank-0", "b", "10.3.0.1"),
		"endpointslice-controller.k8s.io":              slicePod("bank-1", "c", "10.1.0.2"),
		"endpointslicemirroring-controller.k8s.io":     slicePod("bank-2", "d", "10.1.0.3"),
	} {
		slice := newSlice(manager, "bank-headless", pod)
		slice.Labels[discoveryv1.LabelManagedBy] = manager
		if _, err := one.client.DiscoveryV1().EndpointSlices(namespace).Create(t.Context(), slice, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if behind := server.Behind(t.Context()); len(behind) > 0 {
		t.Errorf("behind: %v", behind)
	}
	eventually(t, address, "use1."+origin, "NOERROR[10.1.0.1 10.1.0.2 10.1.0.3]")
	if log.count(" manager=") != 2 || log.count("mesh-controller.cilium.io") != 1 || log.count("karmada.io") != 1 {
		t.Errorf("want one log entry for each manager of ignored slices:\n%s", log.lines("INFO"))
	}
}
