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

const name = "bank-0.use1.bank.db.example.com."

// serveDNS serves UDP and TCP on a loopback port until the test ends.
func serveDNS(t *testing.T, handler func(network string, w mdns.ResponseWriter, q *mdns.Msg)) string {
	t.Helper()
	packets, stream := bindBoth(t)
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

// bindBoth binds one port for both protocols. It retries because a free UDP port may be in use for TCP.
func bindBoth(t *testing.T) (net.PacketConn, net.Listener) {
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

// answering starts a server with a staticZoneHandler and returns its address.
func answering(t *testing.T, authoritative bool, rcode int, records ...string) string {
	answer := zone(t, authoritative, rcode, records...)
	return serveDNS(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) { answer(w, q) })
}

func TestLookupAddresses(t *testing.T) {
	four, six := netip.MustParseAddr("10.1.0.4"), netip.MustParseAddr("fd00::4")
	var said strings.Builder
	for _, test := range []struct {
		name          string
		authoritative bool
		rcode         int
		records       []string
		want          []netip.Addr
		ttl           time.Duration
		proven        bool // as 10.1.0.4 and fd00::4
	}{
		{
			"proven", true, mdns.RcodeSuccess,
			[]string{name + " 30 A 10.1.0.4", name + " 10 AAAA fd00::4"},
			[]netip.Addr{four, six},
			10 * time.Second, true,
		},
		{
			"from a cache", false, mdns.RcodeSuccess,
			[]string{name + " 30 A 10.1.0.4", name + " 10 AAAA fd00::4"},
			[]netip.Addr{four, six},
			10 * time.Second, false,
		},
		{"one missing", true, mdns.RcodeSuccess, []string{name + " 10 A 10.1.0.4"}, []netip.Addr{four}, 10 * time.Second, false},
		{
			"one too many", true, mdns.RcodeSuccess, []string{
				name + " 10 A 10.1.0.4", name + " 10 A 10.1.0.3", name + " 10 AAAA fd00::4",
			}, []netip.Addr{netip.MustParseAddr("10.1.0.3"), four, six}, 10 * time.Second, false,
		},
		{"NODATA", true, mdns.RcodeSuccess, nil, nil, 0, false},
		{"NXDOMAIN", true, mdns.RcodeNameError, nil, nil, 0, false},
		{"SERVFAIL", false, mdns.RcodeServerFailure, nil, nil, 0, false},
		{"unassigned rcode", false, 14, nil, nil, 0, false},
		{
			"another's address", true, mdns.RcodeSuccess, []string{
				name + " 10 CNAME other.example.com.", "other.example.com. 10 A 10.1.0.4",
			}, nil, 0, false,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := answering(t, test.authoritative, test.rcode, test.records...)
			got, err := query.Client{}.LookupAddresses(t.Context(), server, strings.TrimSuffix(name, "."))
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
			err = got.Prove(six, netip.MustParseAddr("::ffff:10.1.0.4"))
			if (err == nil) != test.proven {
				t.Errorf("Prove: got %v, proven: %t", err, test.proven)
			}
			if err != nil {
				fmt.Fprintf(&said, "%s: %v\n", test.name, err)
			}
		})
	}
	golden.Assert(t, said.String(), "errors-prove.golden")
	if (query.Answer{Rcode: "NOERROR", Authoritative: true}).Prove() == nil {
		t.Error("an empty answer was accepted as proof")
	}
}

func TestFallsBackToTCP(t *testing.T) {
	server := serveDNS(t, func(network string, w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative, reply.Truncated = true, network == "udp"
		if network == "tcp" && q.Question[0].Qtype == mdns.TypeA {
			reply.Answer = []mdns.RR{&mdns.A{
				Hdr: mdns.RR_Header{Name: name, Rrtype: mdns.TypeA, Class: mdns.ClassINET, Ttl: 5}, A: net.IPv4(10, 0, 0, 1),
			}}
		}
		_ = w.WriteMsg(reply)
	})
	got, err := query.Client{}.LookupAddresses(t.Context(), server, name)
	if err != nil || got.Prove(netip.MustParseAddr("10.0.0.1")) != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAsksAgain(t *testing.T) {
	var asked atomic.Int32
	server := serveDNS(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) {
		if asked.Add(1)%2 == 1 {
			return // drop the query
		}
		_ = w.WriteMsg(new(mdns.Msg).SetReply(q))
	})
	got, err := query.Client{Attempt: 20 * time.Millisecond}.LookupAddresses(t.Context(), server, name)
	if err != nil || got.Rcode != "NOERROR" || asked.Load() < 4 {
		t.Errorf("got %+v, %v after %d questions", got, err, asked.Load())
	}
	confused := serveDNS(t, func(_ string, w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Question[0].Name = "other.example.com."
		_ = w.WriteMsg(reply)
	})
	if _, err := (query.Client{}).LookupAddresses(t.Context(), confused, name); err == nil ||
		!strings.Contains(err.Error(), "other.example.com.") {
		t.Errorf("got %v, want an error about the question", err)
	}
}

func TestErrorsNameServerAndQuestion(t *testing.T) {
	silent := serveDNS(t, func(string, mdns.ResponseWriter, *mdns.Msg) {})
	taken, err := net.Dial("udp", silent) // a connected socket rejects other senders, and reserves its port
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	nobody := taken.LocalAddr().String()
	deadline, stop := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer stop()
	cancelled, cancel := context.WithCancelCause(t.Context())
	interrupted := errors.New("interrupted by the operator")
	time.AfterFunc(30*time.Millisecond, func() { cancel(interrupted) })
	tests := map[string]struct {
		ctx    context.Context
		server string
		want   error // nil accepts any error
	}{
		"silent":    {deadline, silent, context.DeadlineExceeded},
		"cancelled": {cancelled, silent, interrupted},
		"nobody":    {t.Context(), nobody, syscall.ECONNREFUSED},
		"no port":   {t.Context(), "127.0.0.1", nil},
	}
	for label, test := range tests {
		t.Run(label, func(t *testing.T) {
			begun := time.Now()
			_, err := query.Client{}.LookupAddresses(test.ctx, test.server, name)
			if err == nil || test.want != nil && !errors.Is(err, test.want) {
				t.Fatalf("got %v, want %v", err, test.want)
			}
			for _, want := range []string{test.server, name + " A"} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q is missing in: %v", want, err)
				}
			}
			if took := time.Since(begun); took > query.DefaultTimeout/2 {
				t.Errorf("it took %v", took)
			}
		})
	}
}
