package query_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/query"
)

// pipeListener is an in-memory net.Listener.
type pipeListener struct {
	conns  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

func (p *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipeListener) Close() error   { p.once.Do(func() { close(p.closed) }); return nil }
func (p *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// dialInMemoryServer runs handler until the test ends, and returns a connection to it.
func dialInMemoryServer(t *testing.T, handler mdns.HandlerFunc) net.Conn {
	t.Helper()
	listener := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	started := make(chan struct{})
	server := &mdns.Server{Listener: listener, Handler: handler, NotifyStartedFunc: func() { close(started) }}
	done := make(chan error, 1)
	go func() { done <- server.ActivateAndServe() }()
	<-started
	clientConn, serverConn := net.Pipe()
	listener.conns <- serverConn
	t.Cleanup(func() {
		if err := errors.Join(clientConn.Close(), server.Shutdown(), <-done); err != nil {
			t.Error(err)
		}
	})
	return clientConn
}

// staticZoneHandler answers from zone file lines, with records of the queried type, CNAMEs, and all records of other names.
func staticZoneHandler(t *testing.T, authoritative bool, rcode int, records ...string) mdns.HandlerFunc {
	return func(w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative, reply.Rcode = authoritative, rcode
		for _, text := range records {
			rr, err := mdns.NewRR(text)
			if err != nil {
				t.Error(err)
			} else if rr.Header().Rrtype == q.Question[0].Qtype || rr.Header().Rrtype == mdns.TypeCNAME ||
				rr.Header().Name != q.Question[0].Name {
				reply.Answer = append(reply.Answer, rr)
			}
		}
		_ = w.WriteMsg(reply)
	}
}

func TestLookupAddressesOver(t *testing.T) {
	stream := dialInMemoryServer(t, staticZoneHandler(t, true, mdns.RcodeSuccess, replicaName+" 30 A 10.1.0.4",
		replicaName+" 10 AAAA fd00::4"))
	for range 3 { // the stream is reusable
		answer, err := query.LookupAddressesOver(t.Context(), stream, replicaName)
		if err != nil {
			t.Fatal(err)
		}
		want := []netip.Addr{netip.MustParseAddr("10.1.0.4"), netip.MustParseAddr("fd00::4")}
		if !slices.Equal(answer.Addresses, want) || !answer.Authoritative || answer.TTL != 10*time.Second || answer.Rcode != "NOERROR" {
			t.Errorf("answer %+v", answer)
		}
	}
	missing := dialInMemoryServer(t, staticZoneHandler(t, true, mdns.RcodeNameError))
	if answer, err := query.LookupAddressesOver(t.Context(), missing, replicaName); err != nil || answer.Rcode != "NXDOMAIN" {
		t.Errorf("answer %+v, %v", answer, err)
	}
	failing := dialInMemoryServer(t, staticZoneHandler(t, false, mdns.RcodeServerFailure))
	if answer, err := query.LookupAddressesOver(t.Context(), failing, replicaName); err != nil || answer.Rcode != "SERVFAIL" ||
		answer.Authoritative {
		t.Errorf("answer %+v, %v", answer, err)
	}
}

func TestLookupAddressesOverErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 50 * time.Millisecond
		unresponsive := dialInMemoryServer(t, func(mdns.ResponseWriter, *mdns.Msg) {})
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		start := time.Now()
		_, err := query.LookupAddressesOver(ctx, unresponsive, replicaName)
		if err == nil || !strings.Contains(err.Error(), replicaName+" A") {
			t.Errorf("error %v", err)
		}
		if took := time.Since(start); took != timeout {
			t.Errorf("returned after %s of simulated time, want %s", took, timeout)
		}
	})
	clientConn, serverConn := net.Pipe()
	_ = serverConn.Close()
	if _, err := query.LookupAddressesOver(t.Context(), clientConn, replicaName); err == nil {
		t.Error("a closed stream returned an answer")
	}
	other := dialInMemoryServer(t, func(w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Question[0].Name = "other.example.com."
		_ = w.WriteMsg(reply)
	})
	if _, err := query.LookupAddressesOver(t.Context(), other, replicaName); err == nil || !strings.Contains(err.Error(),
		"other.example.com.") {
		t.Errorf("an answer to another question: %v", err)
	}
}

func TestVerifyAuthoritativeOver(t *testing.T) {
	const apex = "bank.db.example.com."
	soa := apex + " 5 SOA ns1." + apex + " hostmaster." + apex + " 1 2 3 4 5"
	if err := query.VerifyAuthoritativeOver(t.Context(), dialInMemoryServer(t, staticZoneHandler(t, true, mdns.RcodeSuccess, soa)),
		apex); err != nil {
		t.Error(err)
	}
	var messages strings.Builder
	for _, test := range []struct {
		name    string
		handler mdns.HandlerFunc
	}{
		{"from a cache", staticZoneHandler(t, false, mdns.RcodeSuccess, soa)},
		{"it refuses", staticZoneHandler(t, false, mdns.RcodeRefused)},
		{"without one", staticZoneHandler(t, true, mdns.RcodeSuccess)},
		{"of another zone", staticZoneHandler(t, true, mdns.RcodeSuccess, "example.com. 5 SOA ns1.example.com. h.example.com. 1 2 3 4 5")},
	} {
		err := query.VerifyAuthoritativeOver(t.Context(), dialInMemoryServer(t, test.handler), apex)
		if err == nil {
			t.Errorf("%s: no error", test.name)
		}
		fmt.Fprintf(&messages, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, messages.String(), "errors-speaks-for.golden")
}
