package query_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/query"
)

const replicaName = "bank-0.use1.bank.db.example.com."

// startDNSServer serves UDP and TCP on a loopback port until the test ends.
func startDNSServer(t *testing.T, handler func(network string, w mdns.ResponseWriter, q *mdns.Msg)) string {
	t.Helper()
	packets, stream := listenUDPAndTCP(t)
	for network, server := range map[string]*mdns.Server{"udp": {PacketConn: packets}, "tcp": {Listener: stream}} {
		started := make(chan struct{})
		server.NotifyStartedFunc = func() { close(started) }
		server.Handler = mdns.HandlerFunc(func(w mdns.ResponseWriter, q *mdns.Msg) { handler(network, w, q) })
		done := make(chan error, 1)
		go func() { done <- server.ActivateAndServe() }()
		<-started
		t.Cleanup(func() {
			if err := errors.Join(server.Shutdown(), <-done); err != nil {
				t.Error(err)
			}
		})
	}
	return packets.LocalAddr().String()
}

// listenUDPAndTCP binds one port for both protocols. It retries because a free UDP port may be in use for TCP.
func listenUDPAndTCP(t *testing.T) (net.PacketConn, net.Listener) {
	t.Helper()
	var config net.ListenConfig
	var last error
	for range 32 {
		packets, err := config.ListenPacket(t.Context(), "udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		stream, err := config.Listen(t.Context(), "tcp", packets.LocalAddr().String())
		if err == nil {
			return packets, stream
		}
		last = errors.Join(err, packets.Close())
	}
	t.Fatal(last)
	return nil, nil
}

// startStaticDNSServer starts a server with a staticZoneHandler and returns its address.
func startStaticDNSServer(t *testing.T, authoritative bool, rcode int, records ...string) string {
	answer := staticZoneHandler(t, authoritative, rcode, records...)
	return startDNSServer(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) { answer(w, q) })
}

func TestLookupAddresses(t *testing.T) {
	ipv4, ipv6 := netip.MustParseAddr("10.1.0.4"), netip.MustParseAddr("fd00::4")
	var messages strings.Builder
	for _, test := range []struct {
		name          string
		authoritative bool
		rcode         int
		records       []string
		want          []netip.Addr
		ttl           time.Duration
		verified      bool // as 10.1.0.4 and fd00::4
	}{
		{
			"proven", true, mdns.RcodeSuccess,
			[]string{replicaName + " 30 A 10.1.0.4", replicaName + " 10 AAAA fd00::4"},
			[]netip.Addr{ipv4, ipv6},
			10 * time.Second, true,
		},
		{
			"from a cache", false, mdns.RcodeSuccess,
			[]string{replicaName + " 30 A 10.1.0.4", replicaName + " 10 AAAA fd00::4"},
			[]netip.Addr{ipv4, ipv6},
			10 * time.Second, false,
		},
		{"one missing", true, mdns.RcodeSuccess, []string{replicaName + " 10 A 10.1.0.4"}, []netip.Addr{ipv4}, 10 * time.Second, false},
		{
			"one too many", true, mdns.RcodeSuccess, []string{
				replicaName + " 10 A 10.1.0.4", replicaName + " 10 A 10.1.0.3", replicaName + " 10 AAAA fd00::4",
			}, []netip.Addr{netip.MustParseAddr("10.1.0.3"), ipv4, ipv6}, 10 * time.Second, false,
		},
		{"NODATA", true, mdns.RcodeSuccess, nil, nil, 0, false},
		{"NXDOMAIN", true, mdns.RcodeNameError, nil, nil, 0, false},
		{"SERVFAIL", false, mdns.RcodeServerFailure, nil, nil, 0, false},
		{"unassigned rcode", false, 14, nil, nil, 0, false},
		{
			"another's address", true, mdns.RcodeSuccess, []string{
				replicaName + " 10 CNAME other.example.com.", "other.example.com. 10 A 10.1.0.4",
			}, nil, 0, false,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := startStaticDNSServer(t, test.authoritative, test.rcode, test.records...)
			got, err := query.Client{}.LookupAddresses(t.Context(), server, strings.TrimSuffix(replicaName, "."))
			if err != nil {
				t.Fatal(err)
			}
			if len(got.Addresses) != len(test.want) || got.TTL != test.ttl || got.Authoritative != test.authoritative {
				t.Errorf("got %+v, want %v, TTL %v", got, test.want, test.ttl)
			}
			for i := range got.Addresses {
				if got.Addresses[i] != test.want[i] {
					t.Errorf("got %v, want %v", got.Addresses, test.want)
				}
			}
			err = got.VerifyAddresses(ipv6, netip.MustParseAddr("::ffff:10.1.0.4"))
			if (err == nil) != test.verified {
				t.Errorf("Prove: got %v, proven: %t", err, test.verified)
			}
			if err != nil {
				fmt.Fprintf(&messages, "%s: %v\n", test.name, err)
			}
		})
	}
	golden.Assert(t, messages.String(), "errors-prove.golden")
	if (query.Answer{Rcode: "NOERROR", Authoritative: true}).VerifyAddresses() == nil {
		t.Error("an empty answer was accepted as proof")
	}
}

