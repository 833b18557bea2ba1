package e2e

import (
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// faultInjectingProxy proxies the API servers of a sandbox. It injects its fault once for each kind of request, and forwards all other
// requests.
type faultInjectingProxy struct {
	t          *testing.T
	kubeconfig string
	servers    map[string]*httputil.ReverseProxy // by cluster

	mu           sync.Mutex
	fault        apiFault // nil: none
	faultedKinds map[string]bool
	shouldForbid func(cluster string, r *http.Request) bool // selects requests that always get a 403; may be nil
}

// apiFault handles a request in place of the API server. It can still forward the request through p.servers.
type apiFault func(p *faultInjectingProxy, cluster string, w http.ResponseWriter, r *http.Request)

func newFaultInjectingProxy(t *testing.T, h *sandboxHandle) *faultInjectingProxy {
	t.Helper()
	p := &faultInjectingProxy{
		t: t, kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), servers: map[string]*httputil.ReverseProxy{},
		faultedKinds: map[string]bool{},
	}
	out := clientcmdapi.NewConfig()
	for _, cluster := range clusterNames {
		rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: h.kubeconfig}
		config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules,
			&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
		if err != nil {
			t.Fatal(err)
		}
		config.NextProtos = []string{"http/1.1"} // exec needs a connection upgrade
		transport, err := rest.TransportFor(config)
		if err != nil {
			t.Fatal(err)
		}
		upstream, err := url.Parse(config.Host)
		if err != nil {
			t.Fatal(err)
		}
		p.servers[cluster] = &httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(upstream) }, Transport: transport, FlushInterval: -1,
			// the client or the server disconnected
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { resetConnection(w) },
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serveRequest(cluster, w, r) }))
		t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
		out.Clusters[cluster] = &clientcmdapi.Cluster{Server: server.URL}
		out.AuthInfos[cluster] = &clientcmdapi.AuthInfo{}
		out.Contexts[cluster] = &clientcmdapi.Context{Cluster: cluster, AuthInfo: cluster}
	}
	if err := clientcmd.WriteToFile(*out, p.kubeconfig); err != nil {
		t.Fatal(err)
	}
	return p
}

// setFault sets the fault for subsequent requests. nil disables it.
func (p *faultInjectingProxy) setFault(fault apiFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = fault
}

func (p *faultInjectingProxy) forbidRequests(shouldForbid func(cluster string, r *http.Request) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shouldForbid = shouldForbid
}

// faultedRequestKinds returns the kinds of requests that got the fault, sorted.
func (p *faultInjectingProxy) faultedRequestKinds() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.faultedKinds))
}

func (p *faultInjectingProxy) serveRequest(cluster string, w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	kind, fault := requestKind(r), p.fault
	if p.shouldForbid != nil && p.shouldForbid(cluster, r) {
		kind, fault = "", respondWithStatus(http.StatusForbidden, "Forbidden")
	} else if fault != nil && p.faultedKinds[kind] {
		fault = nil
	}
	if fault != nil && kind != "" {
		p.faultedKinds[kind] = true
	}
	p.mu.Unlock()
	if fault == nil {
		p.servers[cluster].ServeHTTP(w, r)
		return
	}
	fault(p, cluster, w, r)
}

// requestKind returns the verb and resource of a request, such as "PATCH statefulsets" or "WATCH pods".
func requestKind(r *http.Request) string {
	verb := r.Method
	query := r.URL.Query()
	if query.Get("watch") != "" {
		verb = "WATCH"
	}
	if query.Get("dryRun") != "" {
		verb += " (dry run)"
	}
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	skip := map[string]int{"api": 2, "apis": 3}[parts[0]]
	if skip == 0 || len(parts) <= skip {
		return verb + " " + strings.Join(parts, "/") // discovery and versions
	}
	parts = parts[skip:]
	if parts[0] == "namespaces" && len(parts) > 2 {
		parts = parts[2:]
	}
	if len(parts) > 2 {
		return verb + " " + parts[0] + "/" + parts[2]
	}
	return verb + " " + parts[0]
}

// respondWithStatus returns a fault that responds with a Kubernetes Status error.
func respondWithStatus(code int, reason string, headers ...string) apiFault {
	return func(_ *faultInjectingProxy, _ string, w http.ResponseWriter, _ *http.Request) {
		for i := 0; i+1 < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(map[string]any{ // the client may have disconnected
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code,
			"message": "the test's proxy says so",
		})
	}
}

// resetConnection sends a TCP RST, as a firewall or a crashing server does.
func resetConnection(w http.ResponseWriter) {
	hijacker, ok := w.(http.Hijacker)
	if !ok {
		return
	}
	conn, _, err := hijacker.Hijack()
	if err != nil {
		return // already closed
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = conn.Close()
}

func resetBeforeForwarding(_ *faultInjectingProxy, _ string, w http.ResponseWriter, _ *http.Request) {
	resetConnection(w)
}

func forwardThenReset(p *faultInjectingProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	p.forwardAndDiscardResponse(cluster, r)
	resetConnection(w)
}

// forwardThenHang forwards the request and withholds the response until the client gives up.
func forwardThenHang(p *faultInjectingProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	p.forwardAndDiscardResponse(cluster, r)
	<-r.Context().Done()
	resetConnection(w)
}

// forwardAndDiscardResponse does not forward watches and upgraded connections, because they never finish.
func (p *faultInjectingProxy) forwardAndDiscardResponse(cluster string, r *http.Request) {
	if r.URL.Query().Get("watch") != "" || r.Header.Get("Upgrade") != "" {
		return
	}
	p.servers[cluster].ServeHTTP(httptest.NewRecorder(), r)
}

func delayWatchEvents(p *faultInjectingProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("watch") == "" {
		p.servers[cluster].ServeHTTP(w, r)
		return
	}
	slow := *p.servers[cluster]
	slow.ModifyResponse = func(r *http.Response) error { r.Body = slowReader{r.Body}; return nil }
	slow.ServeHTTP(w, r)
}

type slowReader struct{ io.ReadCloser }

func (l slowReader) Read(into []byte) (int, error) {
	n, err := l.ReadCloser.Read(into)
	time.Sleep(2 * time.Second)
	return n, err
}

// forwardToWrongCluster simulates an API server address that was reassigned to another cluster.
func forwardToWrongCluster(p *faultInjectingProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	next := clusterNames[(slices.Index(clusterNames, cluster)+1)%len(clusterNames)]
	p.servers[next].ServeHTTP(w, r)
}

// routeThroughProxy makes quorate connect to the clusters through a new proxy.
func (d *testDeployment) routeThroughProxy() *faultInjectingProxy {
	d.t.Helper()
	p := newFaultInjectingProxy(d.t, d.sandbox)
	d.kubeconfig = p.kubeconfig
	return p
}
