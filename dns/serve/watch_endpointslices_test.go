package serve_test

import (
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// Several StatefulSets can share a governing Service, such as the voters and observers of one ensemble.
func TestPoolsShareGoverningService(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "s", newSliceEndpoint("bank-0", "a", "10.1.0.1"), newSliceEndpoint("bank-0-0", "b", "10.1.0.2"),
		newSliceEndpoint("other-0", "c", "10.1.0.3"))
	source := use1.asSource()
	source.Services = map[string]string{"bank": "bank-headless", "bank-0": "bank-headless"}
	topology := bankTopology()
	topology.Spec.Regions = []regions.Region{{Name: "us-east1", Clusters: []regions.Cluster{
		{Name: "use1", Pools: map[string]int{"bank": 1, "bank-0": 1}},
	}}}
	_, address := startSyncedServer(t, serve.Config{Topology: topology, Sources: []serve.Source{source}})
	assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR[10.1.0.1]")
	assertEventuallyResolves(t, address, "bank-0-0.use1."+zoneOrigin, "NOERROR[10.1.0.2]")
	assertEventuallyResolves(t, address, "use1."+zoneOrigin, "NOERROR[10.1.0.1 10.1.0.2]")
}

// The running pod wins even if it was seen first. A terminating pod without a replacement keeps its record until it is gone.
func TestRunningPodIsPreferredOverTerminatingPod(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "first", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
	_, address := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}})
	assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR[10.1.0.1]")
	use1.addEndpoints(t, "second", asTerminating(newSliceEndpoint("bank-0", "b", "10.1.0.2")), newSliceEndpoint("bank-1", "c", "10.1.0.3"))
	assertEventuallyResolves(t, address, "bank-1.use1."+zoneOrigin, "NOERROR[10.1.0.3]")
	assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR[10.1.0.1]")
	use1.updateSlice(t, newEndpointSlice("first", "bank-headless"))
	assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR[10.1.0.2]")
}

// Cilium Cluster Mesh and Karmada add other clusters' pods to the same Service. Ignoring them must not count as watch lag.
func TestIgnoresSlicesFromMultiClusterControllers(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "hand-made", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
	log := &capturedLog{}
	server, address := startSyncedServer(t, serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource()},
		Log: log.logger(),
	})
	for manager, pod := range map[string]discoveryv1.Endpoint{
		"endpointslice-mesh-controller.cilium.io":      newSliceEndpoint("bank-0", "", "10.2.0.1"),
		"endpointslice-dispatch-controller.karmada.io": newSliceEndpoint("bank-0", "b", "10.3.0.1"),
		"endpointslice-controller.k8s.io":              newSliceEndpoint("bank-1", "c", "10.1.0.2"),
		"endpointslicemirroring-controller.k8s.io":     newSliceEndpoint("bank-2", "d", "10.1.0.3"),
	} {
		slice := newEndpointSlice(manager, "bank-headless", pod)
		slice.Labels[discoveryv1.LabelManagedBy] = manager
		if _, err := use1.client.DiscoveryV1().EndpointSlices(testNamespace).Create(t.Context(), slice,
			metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if stale := server.FindStaleClusters(t.Context()); len(stale) > 0 {
		t.Errorf("behind: %v", stale)
	}
	assertEventuallyResolves(t, address, "use1."+zoneOrigin, "NOERROR[10.1.0.1 10.1.0.2 10.1.0.3]")
	if log.countOccurrences(" manager=") != 2 || log.countOccurrences("mesh-controller.cilium.io") != 1 ||
		log.countOccurrences("karmada.io") != 1 {
		t.Errorf("want one log entry for each manager of ignored slices:\n%s", log.uniqueLinesAtLevel("INFO"))
	}
}
