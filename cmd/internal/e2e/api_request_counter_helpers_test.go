package e2e

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// requestCounter counts the requests to a sandbox's API servers, by method.
type requestCounter struct {
	sandbox *sandboxHandle // the same sandbox, reached through the proxies

	mu     sync.Mutex
	counts map[string]int
}

// newRequestCounter runs a counting proxy for every API server until the test finishes.
func newRequestCounter(t *testing.T, h *sandboxHandle) *requestCounter {
	t.Helper()
	c := &requestCounter{counts: map[string]int{}}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	config := clientcmdapi.NewConfig()
	config.AuthInfos["counted"] = clientcmdapi.NewAuthInfo()
	for _, name := range clusterNames {
		server := clientcmdapi.NewCluster()
		server.Server = c.startProxy(t, h.kubeconfig, name)
		config.Clusters[name] = server
		config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: "counted"}
	}
	if err := clientcmd.WriteToFile(*config, file); err != nil {
		t.Fatal(err)
	}
	c.sandbox = &sandboxHandle{name: h.name, kubeconfig: file, clients: h.clients}
	return c
}

// requestVerb returns the HTTP method. Self-subject access reviews get their own value, because they are POSTs that store nothing.
func requestVerb(r *http.Request) string {
	if r.Method == http.MethodPost && strings.HasPrefix(path.Base(r.URL.Path), "selfsubject") {
		return "may I"
	}
	return r.Method
}

// startProxy proxies one API server on loopback with the sandbox's credentials, and returns the URL.
func (c *requestCounter) startProxy(t *testing.T, kubeconfig, cluster string) string {
	t.Helper()
	rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: kubeconfig}
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules,
		&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: transport}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		c.counts[requestVerb(r)]++
		c.mu.Unlock()
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// observedVerbs returns the verbs of all requests so far, sorted.
func (c *requestCounter) observedVerbs() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.counts))
}
