package kube

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"quorate.dev/quorate/regions"
)

// newCustomResourceManifest returns a Widget, a kind that requires discovery.
func newCustomResourceManifest(namespace, name string) map[string]any {
	return map[string]any{
		"apiVersion": "example.com/v1", "kind": "Widget", "metadata": map[string]any{"name": name, "namespace": namespace},
	}
}

// serveMinimalAPI responds like an almost empty kube-apiserver whose discovery includes Widgets.
func serveMinimalAPI(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	reply := func(code int, body any) {
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(body)
	}
	if r.Method == http.MethodPatch && strings.HasSuffix(r.URL.Path, "contested") && r.URL.Query().Get("force") != "true" {
		reply(http.StatusConflict, map[string]any{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Conflict", "code": 409, "message": "conflict",
			"details": map[string]any{"causes": []any{map[string]any{
				"reason": "FieldManagerConflict", "message": `conflict with "kubectl" using v1`, "field": ".data.a",
			}}},
		})
		return
	}
	segments := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	switch last := segments[len(segments)-1]; {
	case r.URL.Path == "/version":
		reply(http.StatusOK, map[string]any{"gitVersion": "v1.37.2"})
	case last == "kube-system":
		reply(http.StatusOK, map[string]any{"metadata": map[string]any{"name": last, "uid": "1"}})
	case r.URL.Path == "/api" || r.URL.Path == "/apis":
		w.Header().Set("Content-Type", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
		if last == "api" {
			_, _ = io.WriteString(w, `{"kind":"APIGroupDiscoveryList","apiVersion":"apidiscovery.k8s.io/v2","items":[]}`)
			return
		}
		_, _ = io.WriteString(w,
			`{"kind":"APIGroupDiscoveryList","apiVersion":"apidiscovery.k8s.io/v2","items":[{"metadata":{"name":"example.com"},"versions":[`+
				`{"version":"v1","resources":[{"resource":"widgets","responseKind":{"group":"example.com","version":"v1","kind":"Widget"},"scope":"Namespaced","verbs":["get","patch"]}]}]}]}`)
	case r.Method == http.MethodPatch:
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	case last == "contested":
		reply(http.StatusOK, newConfigMapManifest("n", "contested", map[string]any{"a": "theirs"}))
	case last == "nodes":
		reply(http.StatusOK, map[string]any{"metadata": map[string]any{"resourceVersion": "7"}, "items": []any{
			map[string]any{"metadata": map[string]any{"name": "n1", "labels": map[string]any{"topology.kubernetes.io/zone": "z1"}}},
		}})
	case last == "namespaces" || strings.HasSuffix(last, "s") && !strings.HasPrefix(last, "cm"):
		reply(http.StatusOK, map[string]any{"metadata": map[string]any{"resourceVersion": "7"}, "items": []any{}})
	default:
		reply(http.StatusNotFound, map[string]any{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404,
		})
	}
}

// latencyTransport delays each response by one round trip. Under synctest, the elapsed time therefore gives the exact number of
// sequential round trips.
type latencyTransport struct{ roundTrip time.Duration }

func (d latencyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	// Report that the request was sent, as net/http does.
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil && trace.WroteRequest != nil {
		trace.WroteRequest(httptrace.WroteRequestInfo{})
	}
	<-time.After(d.roundTrip)
	recorder := httptest.NewRecorder()
	serveMinimalAPI(recorder, r)
	return recorder.Result(), nil
}

// sendPlanRequests sends the requests of a plan: Observe, Compare and the permission check.
func sendPlanRequests(t *testing.T, c *Cluster, objects []map[string]any) {
	t.Helper()
	scope := newTestScope("n")
	scope.AskZoneCopy = true
	err := runConcurrently(
		func() error { _, err := c.Observe(t.Context(), scope); return err },
		func() error { _, err := c.Compare(t.Context(), scope, objects); return err },
	)
	if err != nil {
		t.Error(err)
	}
	permissions := []regions.Permission{{Verb: "patch", Group: "apps", Resource: "statefulsets", Namespace: "n"}, {
		Verb:     "list",
		Resource: "nodes",
	}}
	if _, err := c.MissingPermissions(t.Context(), permissions); err != nil {
		t.Error(err)
	}
}

// newOverlayWithConfigMaps returns a Namespace, a StatefulSet and n ConfigMaps.
func newOverlayWithConfigMaps(n int) []map[string]any {
	objects := []map[string]any{
		{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": "n"}}, newStatefulSetManifest("n", 3),
	}
	for i := range n {
		objects = append(objects, newConfigMapManifest("n", fmt.Sprintf("cm%d", i), map[string]any{"a": "b"}))
	}
	return objects
}

// Connecting takes two round trips (TCP and TLS 1.3). The rest of a plan takes at most six, regardless of the number of clusters.
func TestPlanRoundTripCount(t *testing.T) {
	const connecting = 2
	conflict := newConfigMapManifest("n", "contested", map[string]any{"a": "ours"})
	discovered := []map[string]any{newCustomResourceManifest("n", "a"), newCustomResourceManifest("n", "b")}
	tests := map[string]struct {
		objects []map[string]any
		want    int
	}{
		"an overlay of a profile":                {newOverlayWithConfigMaps(5), 5},
		"many objects":                           {newOverlayWithConfigMaps(compareConcurrency - 2), 5},
		"managers conflict":                      {append(newOverlayWithConfigMaps(5), conflict), 6},
		"kinds to be discovered":                 {append(newOverlayWithConfigMaps(5), discovered...), 7},
		"kinds to be discovered, and a conflict": {append(newOverlayWithConfigMaps(5), append(discovered, conflict)...), 8},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const roundTrip = 100 * time.Millisecond
				start := time.Now()
				var clusters sync.WaitGroup
				for range 3 {
					c := newCluster(&rest.Config{Host: "https://cluster.invalid", Transport: latencyTransport{roundTrip}}, "c1",
						Options{}.withDefaults())
					if err := c.initClients(); err != nil {
						t.Fatal(err)
					}
					clusters.Go(func() { sendPlanRequests(t, c, test.objects) })
				}
				clusters.Wait()
				if got := connecting + int(time.Since(start)/roundTrip); got != test.want {
					t.Errorf("%d round trips, want %d", got, test.want)
				}
			})
		})
	}
}

