package serve_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
)

// newClientWithoutWatchList returns a client for a fake API server that rejects streaming lists, as Kubernetes 1.31 and 1.33 do. Lists
// block until releaseList is closed, and return stale data for resourceVersion=0.
func newClientWithoutWatchList(t *testing.T, releaseList <-chan struct{}, slice *discoveryv1.EndpointSlice) kubernetes.Interface {
	t.Helper()
	done := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Query().Get("sendInitialEvents") != "":
			w.WriteHeader(http.StatusUnprocessableEntity)
			_ = json.NewEncoder(w).Encode(metav1.Status{
				TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: metav1.StatusFailure,
				Reason: metav1.StatusReasonInvalid, Code: http.StatusUnprocessableEntity,
				Message: "sendInitialEvents: Forbidden: sendInitialEvents is forbidden for watch unless the WatchList feature gate is " +
					"enabled",
			})
		case r.URL.Query().Get("watch") != "":
			w.(http.Flusher).Flush()
			select {
			case <-r.Context().Done():
			case <-done:
			}
		default:
			<-releaseList
			items := []discoveryv1.EndpointSlice{*slice}
			if r.URL.Query().Get("resourceVersion") == "0" {
				items = nil
			}
			_ = json.NewEncoder(w).Encode(discoveryv1.EndpointSliceList{
				TypeMeta: metav1.TypeMeta{Kind: "EndpointSliceList", APIVersion: "discovery.k8s.io/v1"},
				ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: items,
			})
		}
	}))
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(done) })
	client, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// The fallback must not count as a watch failure, in the log or during startup, and the first answer must be current.
func TestFallsBackToListWithoutWatchList(t *testing.T) {
	_, data := stateFileWithBothClusters(t) // bank-0.use1 at 10.1.0.4
	releaseList := make(chan struct{})
	use1 := newFakeCluster(t, "use1").asSource()
	use1.Client = newClientWithoutWatchList(t, releaseList, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", "c",
		"10.1.0.9")))
	log := &capturedLog{}
	_, address := startServer(t, serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1}, State: &memoryState{data: data},
		Log: log.logger(),
	})
	time.AfterFunc(100*time.Millisecond, func() { close(releaseList) }) // a server that did not wait would have answered by then
	answer, err := query.Client{}.LookupAddresses(t.Context(), address, "bank-0.use1."+zoneOrigin)
	if err != nil || len(answer.Addresses) != 1 || answer.Addresses[0].String() != "10.1.0.9" {
		t.Errorf("the first answer is %v, %v", answer, err)
	}
	if logged := log.uniqueLinesAtLevel("WARN"); logged != "" {
		t.Errorf("said\n%s", logged)
	}
}
