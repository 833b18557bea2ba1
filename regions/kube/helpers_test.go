package kube

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/dns/dnstest/servers"
)

// kubeconfigEnv names the kubeconfig of the sandbox clusters for the integration tests. Each test creates and deletes its own namespaces.
const kubeconfigEnv = "QUORATE_TEST_KUBECONFIG"

// sandboxKubeconfig is a kubeconfig that a test can modify before opening it.
type sandboxKubeconfig struct {
	config  *clientcmdapi.Config
	context string
}

func loadSandboxKubeconfig(t *testing.T) *sandboxKubeconfig {
	t.Helper()
	path := os.Getenv(kubeconfigEnv)
	if path == "" {
		t.Skipf("%s is not set: this test needs a sandbox cluster", kubeconfigEnv)
	}
	config, err := clientcmd.LoadFromFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(config.Contexts) == 0 {
		t.Fatalf("%s has no context", path)
	}
	return &sandboxKubeconfig{config: config, context: slices.Sorted(maps.Keys(config.Contexts))[0]}
}

func (r *sandboxKubeconfig) clusterEntry() *clientcmdapi.Cluster {
	return r.config.Clusters[r.config.Contexts[r.context].Cluster]
}

func (r *sandboxKubeconfig) authInfo() *clientcmdapi.AuthInfo {
	return r.config.AuthInfos[r.config.Contexts[r.context].AuthInfo]
}

func (r *sandboxKubeconfig) openCluster(t *testing.T, opts Options) *Cluster {
	t.Helper()
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*r.config, path); err != nil {
		t.Fatal(err)
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	clusters, err := Open(path, map[string]string{"c1": r.context}, opts)
	if err != nil {
		t.Fatal(err)
	}
	return clusters["c1"]
}

// newSandboxNamespace returns a cluster that is marked as a sandbox, and a new namespace in it.
func newSandboxNamespace(t *testing.T) (*Cluster, string) {
	t.Helper()
	cluster := loadSandboxKubeconfig(t).openCluster(t, Options{Version: "test"})
	if sandbox, err := cluster.isSandbox(t.Context()); err != nil || !sandbox {
		t.Fatalf("the cluster is not marked as a sandbox (%v): tests write to no other", err)
	}
	namespace := randomName()
	_, err := cluster.EnsureNamespace(t.Context(), map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": namespace},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if err := cluster.clientset.CoreV1().Namespaces().Delete(ctx, namespace, metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	return cluster, namespace
}

func randomName() string {
	suffix := make([]byte, 4)
	_, _ = rand.Read(suffix)
	return "quorate-test-" + hex.EncodeToString(suffix)
}

// tcpProxy can be stopped or frozen to simulate network failures.
type tcpProxy struct {
	target  string
	address string

	mu       sync.Mutex
	listener net.Listener
	conns    []net.Conn
	frozen   bool
}

// routeThroughProxy points the kubeconfig at a new proxy for its API server.
func routeThroughProxy(t *testing.T, r *sandboxKubeconfig) *tcpProxy {
	t.Helper()
	server, err := url.Parse(r.clusterEntry().Server)
	if err != nil {
		t.Fatal(err)
	}
	l := &tcpProxy{target: server.Host, address: servers.FreeAddress(t)}
	l.start(t)
	t.Cleanup(l.stop)
	if r.clusterEntry().TLSServerName == "" && server.Scheme == "https" && !r.clusterEntry().InsecureSkipTLSVerify {
		r.clusterEntry().TLSServerName = server.Hostname()
	}
	server.Host = l.address
	r.clusterEntry().Server = server.String()
	return l
}

func (l *tcpProxy) start(t *testing.T) {
	t.Helper()
	listener, err := net.Listen("tcp", l.address)
	if err != nil {
		t.Fatal(err)
	}
	l.mu.Lock()
	l.listener, l.address, l.frozen = listener, listener.Addr().String(), false
	l.mu.Unlock()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.forwardConnection(conn)
		}
	}()
}

func (l *tcpProxy) forwardConnection(from net.Conn) {
	to, err := net.Dial("tcp", l.target)
	if err != nil {
		_ = from.Close()
		return
	}
	l.mu.Lock()
	l.conns = append(l.conns, from, to)
	l.mu.Unlock()
	go l.copyUnlessFrozen(to, from)
	l.copyUnlessFrozen(from, to)
}

// copyUnlessFrozen copies until either side closes, and discards data while the proxy is frozen.
func (l *tcpProxy) copyUnlessFrozen(to, from net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		l.mu.Lock()
		frozen := l.frozen
		l.mu.Unlock()
		if err != nil {
			_ = to.Close()
			return
		}
		if frozen {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			_ = from.Close()
			return
		}
	}
}

// stop closes all connections and refuses new ones.
func (l *tcpProxy) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.listener.Close()
	for _, conn := range l.conns {
		_ = conn.Close()
	}
	l.conns = nil
}

// dropAllTraffic discards all data without closing connections.
func (l *tcpProxy) dropAllTraffic() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.frozen = true
}

// eventually waits up to 30 s for a condition.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(30 * time.Second)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}

// newStatefulSetManifest returns a StatefulSet with one volumeClaimTemplate, as in an overlay.
func newStatefulSetManifest(namespace string, replicas int) map[string]any {
	return map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": map[string]any{"name": "db", "namespace": namespace},
		"spec": map[string]any{
			"replicas": replicas, "serviceName": "db", "podManagementPolicy": "Parallel",
			"selector": map[string]any{"matchLabels": map[string]any{"app": "db"}},
			"template": map[string]any{
				"metadata": map[string]any{"labels": map[string]any{"app": "db"}},
				"spec":     newPodSpecManifest(),
			},
			"volumeClaimTemplates": []any{map[string]any{
				"metadata": map[string]any{"name": "data"},
				"spec": map[string]any{
					"accessModes": []any{"ReadWriteOnce"},
					"resources":   map[string]any{"requests": map[string]any{"storage": "1Gi"}},
				},
			}},
		},
	}
}

func newPodSpecManifest() map[string]any {
	return map[string]any{
		"terminationGracePeriodSeconds": 0,
		"containers": []any{map[string]any{
			"name": "db", "image": "example.com/db:v1",
			"env": []any{map[string]any{
				"name":      "POD",
				"valueFrom": map[string]any{"fieldRef": map[string]any{"fieldPath": "metadata.name"}},
			}},
			"volumeMounts": []any{map[string]any{"name": "data", "mountPath": "/data"}},
		}},
	}
}

// setImage changes the image of a test StatefulSet in place.
func setImage(object map[string]any, image string) map[string]any {
	template := object["spec"].(map[string]any)["template"].(map[string]any)
	container := template["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)
	container["image"] = image
	return object
}

func newTestScope(namespace string) Scope {
	return Scope{Deployment: "bank", Namespace: namespace, Region: "r1", Pools: []string{"db"}, Container: "db"}
}

// applyAsManager applies an object as another tool would (kubectl apply --server-side).
func applyAsManager(t *testing.T, c *Cluster, object map[string]any, manager string, force bool) {
	t.Helper()
	target, err := c.resolveObject(t.Context(), object, "")
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.serverSideApply(t.Context(), target, target.object, metav1.ApplyOptions{FieldManager: manager, Force: force})
	if err != nil {
		t.Fatal(err)
	}
}
