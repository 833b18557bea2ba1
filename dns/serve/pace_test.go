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

// transferAtPace transfers a large zone, sleeping before each message. It returns the transfer's duration, the bytes read and the
// server's error.
func transferAtPace(t *testing.T, pause time.Duration) (held time.Duration, octets int, err error) {
	t.Helper()
	a := testAnswerer()
	a.zone = NewZone(fleet(20_000), time.Now)
	group := newStreams(a, Limits{}.filled(),
		newTransfers(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}}, 1), nil)
	near, far := net.Pipe() // unbuffered, so everything sent has been read
	done := make(chan error, 1)
	began := time.Now()
	go func() {
		c := &stream{streams: group, answerer: a, conn: far, from: netip.MustParseAddr("192.0.2.1")}
		done <- c.serve()
		held = time.Since(began)
		_ = far.Close()
	}()
	query, err := new(mdns.Msg).SetAxfr(testZone + ".").Pack()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := near.Write(framed(query)); err != nil {
		t.Fatal(err)
	}
	for soas := 0; soas < 2; {
		time.Sleep(pause)
		var length [2]byte
		if _, err := io.ReadFull(near, length[:]); err != nil {
			break
		}
		wire := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(near, wire); err != nil {
			break
		}
		octets += len(wire)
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
	_ = near.Close()
	err = <-done
	synctest.Wait()
	if len(group.transfers.running) != 0 {
		t.Error("the transfer slot was not released")
	}
	return held, octets, err
}

// A reader that only just meets the idle timeout is disconnected. A reader on a slow link gets the whole zone.
func TestTransferPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := Limits{}.filled().Idle
		held, octets, err := transferAtPace(t, idle-time.Second)
		if most := 2*idle + time.Duration(octets/transferFloor)*time.Second; !errors.Is(err, os.ErrDeadlineExceeded) || held > most {
			t.Errorf("a slow reader held its slot for %s and %d octets, want at most %s: %v", held, octets, most, err)
		}
		_, octets, err = transferAtPace(t, 200*time.Millisecond)
		if err != nil {
			t.Errorf("a reader on a slow link was disconnected after %d octets: %v", octets, err)
		}
	})
}
