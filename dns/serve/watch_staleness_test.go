package serve_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
)

// A cluster whose watch lags is as stale as an unreachable one. Events that arrive in time are in the view on return.
func TestFindStaleClustersDetectsLaggingWatch(t *testing.T) {
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.useManualWatchEvents()
	api := use1.client.DiscoveryV1().EndpointSlices(testNamespace)
	s, deleted := newEndpointSlice("s", "bank-headless", newSliceEndpoint("bank-0", "a", "10.1.0.4")),
		newEndpointSlice("gone", "bank-headless", newSliceEndpoint("bank-1", "b", "10.1.0.5"))
	s.ResourceVersion, deleted.ResourceVersion = "1", "1"
	for _, slice := range []*discoveryv1.EndpointSlice{s, deleted} {
		if _, err := api.Create(t.Context(), slice, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	server, _ := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}})
	stream := <-use1.streams
	staleClusters := func(timeout time.Duration) string {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		return strings.Join(server.FindStaleClusters(ctx), " ")
	}
	const short, long = 50 * time.Millisecond, 30 * time.Second
	if got := staleClusters(long); got != "" {
		t.Errorf("all events delivered: lagging clusters are %q", got)
	}
	changed := newEndpointSlice("s", "bank-headless", newSliceEndpoint("bank-0", "c", "10.1.0.9"))
	changed.ResourceVersion = "2"
	use1.updateSlice(t, changed)
	if got := staleClusters(short); got != "use1" {
		t.Errorf("change not delivered: lagging clusters are %q", got)
	}
	time.AfterFunc(short, func() { stream.Modify(changed) })
	got := staleClusters(long)
	view, _ := server.View()
	if got != "" || !slices.ContainsFunc(view.Endpoints, func(e dns.Endpoint) bool { return e.IPs[0] == "10.1.0.9" }) {
		t.Errorf("event delivered in time: lagging %q, endpoints %v", got, view.Endpoints)
	}
	if err := api.Delete(t.Context(), "gone", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := staleClusters(short); got != "use1" {
		t.Errorf("deletion not delivered: lagging clusters are %q", got)
	}
	stream.Delete(deleted)
	if got := staleClusters(long); got != "" {
		t.Errorf("deletion delivered: lagging clusters are %q", got)
	}
	use1.down.Store(true)
	if got := staleClusters(long); got != "use1" {
		t.Errorf("cluster unreachable: lagging clusters are %q", got)
	}
}