func TestFallsBackToTCPOnTruncation(t *testing.T) {
	server := startDNSServer(t, func(network string, w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative, reply.Truncated = true, network == "udp"
		if network == "tcp" && q.Question[0].Qtype == mdns.TypeA {
			reply.Answer = []mdns.RR{&mdns.A{
				Hdr: mdns.RR_Header{Name: replicaName, Rrtype: mdns.TypeA, Class: mdns.ClassINET, Ttl: 5}, A: net.IPv4(10, 0, 0, 1),
			}}
		}
		_ = w.WriteMsg(reply)
	})
	got, err := query.Client{}.LookupAddresses(t.Context(), server, replicaName)
	if err != nil || got.VerifyAddresses(netip.MustParseAddr("10.0.0.1")) != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestRetriesLostQueryAndRejectsMismatchedResponse(t *testing.T) {
	var queries atomic.Int32
	server := startDNSServer(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) {
		if queries.Add(1)%2 == 1 {
			return // drop the query
		}
		_ = w.WriteMsg(new(mdns.Msg).SetReply(q))
	})
	got, err := query.Client{Attempt: 20 * time.Millisecond}.LookupAddresses(t.Context(), server, replicaName)
	if err != nil || got.Rcode != "NOERROR" || queries.Load() < 4 {
		t.Errorf("got %+v, %v after %d questions", got, err, queries.Load())
	}
	mismatched := startDNSServer(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Question[0].Name = "other.example.com."
		_ = w.WriteMsg(reply)
	})
	if _, err := (query.Client{}).LookupAddresses(t.Context(), mismatched, replicaName); err == nil ||
		!strings.Contains(err.Error(), "other.example.com.") {
		t.Errorf("got %v, want an error about the question", err)
	}
}

func TestErrorsNameServerAndQuestion(t *testing.T) {
	unresponsive := startDNSServer(t, func(string, mdns.ResponseWriter, *mdns.Msg) {})
	taken, err := net.Dial("udp", unresponsive) // a connected socket rejects other senders, and reserves its port
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	refusing := taken.LocalAddr().String()
	deadline, stop := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer stop()
	// With these timeouts, a lookup that ignores its context blocks until the test times out.
	client := query.Client{Attempt: time.Hour}
	distant, stopDistant := context.WithTimeout(t.Context(), time.Hour)
	defer stopDistant()
	cancelled, cancel := context.WithCancelCause(distant)
	interrupted := errors.New("interrupted by the operator")
	time.AfterFunc(30*time.Millisecond, func() { cancel(interrupted) })
	tests := map[string]struct {
		ctx    context.Context
		server string
		want   error // nil accepts any error
	}{
		"timed out": {deadline, unresponsive, context.DeadlineExceeded},
		"cancelled": {cancelled, unresponsive, interrupted},
		"refused":   {distant, refusing, syscall.ECONNREFUSED},
		"no port":   {distant, "127.0.0.1", nil},
	}
	for label, test := range tests {
		t.Run(label, func(t *testing.T) {
			_, err := client.LookupAddresses(test.ctx, test.server, replicaName)
			if err == nil || test.want != nil && !errors.Is(err, test.want) {
				t.Fatalf("got %v, want %v", err, test.want)
			}
			for _, want := range []string{test.server, replicaName + " A"} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q is missing in: %v", want, err)
				}
			}
		})
	}
}
