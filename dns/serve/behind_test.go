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
func TestBehind(t *testing.T) {
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	use1.cuttable()
	api := use1.client.DiscoveryV1().EndpointSlices(namespace)
	s, gone := newSlice("s", "bank-headless", slicePod("bank-0", "a", "10.1.0.4")),
		newSlice("gone", "bank-headless", slicePod("bank-1", "b", "10.1.0.5"))
	s.ResourceVersion, gone.ResourceVersion = "1", "1"
	for _, slice := range []*discoveryv1.EndpointSlice{s, gone} {
		if _, err := api.Create(t.Context(), slice, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	server, _ := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}})
	stream := <-use1.streams
	behind := func(within time.Duration) string {
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		return strings.Join(server.Behind(ctx), " ")
	}
	const shortly, long = 50 * time.Millisecond, 30 * time.Second
	if got := behind(long); got != "" {
		t.Errorf("all events delivered: lagging clusters are %q", got)
	}
	changed := newSlice("s", "bank-headless", slicePod("bank-0", "c", "10.1.0.9"))
	changed.ResourceVersion = "2"
	use1.set(t, changed)
	if got := behind(shortly); got != "use1" {
		t.Errorf("change not delivered: lagging clusters are %q", got)
	}
	time.AfterFunc(shortly, func() { stream.Modify(changed) })
	got := behind(long)
	view, _ := server.View()
	if got != "" || !slices.ContainsFunc(view.Endpoints, func(e dns.Endpoint) bool { return e.IPs[0] == "10.1.0.9" }) {
		t.Errorf("event delivered in time: lagging %q, endpoints %v", got, view.Endpoints)
	}
	if err := api.Delete(t.Context(), "gone", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := behind(shortly); got != "use1" {
		t.Errorf("deletion not delivered: lagging clusters are %q", got)
	}
	stream.Delete(gone)
	if got := behind(long); got != "" {
		t.Errorf("deletion delivered: lagging clusters are %q", got)
	}
	use1.down.Store(true)
	if got := behind(long); got != "use1" {
		t.Errorf("cluster unreachable: lagging clusters are %q", got)
	}
}
