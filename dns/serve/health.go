package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

const (
	// healthTimeout bounds reading a request and writing its response.
	healthTimeout = 5 * time.Second
	healthIdle    = 30 * time.Second
	// healthConnections limits open connections; further ones wait.
	healthConnections = 1000
	// healthPerClient limits each client except loopback; further connections are closed. Otherwise one pod could block the kubelet's
	// probes and get the DNS server restarted.
	healthPerClient = 20
)

// Health returns a handler for /livez, /readyz and, if metrics is not nil, /metrics. /readyz returns 503 with the reason while ready
// returns an error.
func Health(ready func() error, metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := ready(); err != nil {
			http.Error(w, "not ready: "+err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n"))
	})
	if metrics != nil {
		mux.Handle("GET /metrics", metrics)
	}
	return mux
}

// ListenHealth binds host:port for ServeHealth.
func ListenHealth(ctx context.Context, address string) (net.Listener, error) {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("DNS server: cannot listen for health probes on %s: %w", address, err)
	}
	return listener, nil
}

// ServeHealth serves the Health handler until ctx is done, then closes the listener and returns nil.
func ServeHealth(ctx context.Context, listener net.Listener, ready func() error, metrics http.Handler) error {
	server := &http.Server{
		Handler: Health(ready, metrics), ReadTimeout: healthTimeout, WriteTimeout: healthTimeout, IdleTimeout: healthIdle,
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(netutil.LimitListener(&fairListener{Listener: listener, clients: clients{}}, healthConnections)); !errors.Is(err,
		http.ErrServerClosed) {
		return fmt.Errorf("DNS server: the health endpoint on %s stopped: %w", listener.Addr(), err)
	}
	return nil
}

// fairListener enforces maxHealthConnectionsPerClient.
type fairListener struct {
	net.Listener
	mu      sync.Mutex
	clients clients
}

// Accept returns the next connection whose client is within its limit.
func (l *fairListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := addressOf(conn.RemoteAddr())
		l.mu.Lock()
		may := l.clients.enter(from, healthPerClient)
		l.mu.Unlock()
		if may {
			return &countedConn{Conn: conn, closed: sync.OnceFunc(func() { l.leave(from) })}, nil
		}
		_ = conn.Close()
	}
}

func (l *fairListener) leave(from netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients.leave(from)
}

// countedConn counts against its client's limit until it is closed.
type countedConn struct {
	net.Conn
	closed func()
}

// Close closes the connection and removes it from the count.
func (c *countedConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}
