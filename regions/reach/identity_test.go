package reach

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// startListener runs listen on a free port until the test ends, and returns its address.
func startListener(t *testing.T, listen func(ctx context.Context, ports []int, listening func()) error) string {
	t.Helper()
	port := freePort(t)
	open, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- listen(t.Context(), []int{port}, func() { close(open) }) }()
	select {
	case <-open:
	case err := <-done:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}

func startProbe(t *testing.T, nonce string) string {
	t.Helper()
	return startListener(t, func(ctx context.Context, ports []int, listening func()) error {
		return ListenWithNonce(ctx, ports, nonce, listening)
	})
}

func startServer(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	return startListener(t, func(ctx context.Context, ports []int, listening func()) error {
		return listen(ctx, ports, listening, serve)
	})
}

func TestIdentifyAcceptsOnlyTheNonce(t *testing.T) {
	t.Parallel()
	probe := startProbe(t, "abc")
	idle, err := net.Dial("tcp", probe) // must not block other clients
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = idle.Close() }()
	loopback := netip.MustParseAddr("127.0.0.1")
	if sources, err := Identify(t.Context(), probe, "abc", greetingTimeout/2); err != nil || sources != (Sources{loopback, loopback}) {
		t.Errorf("the right listener: %+v, %v", sources, err)
	}
	for name, address := range map[string]string{
		"another probe":                startProbe(t, "other"),
		"an older probe":               startListener(t, Listen),
		"a load balancer without pods": startServer(t, func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }),
		"an echo server":               startServer(t, func(conn net.Conn) { _, _ = io.Copy(conn, conn) }),
		"an endless reply":             startServer(t, func(conn net.Conn) { _, _ = conn.Write(bytes.Repeat([]byte("x"), 1<<16)) }),
	} {
		if _, err := Identify(t.Context(), address, "abc", 500*time.Millisecond); !errors.Is(err, ErrWrongPeer) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Identify(t.Context(), refusingAddress(t), "abc", time.Hour); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port: %v", err)
	}
	if _, err := RoundTrip(t.Context(), probe, 1, time.Hour, time.Now); err != nil {
		t.Errorf("an older client: %v", err)
	}
}

func TestIdentifyReportsRewrittenSource(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("needs a second loopback address")
	}
	probe := startProbe(t, "abc")
	gateway := startServer(t, func(client net.Conn) {
		backend, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("tcp", probe)
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = backend.Close() }()
		go func() { _, _ = io.Copy(backend, client) }()
		_, _ = io.Copy(client, backend)
	})
	sources, err := Identify(t.Context(), gateway, "abc", time.Hour)
	if want := (Sources{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}); err != nil || sources != want {
		t.Errorf("%+v, %v", sources, err)
	}
}

func TestPeerCertificates(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	chain, err := PeerCertificates(t.Context(), server.Listener.Addr().String(), "example.com", time.Hour)
	if err != nil || !bytes.Equal(chain, server.Certificate().Raw) {
		t.Errorf("%d bytes, %v", len(chain), err)
	}
	if _, err := PeerCertificates(t.Context(), startListener(t, Listen), "example.com", 5*time.Second); err == nil {
		t.Error("a server without TLS has certificates")
	}
}
