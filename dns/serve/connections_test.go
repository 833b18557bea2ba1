package serve

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
)

// elsewhere makes connections appear to come from another host.
type elsewhere struct{ net.Listener }

func (e elsewhere) Accept() (net.Conn, error) {
	conn, err := e.Listener.Accept()
	return farConn{conn}, err
}

type farConn struct{ net.Conn }

func (farConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

// Loopback is exempt because a local forwarder queries on behalf of all pods in the cluster.
func TestConnectionsOfOneClient(t *testing.T) {
	query, err := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA).Pack()
	if err != nil {
		t.Fatal(err)
	}
	query = framed(query)
	for what, test := range map[string]struct {
		from func(net.Listener) net.Listener
		want int
	}{
		"another machine": {func(l net.Listener) net.Listener { return elsewhere{l} }, 3},
		"this machine":    {func(l net.Listener) net.Listener { return l }, 5},
	} {
		t.Run(what, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			a := testAnswerer()
			s := newStreams(a, Limits{ConnectionsPerClient: 3, Idle: time.Minute}.filled(), newTransfers(a.zone, Transfers{}, 1),
				test.from(listener))
			done := make(chan error, 1)
			go func() { done <- s.serve() }()
			answered := 0
			for range 5 {
				conn, err := net.Dial("tcp", listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = conn.Close() }()
				_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
				_, _ = conn.Write(query)
				if _, err := conn.Read(make([]byte, 1)); err == nil {
					answered++
				}
			}
			if refused := int(a.counters.drops[refusedConnections].Load()); answered != test.want ||
				refused != 5-test.want { //nolint:gosec // few
				t.Errorf("%d of 5 are answered, and %d counted as refused; want %d answered", answered, refused, test.want)
			}
			if err := s.stop(t.Context()); err != nil {
				t.Error(err)
			}
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRepliesWaitForNobody(t *testing.T) {
	query, err := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA).Pack()
	if err != nil {
		t.Fatal(err)
	}
	query = framed(query)
	for what, next := range map[string][]byte{
		"an octet of the next": {0}, "half of the next": query[:len(query)/2], "nonsense": {0, 1, 0},
	} {
		t.Run(what, func(t *testing.T) {
			a := testAnswerer()
			group := newStreams(a, Limits{Idle: time.Minute}.filled(), newTransfers(a.zone, Transfers{}, 1), nil)
			near, far := net.Pipe()
			done := make(chan struct{})
			go func() {
				defer close(done)
				c := &stream{streams: group, answerer: a, conn: far}
				_ = c.serve() // invalid input returns an error
				_ = far.Close()
			}()
			_ = near.SetDeadline(time.Now().Add(10 * time.Second))
			if _, err := near.Write(slices.Concat(query, next)); err != nil {
				t.Fatal(err)
			}
			reply := make([]byte, 4096)
			if n, err := near.Read(reply); err != nil || n <= len(query) {
				t.Errorf("%d octets come back: %v", n, err)
			}
			_ = near.Close()
			<-done
		})
	}
}

func TestProbesOfOneClient(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- ServeHealth(ctx, elsewhere{listener}, func() error { return nil }, nil) }()
	probe := func() bool {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		_, _ = conn.Write([]byte("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")) // keep the connection open
		n, _ := conn.Read(make([]byte, 1))
		return n == 1
	}
	for i := range healthPerClient {
		if !probe() {
			t.Fatalf("connection %d is closed", i+1)
		}
	}
	if probe() {
		t.Errorf("one client has more than %d connections", healthPerClient)
	}
	end()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
