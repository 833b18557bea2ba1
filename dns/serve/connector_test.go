package serve_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns/serve"
)

// exchange is a Connector whose client the test can replace.
type exchange struct {
	mu       sync.Mutex
	client   kubernetes.Interface
	replaced chan struct{}
}

var errNoCredentials = errors.New("no credentials yet")

func newExchange() *exchange { return &exchange{replaced: make(chan struct{})} }

func (e *exchange) Client() (kubernetes.Interface, <-chan struct{}, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.client == nil {
		return nil, e.replaced, errNoCredentials
	}
	return e.client, e.replaced, nil
}

func (e *exchange) set(client kubernetes.Interface) {
	e.mu.Lock()
	defer e.mu.Unlock()
	close(e.replaced)
	e.client, e.replaced = client, make(chan struct{})
}

// Without a client, names return SERVFAIL. A new client is used immediately, and the old records remain until it has synced.
func TestClientComesLaterAndChanges(t *testing.T) {
	use1, euw1, moved := newCluster(t, "use1"), newCluster(t, "euw1"), newCluster(t, "euw1")
	use1.put(t, "s", slicePod("bank-0", "a", "10.1.0.4"))
	euw1.put(t, "s", slicePod("bank-0", "b", "10.2.0.4"))
	moved.put(t, "s", slicePod("bank-0", "c", "10.3.0.4"))
	later := newExchange()
	source := euw1.source()
	source.Client, source.Connector = nil, later
	server, address := start(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source(), source}})
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.4]")
	eventually(t, address, "bank-0.euw1."+origin, "SERVFAIL[]")
	if !server.Synced("use1") || server.Synced("euw1") || server.Synced("mars") {
		t.Errorf("synced: use1 %t, euw1 %t, mars %t", server.Synced("use1"), server.Synced("euw1"), server.Synced("mars"))
	}
	waitFor(t, "the reason", func() bool { return errors.Is(server.Status()[0].Err, errNoCredentials) })
	later.set(euw1.client)
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.2.0.4]")
	moved.down.Store(true)
	later.set(moved.client)
	waitFor(t, "the new client's failure", func() bool { return errors.Is(server.Status()[0].Err, errDown) })
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.2.0.4]")
	moved.down.Store(false)
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.3.0.4]")
}

// An earlier "no credentials" error must not suppress the new client's error. An ongoing failure is logged again after ten minutes.
func TestLogTellsOfTheNextFailure(t *testing.T) {
	log := &sharedLog{}
	var passed atomic.Int64 // minutes
	euw1, later := newCluster(t, "euw1"), newExchange()
	euw1.down.Store(true)
	start(t, serve.Config{
		Topology: bank(), Log: log.logger(),
		Now:     func() time.Time { return time.Unix(1_700_000_000+60*passed.Load(), 0) },
		Sources: []serve.Source{{Cluster: "euw1", Namespace: namespace, Connector: later, Services: euw1.source().Services}},
	})
	waitFor(t, "a log entry for the missing credentials", func() bool { return log.count(errNoCredentials.Error()) == 1 })
	later.set(euw1.client)
	waitFor(t, "a log entry for the failure with credentials", func() bool { return log.count(errDown.Error()) == 1 })
	passed.Store(10)
	waitFor(t, "a log entry for the ongoing failure", func() bool { return log.count(" for=10m0s") == 1 })
	euw1.down.Store(false)
	waitFor(t, "a log entry for the recovery", func() bool { return log.count("level=WARN") == 4 })
	golden.Assert(t, log.lines("WARN"), "log-never-read.golden")
}

// If listing is allowed and watching is forbidden, the repeated lists must not count as recoveries in the log or the status.
func TestListIsNoWatch(t *testing.T) {
	euw1 := newCluster(t, "euw1")
	euw1.put(t, "s", slicePod("bank-0", "b", "10.2.0.4"))
	var watches atomic.Int32
	forbidden := apierrors.NewForbidden(discoveryv1.Resource("endpointslices"), "", errors.New("no"))
	euw1.client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		watches.Add(1)
		return true, nil, forbidden
	})
	log := &sharedLog{}
	server, address := start(t, serve.Config{
		Topology: bank(), Sources: []serve.Source{euw1.source()}, Now: fixed(1_700_000_000), Log: log.logger(),
	})
	waitFor(t, "a few attempts", func() bool { return watches.Load() > 4 })
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.2.0.4]")
	if log.count("level=WARN") != 1 || server.Status()[0].Err == nil {
		t.Errorf("status is %v, log:\n%s", server.Status()[0].Err, log.lines("WARN"))
	}
}

func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func TestHealth(t *testing.T) {
	var why error
	ask := func(path string) string {
		t.Helper()
		recorder := httptest.NewRecorder()
		serve.Health(func() error {
			return why
		}, nil).ServeHTTP(recorder, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		return http.StatusText(recorder.Code) + ": " + strings.TrimSpace(recorder.Body.String())
	}
	expect := func(path, want string) {
		t.Helper()
		if got := ask(path); got != want {
			t.Errorf("%s answers %q, want %q", path, got, want)
		}
	}
	expect("/readyz", "OK: ok")
	why = errors.New("cluster use1 was not read yet")
	expect("/readyz", "Service Unavailable: not ready: cluster use1 was not read yet")
	expect("/livez", "OK: ok")
	expect("/", "Not Found: 404 page not found")
}

func TestServeHealth(t *testing.T) {
	listener, err := serve.ListenHealth(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := serve.ListenHealth(t.Context(), listener.Addr().String()); err == nil ||
		!strings.Contains(err.Error(), listener.Addr().String()) {
		t.Errorf("address in use: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- serve.ServeHealth(ctx, listener, func() error { return nil }, nil) }()
	response, err := http.Get("http://" + listener.Addr().String() + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil || response.Body.Close() != nil || string(body) != "ok\n" {
		t.Errorf("%q, %v", body, err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("the server exited with %v", err)
	}
}
