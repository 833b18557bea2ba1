package serve

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
)

func TestStalledTransferTimesOutWithBoundedMemory(t *testing.T) {
	a := newTestResponder()
	a.zone = NewZone(dualStackContents(20_000), time.Now)
	limits := Limits{Idle: 200 * time.Millisecond}.withDefaults()
	tcp := newTCPListener(a, limits, newTransferHandler(a.zone,
		Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}},
		1), nil)
	query, err := new(mdns.Msg).SetAxfr(testZone + ".").Pack()
	if err != nil {
		t.Fatal(err)
	}
	clientConn, serverConn := net.Pipe() // unbuffered, so the first unread byte blocks the server
	defer func() { _ = clientConn.Close() }()
	done := make(chan error, 1)
	var before, during runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	go func() {
		c := &tcpConnection{tcpListener: tcp, responder: a, conn: serverConn, from: netip.MustParseAddr("192.0.2.1")}
		done <- c.serve()
	}()
	start := time.Now()
	if _, err := clientConn.Write(withLengthPrefix(query)); err != nil {
		t.Fatal(err)
	}
	for len(tcp.transfers.inFlight) == 0 && time.Since(start) < 10*time.Second {
		runtime.Gosched()
	}
	runtime.GC()
	runtime.ReadMemStats(&during)
	if grown := int64(during.HeapAlloc) - int64(before.HeapAlloc); grown > 1<<20 { //nolint:gosec // heap sizes fit in int64
		t.Errorf("memory grew by %d bytes", grown)
	}
	select {
	case err := <-done:
		if err == nil || time.Since(start) < limits.Idle {
			t.Errorf("it ended after %s: %v", time.Since(start), err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("the slow reader never times out")
	}
	if len(tcp.transfers.inFlight) != 0 {
		t.Error("the transfer slot was not released")
	}
}
