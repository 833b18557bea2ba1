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

func TestSettleEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := restoredServer(t, &hookedState{})
		began := time.Now()
		server.settle(t.Context())
		if took := time.Since(began); took != settleMost || !server.Settled() {
			t.Errorf("settled: %t, after %s", server.Settled(), took)
		}
	})
}

func TestPauseEndsWithAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := restoredServer(t, &hookedState{})
		n := newNotifier(server, NotifyTarget{Address: "192.0.2.1:53"})
		served := server.zone.current.Load()
		began := time.Now()
		time.AfterFunc(time.Second, server.rebuild) // the records do not change
		if n.superseded(t.Context(), served, notifyRetryMost) || time.Since(began) != notifyRetryMost {
			t.Errorf("without a change it waited %s", time.Since(began))
		}
		began = time.Now()
		time.AfterFunc(time.Second, func() {
			if err := server.SetSlots([]regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 1}}); err != nil {
				t.Error(err)
			}
		})
		if !n.superseded(t.Context(), served, notifyRetryMost) || time.Since(began) != time.Second {
			t.Errorf("with a change it waited %s", time.Since(began))
		}
	})
}

// pipes is an in-memory net.Listener.
type pipes struct {
	conns chan net.Conn
	ended chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.ended:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error   { close(p.ended); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

func TestHealthLeavesTheIdle(t *testing.T) {
	for what, request := range map[string]string{"idle": "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n", "half a request": "GET /livez HT"} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				listener := pipes{make(chan net.Conn), make(chan struct{})}
				done := make(chan error, 1)
				go func() { done <- ServeHealth(ctx, listener, func() error { return nil }, nil) }()
				ours, theirs := net.Pipe()
				listener.conns <- theirs
				go func() { _, _ = io.WriteString(ours, request) }()
				reader := bufio.NewReader(ours)
				began := time.Now()
				if what == "idle" {
					reply, err := http.ReadResponse(reader, nil)
					if err != nil || reply.StatusCode != http.StatusOK {
						t.Fatal(reply, err)
					}
					_, _ = io.Copy(io.Discard, reply.Body)
				}
				_ = ours.SetReadDeadline(time.Now().Add(time.Hour))
				if _, err := io.Copy(io.Discard, reader); err != nil || time.Since(began) > healthIdle+healthTimeout {
					t.Errorf("disconnected after %s: %v", time.Since(began), err)
				}
				cancel()
				if err := <-done; err != nil {
					t.Error(errors.Unwrap(err))
				}
			})
		})
	}
}
