package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"quorate.dev/quorate/regions"
)

const kubeconfigTemplate = `
apiVersion: v1
kind: Config
clusters:
- {name: k, cluster: {server: "%s"}}
users:
- {name: u, user: {token: t0ken}}
contexts:
- {name: good, context: {cluster: k, user: u}}
- {name: torn, context: {cluster: absent, user: u}}
`

func openClusterAt(t *testing.T, address string, opts Options) *Cluster {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(path, fmt.Appendf(nil, kubeconfigTemplate, address), 0o400); err != nil {
		t.Fatal(err)
	}
	clusters, err := Open(path, map[string]string{"use1": "good"}, opts)
	if err != nil {
		t.Fatal(err)
	}
	return clusters["use1"]
}

func TestOpenReportsAllKubeconfigErrors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	content := fmt.Appendf(nil, kubeconfigTemplate, "https://127.0.0.1:1")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	clusters, err := Open(path, map[string]string{"use1": "good", "use2": "torn", "euw1": "missing"}, Options{})
	if err == nil || len(clusters) != 1 || clusters["use1"].Name() != "use1" {
		t.Fatalf("%v, %v", clusters, err)
	}
	for _, want := range []string{path, "use2", `"torn"`, "euw1", `"missing"`, "good, torn"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
	if strings.Contains(err.Error(), "t0ken") {
		t.Error("the error contains a token")
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, content) {
		t.Error("the kubeconfig was written")
	}
	if _, err := Open(path+"x", map[string]string{"a": "b"}, Options{}); err == nil || !strings.Contains(err.Error(), path+"x") {
		t.Errorf("a missing kubeconfig: %v", err)
	}
}

func apiStatusHandler(code int, reason metav1.StatusReason, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_, _ = fmt.Fprintf(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":%q,"message":%q,"code":%d}`, reason,
			message, code)
	}
}

func proxyErrorPageHandler(code int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		_, _ = io.WriteString(w, "<html>proxy</html>")
	}
}

// startTestServer starts a plain HTTP server with its error log discarded, and returns its URL.
func startTestServer(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func TestHTTPErrorClassification(t *testing.T) {
	t.Parallel()
	const unreachable, forbidden, other = "unreachable", "forbidden", "other"
	cases := []struct {
		name    string
		handler http.HandlerFunc
		want    string
	}{
		{"proxy 503", proxyErrorPageHandler(503), unreachable},
		{"proxy 502", proxyErrorPageHandler(502), unreachable},
		{"proxy 504", proxyErrorPageHandler(504), unreachable},
		{"overloaded", apiStatusHandler(429, metav1.StatusReasonTooManyRequests, "slow down"), unreachable},
		{"hung up", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, unreachable},
		{"silent", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, unreachable},
		{"401", apiStatusHandler(401, metav1.StatusReasonUnauthorized, "Unauthorized"), forbidden},
		{
			"no right", apiStatusHandler(403, metav1.StatusReasonForbidden,
				`pods is forbidden: User "x" cannot list resource "pods" in API group ""`), forbidden,
		},
		{"quota", apiStatusHandler(403, metav1.StatusReasonForbidden, "exceeded quota: pods"), other},
		{"500", apiStatusHandler(500, metav1.StatusReasonInternalError, "etcdserver: no leader"), unreachable},
		{
			"500 of a webhook", apiStatusHandler(500, metav1.StatusReasonInternalError, "conversion webhook for example.com/v1 failed"),
			other,
		},
		{"503", apiStatusHandler(503, metav1.StatusReasonServiceUnavailable, "etcdserver: no leader"), unreachable},
		{"504", apiStatusHandler(504, metav1.StatusReasonTimeout, "etcdserver: request timed out"), unreachable},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := openClusterAt(t, startTestServer(t, tc.handler), Options{RequestTimeout: 400 * time.Millisecond})
			_, err := c.serverVersion(t.Context())
			if got := errorCategory(err); got != tc.want {
				t.Errorf("%s: %v", got, err)
			}
			if !strings.Contains(err.Error(), "use1") || !strings.Contains(err.Error(), "version") {
				t.Errorf("cluster or attempt is not named: %v", err)
			}
		})
	}
}