// concurrentLabelTransport simulates another client that labels an object after its first read.
type concurrentLabelTransport struct{ requests atomic.Int32 }

func (s *concurrentLabelTransport) RoundTrip(*http.Request) (*http.Response, error) {
	object := newConfigMapManifest("n", "cm", map[string]any{"a": "b"})
	metadata, _ := object["metadata"].(map[string]any)
	if metadata["resourceVersion"] = "1"; s.requests.Add(1) > 1 {
		metadata["resourceVersion"], metadata["labels"] = "2", map[string]any{"of": "others"}
	}
	recorder := httptest.NewRecorder()
	recorder.Header().Set("Content-Type", "application/json")
	err := json.NewEncoder(recorder).Encode(object)
	return recorder.Result(), err
}

// A write between reading an object and its dry run must not appear in the diff.
func TestCompareIgnoresConcurrentWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(&rest.Config{Host: "https://cluster.invalid", Transport: &concurrentLabelTransport{}}, "c1", Options{}.withDefaults())
	if err := c.initClients(); err != nil {
		t.Fatal(err)
	}
	if state := mustCompareObject(t, c, "n", newConfigMapManifest("n", "cm", map[string]any{"a": "b"})); !equalObjects(state.Live,
		state.After) {
		t.Errorf("%v would become %v", state.Live, state.After)
	}
}

// For nearby clusters, redundant handshakes would dominate the cost of a plan.
func TestConcurrentRequestsShareOneConnection(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(serveMinimalAPI))
	server.EnableHTTP2 = true
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	c := newCluster(&rest.Config{Host: server.URL, TLSClientConfig: rest.TLSClientConfig{Insecure: true}}, "c1", Options{}.withDefaults())
	if err := c.initClients(); err != nil {
		t.Fatal(err)
	}
	sendPlanRequests(t, c, newOverlayWithConfigMaps(60))
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}
