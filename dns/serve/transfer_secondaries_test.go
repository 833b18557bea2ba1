package serve

import (
	"bytes"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	mdns "github.com/miekg/dns"
)

// Serials compare correctly across a wrap, and only notify targets are tracked.
func TestSecondarySerialTracking(t *testing.T) {
	target, other := NotifyTarget{Address: "192.0.2.1:53"}, NotifyTarget{Address: "[fe80::1%eth0]:53"}
	f := newSecondarySerials([]NotifyTarget{target, other})
	if f.hasSerial(target, 0) {
		t.Error("the secondary has a serial before its first request")
	}
	f.recordSerial(netip.MustParseAddr("::ffff:192.0.2.1"), 1<<32-1)
	f.recordSerial(netip.MustParseAddr("192.0.2.2"), 7)
	for serial, want := range map[uint32]bool{1<<32 - 2: true, 1<<32 - 1: true, 0: false, 7: false} {
		if got := f.hasSerial(target, serial); got != want {
			t.Errorf("has %d: %t, want %t", serial, got, want)
		}
	}
	if f.hasSerial(other, 7) || len(f) != 2 {
		t.Errorf("an unseen secondary has a serial, or unknown clients are tracked: %v", f)
	}
	if f.recordSerial(netip.MustParseAddr("fe80::1%eth1"), 7); !f.hasSerial(other, 7) {
		t.Error("a known secondary is not recognised")
	}
}

// One secondary's transfer must not be credited to another on the same host.
func TestSecondariesSharingAnIPAreNotTracked(t *testing.T) {
	targets := []NotifyTarget{{Address: "192.0.2.1:53"}, {Address: "192.0.2.1:5353"}, {Address: "192.0.2.1:5354"}}
	f := newSecondarySerials(targets)
	f.recordSerial(netip.MustParseAddr("192.0.2.1"), 7)
	for _, target := range targets {
		if f.hasSerial(target, 7) {
			t.Errorf("%s is mistaken for the secondary that connected", target.Address)
		}
	}
}

// newTransferFixtureAtSerial serves a zone with the given serial to any address. warnings counts the logged "serial ahead" warnings.
func newTransferFixtureAtSerial(serial int64) (a responder, handler *transferHandler, log *bytes.Buffer, warnings func() int) {
	log = &bytes.Buffer{}
	a = newTestResponder()
	a.zone, a.log = NewZone(dualStackContents(9), fixedClock(serial)), slog.New(slog.NewTextHandler(log, nil))
	handler = newTransferHandler(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}}, 1)
	return a, handler, log, func() int { return strings.Count(log.String(), " passed=") }
}

func TestWarnsOnceWhenSecondarySerialIsAhead(t *testing.T) {
	const served = 1_700_000_000
	a, handler, log, warnings := newTransferFixtureAtSerial(served)
	send := func(transport Transport, query *mdns.Msg) {
		if transport == TCP {
			firstTransferReply(t, handler, &a, query)
			return
		}
		wire, err := query.Pack()
		if err != nil {
			t.Fatal(err)
		}
		parsed, _ := a.parseQuery(wire)
		handler.appendUDPIXFRReply(nil, &a, parsed, netip.MustParseAddr("192.0.2.1"))
	}
	ixfrAt := func(serial uint32) *mdns.Msg { return new(mdns.Msg).SetIxfr(testZone+".", serial, "a.", "b.") }
	for _, step := range []struct {
		reason    string
		transport Transport
		query     *mdns.Msg
		warnings  int
	}{
		{"up to date", TCP, ixfrAt(served), 0},
		{"slightly ahead, from another primary", TCP, ixfrAt(served + serialAheadTolerance), 0},
		{"it is ahead", TCP, ixfrAt(served + 100_000), 1},
		{"still", TCP, ixfrAt(served + 100_000), 1},
		{"still, over UDP", UDP, ixfrAt(served + 100_000), 1},
		{"zone transferred again", TCP, new(mdns.Msg).SetAxfr(testZone + "."), 1},
		{"it is ahead again", UDP, ixfrAt(served + 100), 2},
		{"it is behind", UDP, ixfrAt(served - 1), 2},
		{"and ahead", UDP, ixfrAt(served + 100), 3},
	} {
		if send(step.transport, step.query); warnings() != step.warnings {
			t.Errorf("%s: logged %d times, want %d", step.reason, warnings(), step.warnings)
		}
	}
	if !strings.Contains(log.String(), `passed="in 27h46m40s"`) || !strings.Contains(log.String(), "secondary=192.0.2.1") {
		t.Errorf("log: %s", log)
	}
}

// BIND and Knot do not transfer after a NOTIFY with a lower serial, so the notifier queries their SOA.
func TestNotifierDetectsSecondarySerialAhead(t *testing.T) {
	for description, test := range map[string]struct {
		serial   int64
		warnings int
	}{"ahead": {1_700_100_000, 1}, "from another address": {1_700_000_000, 0}} {
		t.Run(description, func(t *testing.T) {
			a, handler, log, warnings := newTransferFixtureAtSerial(1_700_000_000)
			conn, err := net.ListenPacket("udp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			secondary := newTestResponder()
			secondary.zone = NewZone(dualStackContents(9), fixedClock(test.serial))
			go func() {
				wire := make([]byte, 4096)
				if n, from, err := conn.ReadFrom(wire); err == nil {
					_, _ = conn.WriteTo(secondary.appendReply(nil, wire[:n], UDP), from)
				}
			}()
			n := &secondaryNotifier{
				server: &Server{transfers: handler, log: a.log}, target: NotifyTarget{Address: conn.LocalAddr().String()}, log: a.log,
			}
			if n.checkSecondarySerial(t.Context(), a.zone.current.Load()); warnings() != test.warnings {
				t.Errorf("logged %d times, want %d:\n%s", warnings(), test.warnings, log)
			}
		})
	}
}