func errorCategory(err error) string {
	var unreachable *Unreachable
	var forbidden *Forbidden
	switch {
	case errors.As(err, &unreachable):
		return "unreachable"
	case errors.As(err, &forbidden):
		return "forbidden"
	case err == nil:
		return "none"
	}
	return "other"
}

func TestConnectionFailuresAreUnreachable(t *testing.T) {
	t.Parallel()
	tls := httptest.NewUnstartedServer(http.NotFoundHandler())
	tls.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	tls.StartTLS() // with an untrusted certificate
	t.Cleanup(tls.Close)
	for _, address := range []string{"https://127.0.0.1:1", tls.URL, "https://no-such-host.invalid"} {
		c := openClusterAt(t, address, Options{RequestTimeout: 5 * time.Second})
		for name, err := range map[string]error{
			"observe": errorOnly(c.Observe(t.Context(), newTestScope("n"))),
			"compare": errorOnly(c.Compare(t.Context(), newTestScope("n"), []map[string]any{
				newConfigMapManifest("n", "a", nil),
				newConfigMapManifest("n", "b", nil),
			})),
			"exec":  errorOnly(c.Exec(t.Context(), ExecRequest{Namespace: "n", Pod: "p", Argv: []string{"true"}})),
			"lease": errorOnly(c.AcquireLease(t.Context(), "n", "l", LeaseRequest{Holder: "h", Duration: time.Second}, time.Now)),
		} {
			if errorCategory(err) != "unreachable" {
				t.Errorf("%s at %s: %v", name, address, err)
			}
		}
	}
}

func errorOnly[T any](_ T, err error) error { return err }

func TestCancelledIsNotUnreachable(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := openClusterAt(t, "https://127.0.0.1:1", Options{}).serverVersion(ctx)
	if errorCategory(err) != "other" || !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
}

func TestCallerDeadlineIsNotUnreachable(t *testing.T) {
	t.Parallel()
	hangingServer := startTestServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	c := openClusterAt(t, hangingServer, Options{RequestTimeout: time.Minute})
	for name, call := range map[string]func(context.Context) error{
		"get the server version": func(ctx context.Context) error { return errorOnly(c.serverVersion(ctx)) },
		"exec true": func(ctx context.Context) error {
			return errorOnly(c.Exec(ctx, ExecRequest{Namespace: "n", Pod: "p", Argv: []string{"true"}}))
		},
		"get Lease": func(ctx context.Context) error {
			return errorOnly(c.AcquireLease(ctx, "n", "l", LeaseRequest{Holder: "h", Duration: time.Second}, time.Now))
		},
	} {
		timeoutCause := errors.New("hook timeout 50ms")
		ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, timeoutCause)
		err := call(ctx)
		cancel()
		if errorCategory(err) != "other" || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, timeoutCause) {
			t.Errorf("%v", err)
		}
		for _, want := range []string{"use1", name, "hook timeout 50ms"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is not in: %v", want, err)
			}
		}
	}
}

func TestIdenticalAuthErrorsAreDeduplicated(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	refuse := apiStatusHandler(401, metav1.StatusReasonUnauthorized, "Unauthorized")
	c := openClusterAt(t, startTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		refuse(w, r)
	})), Options{})
	_, err := c.Observe(t.Context(), newTestScope("n"))
	if errorCategory(err) != "forbidden" || requests.Load() < 8 || strings.Count(err.Error(), "Unauthorized") != 1 {
		t.Errorf("%d requests: %v", requests.Load(), err)
	}
	a := &Forbidden{Cluster: "use1", Attempt: "list pods", Err: errors.New("no right to pods")}
	b := &Forbidden{Cluster: "use1", Attempt: "list nodes", Err: errors.New("no right to nodes")}
	if err := combineErrors([]error{a, nil, b, combineErrors([]error{a, b})}); strings.Count(err.Error(), "no right") != 2 {
		t.Errorf("want each distinct error reported once: %v", err)
	}
	if err := combineErrors([]error{nil, nil}); err != nil {
		t.Error(err)
	}
}

