package serve

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"

	mdns "github.com/miekg/dns"
)

// transferWithReadDelay transfers a large zone, sleeping before each message. It returns the transfer's duration, the bytes read and the
// server's error.
func transferWithReadDelay(t *testing.T, delay time.Duration) (elapsed time.Duration, size int, err error) {
	t.Helper()
	a := newTestResponder()
	a.zone = NewZone(dualStackContents(20_000), time.Now)
	tcp := newTCPListener(a, Limits{}.withDefaults(),
		newTransferHandler(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}}, 1), nil)
	clientConn, serverConn := net.Pipe() // unbuffered, so everything sent has been read
	done := make(chan error, 1)
	start := time.Now()
	go func() {
		c := &tcpConnection{tcpListener: tcp, responder: a, conn: serverConn, from: netip.MustParseAddr("192.0.2.1")}
		done <- c.serve()
		elapsed = time.Since(start)
		_ = serverConn.Close()
	}()
	query, err := new(mdns.Msg).SetAxfr(testZone + ".").Pack()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := clientConn.Write(withLengthPrefix(query)); err != nil {
		t.Fatal(err)
	}
	for soas := 0; soas < 2; {
		time.Sleep(delay)
		var length [2]byte
		if _, err := io.ReadFull(clientConn, length[:]); err != nil {
			break
		}
		wire := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(clientConn, wire); err != nil {
			break
		}
		size += len(wire)
		reply := new(mdns.Msg)
		if err := reply.Unpack(wire); err != nil {
			t.Fatal(err)
		}
		for _, rr := range reply.Answer {
			if rr.Header().Rrtype == mdns.TypeSOA {
				soas++
			}
		}
	}
	synctest.Wait() // until the server waits for the next query or has returned
	_ = clientConn.Close()
	err = <-done
	synctest.Wait()
	if len(tcp.transfers.inFlight) != 0 {
		t.Error("the transfer slot was not released")
	}
	return elapsed, size, err
}

// A reader that only just meets the idle timeout is disconnected. A reader on a slow link gets the whole zone.
func TestTransferEnforcesMinimumThroughput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := Limits{}.withDefaults().Idle
		elapsed, size, err := transferWithReadDelay(t, idle-time.Second)
		if limit := 2*idle + time.Duration(size/minTransferBytesPerSecond)*time.Second; !errors.Is(err, os.ErrDeadlineExceeded) ||
			elapsed > limit {
			t.Errorf("a slow reader held its slot for %s and %d octets, want at most %s: %v", elapsed, size, limit, err)
		}
		_, size, err = transferWithReadDelay(t, 200*time.Millisecond)
		if err != nil {
			t.Errorf("a reader on a slow link was disconnected after %d octets: %v", size, err)
		}
	})
}
