package serve

import (
	"net/netip"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
)

// firstTransferReply passes a query to the TCP transfer handler and returns the first message.
func firstTransferReply(t *testing.T, handler *transferHandler, a *responder, query *mdns.Msg) *mdns.Msg {
	t.Helper()
	wire, err := query.Pack()
	if err != nil {
		t.Fatal(err)
	}
	parsed, ok := a.parseQuery(wire)
	if !ok {
		t.Fatalf("%s is not read", query)
	}
	var reply *mdns.Msg
	err = handler.serveTransfer(a, parsed, netip.MustParseAddr("192.0.2.1"), func(message []byte) error {
		if reply != nil {
			return nil
		}
		reply = new(mdns.Msg)
		return reply.Unpack(message)
	})
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// NSD sends an IXFR every 15 seconds. If nothing has changed, it is answered even when the transfer limit is reached.
func TestUpToDateIXFRDoesNotCountAsTransfer(t *testing.T) {
	a := newTestResponder()
	handler := newTransferHandler(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}}, 0)
	current := a.zone.Serial()
	reply := firstTransferReply(t, handler, &a, new(mdns.Msg).SetIxfr(testZone+".", current, "a.", "b."))
	if len(reply.Answer) != 1 || reply.Answer[0].(*mdns.SOA).Serial != current || !reply.Authoritative {
		t.Errorf("got %s", reply)
	}
	if reply := firstTransferReply(t, handler, &a, new(mdns.Msg).SetIxfr(testZone+".", current-1, "a.",
		"b.")); reply.Rcode != mdns.RcodeServerFailure {
		t.Errorf("no free transfer slot: got %s", reply)
	}
	if c := handler.counters; c.incremental.Load() != 0 || c.full.Load() != 0 || c.refused.Load() != 1 {
		t.Errorf("%d, %d transfers and %d refusals are counted", c.incremental.Load(), c.full.Load(), c.refused.Load())
	}
}

// See RFC 6891 §6.1.1. An unsupported EDNS version is rejected over TCP as over UDP.
func TestErrorRepliesIncludeEDNS(t *testing.T) {
	a := newTestResponder()
	denyAll := newTransferHandler(a.zone, Transfers{}, 1)
	transfer := new(mdns.Msg).SetAxfr(testZone + ".")
	transfer.SetEdns0(4096, false)
	if reply := firstTransferReply(t, denyAll, &a, transfer); reply.Rcode != mdns.RcodeRefused || reply.IsEdns0() == nil {
		t.Errorf("a transfer: %s", reply)
	}
	transfer.IsEdns0().SetVersion(1)
	if reply := firstTransferReply(t, denyAll, &a, transfer); reply.IsEdns0() == nil ||
		reply.Rcode|reply.IsEdns0().ExtendedRcode() != mdns.RcodeBadVers {
		t.Errorf("a later version: %s", reply)
	}
	signed := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA)
	signed.SetEdns0(4096, false)
	signed.SetTsig("unknown.", mdns.HmacSHA256, tsigFudgeSeconds, time.Now().Unix())
	wire, _, err := mdns.TsigGenerate(signed, "c2VjcmV0", "", false)
	if err != nil {
		t.Fatal(err)
	}
	reply := new(mdns.Msg)
	if err := reply.Unpack(a.appendReply(nil, wire, UDP)); err != nil || reply.Rcode != mdns.RcodeNotAuth || reply.IsEdns0() == nil ||
		reply.IsTsig() == nil {
		t.Errorf("an unknown key: %s, %v", reply, err)
	}
}