func TestClientGoLogsOnlyAtDebugLevel(t *testing.T) {
	t.Parallel()
	for level, want := range map[slog.Level]bool{slog.LevelInfo: false, slog.LevelDebug: true} {
		var logged bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: level}))
		c := openClusterAt(t, "https://127.0.0.1:1", Options{Logger: logger})
		if _, err := c.Compare(t.Context(), newTestScope("n"), []map[string]any{newCustomResourceManifest("n",
			"a")}); errorCategory(err) != "unreachable" {
			t.Errorf("%v", err)
		}
		if text := logged.String(); strings.Contains(text, "API group list") != want || strings.Contains(text, "ERROR") ||
			!want && text != "" {
			t.Errorf("at level %s:\n%s", level, text)
		}
	}
}

// newConfigMapDiscoveryMux serves the discovery endpoints of an API server that has only ConfigMaps.
func newConfigMapDiscoveryMux() *http.ServeMux {
	mux := http.NewServeMux()
	respond := func(pattern, body string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, body)
		})
	}
	respond("/api", `{"kind":"APIVersions","versions":["v1"]}`)
	respond("/apis", `{"kind":"APIGroupList","apiVersion":"v1","groups":[]}`)
	respond("/api/v1",
		`{"kind":"APIResourceList","groupVersion":"v1","resources":[{"name":"configmaps","namespaced":true,"kind":"ConfigMap","verbs":["get","patch"]}]}`)
	return mux
}

// This uses a fake API server, because it must fail on demand.
func TestApplyRetriesTransientErrors(t *testing.T) {
	t.Parallel()
	var patches atomic.Int32
	mux := newConfigMapDiscoveryMux()
	mux.HandleFunc("/api/v1/namespaces/n/configmaps/cm", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method == http.MethodGet:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"NotFound","code":404}`)
		case patches.Add(1) == 1:
			panic(http.ErrAbortHandler)
		case patches.Load() == 2:
			w.WriteHeader(http.StatusInternalServerError)
		default:
			w.Header().Add("Warning", `299 - "this is old"`)
			_, _ = io.WriteString(w,
				`{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"cm","namespace":"n","resourceVersion":"7"}}`)
		}
	})
	var logged bytes.Buffer
	c := openClusterAt(t, startTestServer(t, mux), Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	for range 2 {
		applied, err := c.Apply(t.Context(), newConfigMapManifest("n", "cm", nil), ApplyOptions{Manager: ManagerQuorate})
		if err != nil || applied.ResourceVersion != "7" {
			t.Fatalf("%+v, %v", applied, err)
		}
	}
	if patches.Load() != 4 {
		t.Errorf("%d patches, want 3 and 1", patches.Load())
	}
	if n := strings.Count(logged.String(), "this is old"); n != 1 {
		t.Errorf("the warning was logged %d times:\n%s", n, logged.String())
	}
}

// A write whose response was lost is detected by reading again. Repeated losses are an error.
func TestUpdateStateRetriesAfterLostResponse(t *testing.T) {
	t.Parallel()
	for lost, fails := range map[int32]bool{1: false, maxTransientFailures: true} {
		var writes atomic.Int32
		var stored atomic.Pointer[corev1.ConfigMap]
		mux := newConfigMapDiscoveryMux()
		mux.HandleFunc("/api/v1/namespaces/n/configmaps/quorate-bank", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if known := stored.Load(); known != nil && lost < maxTransientFailures {
				_ = json.NewEncoder(w).Encode(known)
				return
			}
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"NotFound","code":404}`)
		})
		mux.HandleFunc("/api/v1/namespaces/n/configmaps", func(_ http.ResponseWriter, r *http.Request) {
			writes.Add(1)
			body, _ := io.ReadAll(r.Body)
			object, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, nil)
			if written, ok := object.(*corev1.ConfigMap); ok && err == nil {
				written.APIVersion, written.Kind, written.ResourceVersion = "v1", "ConfigMap", "1"
				stored.Store(written)
			}
			panic(http.ErrAbortHandler)
		})
		c := openClusterAt(t, startTestServer(t, mux), Options{})
		err := c.UpdateState(t.Context(), "n", "bank", func(r *regions.StateConfigMap) error {
			r.Database.ClusterID = "id"
			return nil
		})
		if (err != nil) != fails || writes.Load() != lost {
			t.Errorf("after %d writes: %v", writes.Load(), err)
		}
	}
}
