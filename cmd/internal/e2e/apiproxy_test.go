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

// apiProxy proxies the API servers of a sandbox. It injects its fault once for each kind of request, and forwards all other requests.
type apiProxy struct {
	t          *testing.T
	kubeconfig string
	servers    map[string]*httputil.ReverseProxy // by cluster

	mu    sync.Mutex
	fault apiFault // nil: none
	had   map[string]bool
	never func(cluster string, r *http.Request) bool // selects requests that always get a 403; may be nil
}

// apiFault handles a request in place of the API server. It can still forward the request through p.servers.
type apiFault func(p *apiProxy, cluster string, w http.ResponseWriter, r *http.Request)

func newAPIProxy(t *testing.T, h *sandboxHandle) *apiProxy {
	t.Helper()
	p := &apiProxy{
		t: t, kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), servers: map[string]*httputil.ReverseProxy{}, had: map[string]bool{},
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
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { reset(w) }, // the client or the server disconnected
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serve(cluster, w, r) }))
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

// gives sets the fault for subsequent requests. nil disables it.
func (p *apiProxy) gives(fault apiFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = fault
}

func (p *apiProxy) refuses(never func(cluster string, r *http.Request) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.never = never
}

// faulty returns the kinds of requests that got the fault, sorted.
func (p *apiProxy) faulty() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.had))
}

func (p *apiProxy) serve(cluster string, w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	kind, fault := requestKind(r), p.fault
	if p.never != nil && p.never(cluster, r) {
		kind, fault = "", answers(http.StatusForbidden, "Forbidden")
	} else if fault != nil && p.had[kind] {
		fault = nil
	}
	if fault != nil && kind != "" {
		p.had[kind] = true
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

// answers returns a fault that responds with a Kubernetes Status error.
func answers(code int, reason string, headers ...string) apiFault {
	return func(_ *apiProxy, _ string, w http.ResponseWriter, _ *http.Request) {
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

// reset sends a TCP RST, as a firewall or a crashing server does.
func reset(w http.ResponseWriter) {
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

func breaks(_ *apiProxy, _ string, w http.ResponseWriter, _ *http.Request) { reset(w) }

func silences(p *apiProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	p.carryOut(cluster, r)
	reset(w)
}

// hangs forwards the request and withholds the response until the client gives up.
func hangs(p *apiProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	p.carryOut(cluster, r)
	<-r.Context().Done()
	reset(w)
}

// carryOut does not forward watches and upgraded connections, because they never finish.
func (p *apiProxy) carryOut(cluster string, r *http.Request) {
	if r.URL.Query().Get("watch") != "" || r.Header.Get("Upgrade") != "" {
		return
	}
	p.servers[cluster].ServeHTTP(httptest.NewRecorder(), r)
}

func lags(p *apiProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("watch") == "" {
		p.servers[cluster].ServeHTTP(w, r)
		return
	}
	slow := *p.servers[cluster]
	slow.ModifyResponse = func(r *http.Response) error { r.Body = lagging{r.Body}; return nil }
	slow.ServeHTTP(w, r)
}

type lagging struct{ io.ReadCloser }

func (l lagging) Read(into []byte) (int, error) {
	n, err := l.ReadCloser.Read(into)
	time.Sleep(2 * time.Second)
	return n, err
}

// mixesUp simulates an API server address that was reassigned to another cluster.
func mixesUp(p *apiProxy, cluster string, w http.ResponseWriter, r *http.Request) {
	next := clusterNames[(slices.Index(clusterNames, cluster)+1)%len(clusterNames)]
	p.servers[next].ServeHTTP(w, r)
}

// proxied makes quorate connect to the clusters through a new proxy.
func (b *bank) proxied() *apiProxy {
	b.t.Helper()
	p := newAPIProxy(b.t, b.sandbox)
	b.kubeconfig = p.kubeconfig
	return p
}
