package serve

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
)

// remoteClientListener makes connections appear to come from another host.
type remoteClientListener struct{ net.Listener }

func (e remoteClientListener) Accept() (net.Conn, error) {
	conn, err := e.Listener.Accept()
	return remoteClientConn{conn}, err
}

type remoteClientConn struct{ net.Conn }

func (remoteClientConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
}

// Loopback is exempt because a local forwarder queries on behalf of all pods in the cluster.
func TestPerClientConnectionLimitExemptsLoopback(t *testing.T) {
	query, err := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA).Pack()
	if err != nil {
		t.Fatal(err)
	}
	query = withLengthPrefix(query)
	for description, test := range map[string]struct {
		from func(net.Listener) net.Listener
		want int
	}{
		"another machine": {func(l net.Listener) net.Listener { return remoteClientListener{l} }, 3},
		"this machine":    {func(l net.Listener) net.Listener { return l }, 5},
	} {
		t.Run(description, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			a := newTestResponder()
			s := newTCPListener(a, Limits{ConnectionsPerClient: 3, Idle: time.Minute}.withDefaults(), newTransferHandler(a.zone,
				Transfers{}, 1),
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
			if refused := int(a.counters.drops[droppedConnectionLimit].Load()); answered != test.want ||
				refused != 5-test.want { //nolint:gosec // cannot overflow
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

func TestReplyIsFlushedBeforeIncompleteNextQuery(t *testing.T) {
	query, err := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA).Pack()
	if err != nil {
		t.Fatal(err)
	}
	query = withLengthPrefix(query)
	for description, next := range map[string][]byte{
		"an octet of the next": {0}, "half of the next": query[:len(query)/2], "nonsense": {0, 1, 0},
	} {
		t.Run(description, func(t *testing.T) {
			a := newTestResponder()
			group := newTCPListener(a, Limits{Idle: time.Minute}.withDefaults(), newTransferHandler(a.zone, Transfers{}, 1), nil)
			clientConn, serverConn := net.Pipe()
			done := make(chan struct{})
			go func() {
				defer close(done)
				c := &tcpConnection{tcpListener: group, responder: a, conn: serverConn}
				_ = c.serve() // invalid input returns an error
				_ = serverConn.Close()
			}()
			_ = clientConn.SetDeadline(time.Now().Add(10 * time.Second))
			if _, err := clientConn.Write(slices.Concat(query, next)); err != nil {
				t.Fatal(err)
			}
			reply := make([]byte, 4096)
			if n, err := clientConn.Read(reply); err != nil || n <= len(query) {
				t.Errorf("%d octets come back: %v", n, err)
			}
			_ = clientConn.Close()
			<-done
		})
	}
}

func TestHealthEndpointLimitsConnectionsPerClient(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- ServeHealth(ctx, remoteClientListener{listener}, func() error { return nil }, nil) }()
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
	for i := range maxHealthConnectionsPerClient {
		if !probe() {
			t.Fatalf("connection %d is closed", i+1)
		}
	}
	if probe() {
		t.Errorf("one client has more than %d connections", maxHealthConnectionsPerClient)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
