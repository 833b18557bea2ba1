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
func TestFollowers(t *testing.T) {
	target, other := NotifyTarget{Address: "192.0.2.1:53"}, NotifyTarget{Address: "[fe80::1%eth0]:53"}
	f := newFollowers([]NotifyTarget{target, other})
	if f.has(target, 0) {
		t.Error("the secondary has a serial before its first request")
	}
	f.sent(netip.MustParseAddr("::ffff:192.0.2.1"), 1<<32-1)
	f.sent(netip.MustParseAddr("192.0.2.2"), 7)
	for serial, want := range map[uint32]bool{1<<32 - 2: true, 1<<32 - 1: true, 0: false, 7: false} {
		if got := f.has(target, serial); got != want {
			t.Errorf("has %d: %t, want %t", serial, got, want)
		}
	}
	if f.has(other, 7) || len(f) != 2 {
		t.Errorf("an unseen secondary has a serial, or unknown clients are tracked: %v", f)
	}
	if f.sent(netip.MustParseAddr("fe80::1%eth1"), 7); !f.has(other, 7) {
		t.Error("a known secondary is not recognised")
	}
}

// One secondary's transfer must not be credited to another on the same host.
func TestFollowersAtOneAddress(t *testing.T) {
	targets := []NotifyTarget{{Address: "192.0.2.1:53"}, {Address: "192.0.2.1:5353"}, {Address: "192.0.2.1:5354"}}
	f := newFollowers(targets)
	f.sent(netip.MustParseAddr("192.0.2.1"), 7)
	for _, target := range targets {
		if f.has(target, 7) {
			t.Errorf("%s is mistaken for the secondary that connected", target.Address)
		}
	}
}

// aheadAt serves a zone with the given serial to any address. warnings counts the logged "serial ahead" warnings.
func aheadAt(serial int64) (a answerer, zones *transfers, log *bytes.Buffer, said func() int) {
	log = &bytes.Buffer{}
	a = testAnswerer()
	a.zone, a.log = NewZone(fleet(9), clockAt(serial)), slog.New(slog.NewTextHandler(log, nil))
	zones = newTransfers(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}}, 1)
	return a, zones, log, func() int { return strings.Count(log.String(), " passed=") }
}

func TestSecondaryAhead(t *testing.T) {
	const served = 1_700_000_000
	a, zones, log, said := aheadAt(served)
	over := func(transport Transport, query *mdns.Msg) {
		if transport == TCP {
			overTCP(t, zones, &a, query)
			return
		}
		wire, err := query.Pack()
		if err != nil {
			t.Fatal(err)
		}
		asked, _ := a.read(wire)
		zones.single(nil, &a, asked, netip.MustParseAddr("192.0.2.1"))
	}
	has := func(serial uint32) *mdns.Msg { return new(mdns.Msg).SetIxfr(testZone+".", serial, "a.", "b.") }
	for _, step := range []struct {
		why       string
		transport Transport
		query     *mdns.Msg
		said      int
	}{
		{"up to date", TCP, has(served), 0},
		{"slightly ahead, from another primary", TCP, has(served + aheadBy), 0},
		{"it is ahead", TCP, has(served + 100_000), 1},
		{"still", TCP, has(served + 100_000), 1},
		{"still, over UDP", UDP, has(served + 100_000), 1},
		{"zone transferred again", TCP, new(mdns.Msg).SetAxfr(testZone + "."), 1},
		{"it is ahead again", UDP, has(served + 100), 2},
		{"it is behind", UDP, has(served - 1), 2},
		{"and ahead", UDP, has(served + 100), 3},
	} {
		if over(step.transport, step.query); said() != step.said {
			t.Errorf("%s: logged %d times, want %d", step.why, said(), step.said)
		}
	}
	if !strings.Contains(log.String(), `passed="in 27h46m40s"`) || !strings.Contains(log.String(), "secondary=192.0.2.1") {
		t.Errorf("log: %s", log)
	}
}

// BIND and Knot do not transfer after a NOTIFY with a lower serial, so the notifier queries their SOA.
func TestSecondaryAheadThatStaysAway(t *testing.T) {
	for what, test := range map[string]struct {
		has  int64
		said int
	}{"ahead": {1_700_100_000, 1}, "from another address": {1_700_000_000, 0}} {
		t.Run(what, func(t *testing.T) {
			a, zones, log, said := aheadAt(1_700_000_000)
			conn, err := net.ListenPacket("udp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			secondary := testAnswerer()
			secondary.zone = NewZone(fleet(9), clockAt(test.has))
			go func() {
				wire := make([]byte, 4096)
				if n, from, err := conn.ReadFrom(wire); err == nil {
					_, _ = conn.WriteTo(secondary.reply(nil, wire[:n], UDP), from)
				}
			}()
			n := &notifier{
				server: &Server{transfers: zones, log: a.log}, target: NotifyTarget{Address: conn.LocalAddr().String()}, log: a.log,
			}
			if n.compare(t.Context(), a.zone.current.Load()); said() != test.said {
				t.Errorf("logged %d times, want %d:\n%s", said(), test.said, log)
			}
		})
	}
}
