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
	// healthTimeout bounds how long a probe's request may take to arrive, and metrics to be taken.
	healthTimeout = 5 * time.Second
	// healthIdle is how long a connection may say nothing between two requests.
	healthIdle = 30 * time.Second
	// healthConnections is how many may be open at once; further ones wait until one of them ends.
	healthConnections = 1000
	// healthPerClient is how many of them one client may have, loopback excepted; further ones are closed. A pod that
	// opened them all would have the kubelet's probes wait, and the authority restarted.
	healthPerClient = 20
)

// Health answers probes over HTTP: GET /livez with 200 while the process answers at all, GET
// /readyz with 200 while ready gives nil, and else with 503 and the reason, and GET /metrics as metrics does, where it is not nil.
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

// ServeHealth answers probes, and with metrics where they are not nil, on the listener until ctx is done, then closes it and returns nil.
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

// fairListener accepts no more than healthPerClient connections of one client at once.
type fairListener struct {
	net.Listener
	mu      sync.Mutex
	clients clients
}

// Accept is the next connection whose client may have it.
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

// countedConn is a connection that is counted until it is closed.
type countedConn struct {
	net.Conn
	closed func()
}

// Close closes it, and gives its place away.
func (c *countedConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}
