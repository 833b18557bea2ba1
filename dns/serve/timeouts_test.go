package serve

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/regions"
)

func TestStartupWaitTimesOutOnUnresponsiveCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := newRestoredServer(t, &stateWithSaveHook{})
		start := time.Now()
		server.waitForRestoredClusters(t.Context())
		if took := time.Since(start); took != startupSyncTimeout || !server.IsServing() {
			t.Errorf("settled: %t, after %s", server.IsServing(), took)
		}
	})
}

func TestZoneChangeInterruptsNotifyBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := newRestoredServer(t, &stateWithSaveHook{})
		n := newSecondaryNotifier(server, NotifyTarget{Address: "192.0.2.1:53"})
		served := server.zone.current.Load()
		start := time.Now()
		time.AfterFunc(time.Second, server.rebuildZone) // the records do not change
		if n.waitForNewerSnapshot(t.Context(), served, notifyMaxBackoff) || time.Since(start) != notifyMaxBackoff {
			t.Errorf("without a change it waited %s", time.Since(start))
		}
		start = time.Now()
		time.AfterFunc(time.Second, func() {
			if err := server.SetSeeds([]regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 1}}); err != nil {
				t.Error(err)
			}
		})
		if !n.waitForNewerSnapshot(t.Context(), served, notifyMaxBackoff) || time.Since(start) != time.Second {
			t.Errorf("with a change it waited %s", time.Since(start))
		}
	})
}

// pipeListener is an in-memory net.Listener.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p pipeListener) Close() error   { close(p.closed); return nil }
func (p pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestHealthEndpointClosesIdleConnections(t *testing.T) {
	for description, request := range map[string]string{"idle": "GET /livez HTTP/1.1\r\nHost: a\r\n" +
		"\r\n", "half a request": "GET /livez HT"} {
		t.Run(description, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				listener := pipeListener{make(chan net.Conn), make(chan struct{})}
				done := make(chan error, 1)
				go func() { done <- ServeHealth(ctx, listener, func() error { return nil }, nil) }()
				clientConn, serverConn := net.Pipe()
				listener.conns <- serverConn
				go func() { _, _ = io.WriteString(clientConn, request) }()
				reader := bufio.NewReader(clientConn)
				start := time.Now()
				if description == "idle" {
					reply, err := http.ReadResponse(reader, nil)
					if err != nil || reply.StatusCode != http.StatusOK {
						t.Fatal(reply, err)
					}
					_, _ = io.Copy(io.Discard, reply.Body)
				}
				_ = clientConn.SetReadDeadline(time.Now().Add(time.Hour))
				if _, err := io.Copy(io.Discard, reader); err != nil || time.Since(start) > healthIdleTimeout+healthTimeout {
					t.Errorf("disconnected after %s: %v", time.Since(start), err)
				}
				cancel()
				if err := <-done; err != nil {
					t.Error(errors.Unwrap(err))
				}
			})
		})
	}
}
