package serve

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
	"pgregory.net/rapid"
)

// The test also checks that loopback is exempt, and how addresses are grouped into clients.
func TestRateLimiterEnforcesRateAndBurst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate, burst := rapid.IntRange(1, 5000).Draw(t, "rate"), rapid.IntRange(1, 5000).Draw(t, "burst")
		l := newRateLimiter(Limits{QueriesPerSecond: rate, Burst: burst})
		now := rapid.Uint32().Draw(t, "clock") // may wrap
		taken, elapsed := 0, 0
		for range rapid.IntRange(1, 50).Draw(t, "steps") {
			step := rapid.IntRange(0, 300).Draw(t, "ms")
			now, elapsed = now+uint32(step), elapsed+step                //nolint:gosec // cannot overflow
			late := rapid.SampledFrom([]uint32{0, 1, 3}).Draw(t, "late") // each listener reads its own clock
			for i := range rapid.Uint32Range(0, 200).Draw(t, "queries") {
				if l.allowQuery(netip.MustParseAddr("192.0.2.1"), now-late*(i%2)) {
					taken++
				}
			}
		}
		if limit := burst + rate*elapsed/1000 + 1; taken > limit {
			t.Fatalf("%d queries passed in %d ms, at most %d may", taken, elapsed, limit)
		}
		for range burst + 2 {
			if !l.allowQuery(netip.MustParseAddr("127.0.0.1"), now) || !l.allowQuery(netip.MustParseAddr("::1"), now) {
				t.Fatal("loopback is limited")
			}
		}
	})
	for a, b := range map[string]string{"192.0.2.1": "192.0.2.2", "2001:db8:0:100::1": "2001:db8:0:200::1"} {
		if clientKey(netip.MustParseAddr(a)) == clientKey(netip.MustParseAddr(b)) {
			t.Errorf("%s and %s are one client", a, b)
		}
	}
	if clientKey(netip.MustParseAddr("2001:db8:0:101::1")) != clientKey(netip.MustParseAddr("2001:db8:0:1ff::2%eth0")) ||
		clientKey(netip.MustParseAddr("::ffff:192.0.2.1")) != netip.MustParseAddr("192.0.2.1") {
		t.Error("one client is counted as two")
	}
	if newRateLimiter(Limits{QueriesPerSecond: -1}.withDefaults()) != nil {
		t.Error("the limit applies after it was removed")
	}
}

// The bucket refills for any clock value and any length of idle time.
func TestRateLimiterRefillsAfterIdle(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate, burst := rapid.IntRange(1, 5000).Draw(t, "rate"), rapid.IntRange(1, 100).Draw(t, "burst")
		l := newRateLimiter(Limits{QueriesPerSecond: rate, Burst: burst})
		now := rapid.OneOf(rapid.Uint32(), rapid.SampledFrom([]uint32{0, 1, 1 << 31, 1<<31 + 1, 1<<32 - 1})).Draw(t, "clock")
		refill := uint32(1000*burst/rate + 1) //nolint:gosec // cannot overflow
		for range 3 {
			idle := rapid.OneOf(rapid.Uint32Range(0, 5000), rapid.Uint32Range(0, 1<<32-2*maxClockSkewMillis-refill)).Draw(t, "silence")
			now += max(idle, refill+maxClockSkewMillis)
			for i := range burst {
				if !l.allowQuery(netip.MustParseAddr("192.0.2.1"), now) {
					t.Fatalf("query %d of %d did not pass after %d ms at %d", i+1, burst, max(idle, refill+maxClockSkewMillis), now)
				}
			}
		}
	})
}

// withLengthPrefix frames a message for TCP (RFC 1035 §4.2.2).
func withLengthPrefix(message []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(message))), message...)
}

func newTestResponder() responder {
	return responder{zone: NewZone(dualStackContents(9), fixedClock(1)), counters: new(queryCounters), log: slog.New(slog.DiscardHandler)}
}

// Truncated replies must be no larger than the query.
func TestRateLimitedQueriesAreTruncatedOrDropped(t *testing.T) {
	r := &udpListener{responder: newTestResponder(), limiter: newRateLimiter(Limits{QueriesPerSecond: 1, Burst: 1})}
	query := new(mdns.Msg).SetQuestion("us-east1."+testZone+".", mdns.TypeA)
	query.SetEdns0(4096, true)
	wire, err := query.Pack()
	if err != nil {
		t.Fatal(err)
	}
	from := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
	var sizes []int
	for range 5 {
		out := r.answerDatagram(nil, wire, from, 1)
		sizes = append(sizes, len(out))
		if reply := new(mdns.Msg); len(sizes) > 1 && len(out) > 0 && (reply.Unpack(out) != nil || !reply.Truncated ||
			len(reply.Answer) > 0 || len(out) > len(wire)) {
			t.Errorf("got %v", reply)
		}
	}
	if sizes[0] <= len(wire) || sizes[1] == 0 || sizes[2] != 0 || sizes[3] == 0 || sizes[4] != 0 {
		t.Errorf("answers of %v octets", sizes)
	}
	if r.counters.drops[truncatedRateLimit].Load() != 2 || r.counters.drops[droppedRateLimit].Load() != 2 {
		t.Error("rate-limited queries are not counted")
	}
	if out := r.answerDatagram(nil, []byte("garbage of some length"), from, 1); len(out) > 0 {
		t.Errorf("garbage over the limit got %q", out)
	}
}

// startServerWithLimits runs a server without sources until the test ends.
func startServerWithLimits(t *testing.T, l Limits) (*Server, string) {
	t.Helper()
	s, err := New(t.Context(), Config{Topology: dualStackContents(3).Topology, Now: time.Now, Limits: l})
	if err != nil {
		t.Fatal(err)
	}
	address, err := s.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return s, address
}

// Pipelined queries are answered in order. Idle connections and those with invalid messages are closed.
func TestTCPPipeliningAndIdleTimeout(t *testing.T) {
	s, address := startServerWithLimits(t, Limits{Idle: 200 * time.Millisecond})
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		return conn
	}
	conn := dial()
	var out []byte
	const many = 500
	for i := range many {
		query := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA)
		query.Id = uint16(i)
		wire, _ := query.Pack()
		out = append(out, withLengthPrefix(wire)...)
	}
	go func() { _, _ = conn.Write(out) }()
	reader := bufio.NewReader(conn)
	for i := range many {
		var length [2]byte
		if _, err := io.ReadFull(reader, length[:]); err != nil {
			t.Fatal(err)
		}
		wire := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(reader, wire); err != nil || int(binary.BigEndian.Uint16(wire)) != i {
			t.Fatalf("answer %d: %v", i, err)
		}
	}
	if _, err := reader.ReadByte(); err != io.EOF {
		t.Errorf("a silent connection: %v", err)
	}
	invalid := dial()
	_, _ = invalid.Write([]byte{0, 1, 0})
	if _, err := invalid.Read(make([]byte, 1)); err == nil {
		t.Error("a malformed query was answered")
	}
	metrics := func() string {
		recorder := httptest.NewRecorder()
		s.Metrics().ServeHTTP(recorder, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
		return recorder.Body.String()
	}
	// The client sees the connection close before the server updates its count.
	for deadline := time.Now().Add(20 * time.Second); !strings.Contains(metrics(),
		"\nquorate_dns_tcp_connections 0\n"); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("closed connections are counted:\n%s", metrics())
		}
	}
	for _, want := range []string{
		"# TYPE quorate_dns_queries_total counter", `quorate_dns_queries_total{transport="tcp",type="SOA",rcode="NOERROR"} 500`,
		`quorate_dns_dropped_total{reason="malformed"} 1`, "quorate_dns_zone_serial ", "quorate_dns_drift_record_sets 0",
	} {
		if !strings.Contains(metrics(), want) {
			t.Errorf("%s is missing in\n%s", want, metrics())
		}
	}
}

// FuzzReply checks that any input gets either no reply, or a valid one with a matching ID and within the size limit.
func FuzzReply(f *testing.F) {
	signed := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeAXFR)
	signed.SetTsig("key.", mdns.HmacSHA256, 300, 1)
	withSOA := new(mdns.Msg).SetIxfr(testZone+".", 1, "a.", "b.")
	for _, m := range []*mdns.Msg{
		new(mdns.Msg).SetQuestion("bank-0.use1."+testZone+".", mdns.TypeA), signed, withSOA, new(mdns.Msg).SetNotify(testZone + "."),
	} {
		if wire, err := m.Pack(); err == nil {
			f.Add(wire)
		}
	}
	a := newTestResponder()
	allowAll := newTransferHandler(a.zone, Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}}, 1)
	f.Fuzz(func(t *testing.T, wire []byte) {
		if query, ok := a.parseQuery(wire); ok && peekQueryType(wire) == mdns.TypeIXFR {
			out := allowAll.appendUDPIXFRReply(nil, &a, query, netip.MustParseAddr("192.0.2.1"))
			if reply := new(mdns.Msg); len(out) > maxUDPSize || reply.Unpack(out) != nil || !reply.Response {
				t.Fatalf("%q got %q", wire, out)
			}
		}
		for transport, limit := range map[Transport]int{UDP: maxUDPSize, TCP: mdns.MaxMsgSize} {
			isTransferQuery(wire)
			out := a.appendReply(nil, wire, transport)
			if len(out) == 0 {
				continue
			}
			if reply := new(mdns.Msg); len(out) > limit || reply.Unpack(out) != nil || !reply.Response || out[0] != wire[0] ||
				out[1] != wire[1] {
				t.Fatalf("%q got %q", wire, out)
			}
		}
		if out := a.appendTruncatedReply(nil, wire); len(out) > len(wire)+optRecordSize {
			t.Fatalf("%q got %q over the limit", wire, out)
		}
	})
}

// FuzzStream checks that a connection terminates and leaks no goroutines, for any input.
func FuzzStream(f *testing.F) {
	query, _ := new(mdns.Msg).SetQuestion(testZone+".", mdns.TypeSOA).Pack()
	message := withLengthPrefix(query)
	f.Add(message)
	f.Add(append(message, message[:9]...))
	f.Add([]byte{0xff, 0xff, 0})
	a := newTestResponder()
	limits := Limits{Idle: time.Second}.withDefaults()
	streams := newTCPListener(a, limits, newTransferHandler(a.zone,
		Transfers{AllowPrefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}},
		1), nil)
	f.Fuzz(func(t *testing.T, sent []byte) {
		before := runtime.NumGoroutine()
		clientConn, serverConn := net.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			c := &tcpConnection{tcpListener: streams, responder: a, conn: serverConn, from: netip.MustParseAddr("192.0.2.1")}
			_ = c.serve()
			_ = serverConn.Close()
		}()
		go func() { _, _ = io.Copy(io.Discard, clientConn) }()
		_, _ = clientConn.Write(sent)
		_ = clientConn.Close()
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			t.Fatalf("%q: the connection does not end", sent)
		}
		for deadline := time.Now().Add(5 * time.Second); runtime.NumGoroutine() > before+2; {
			if time.Now().After(deadline) {
				t.Fatalf("%q: %d goroutines, %d before", sent, runtime.NumGoroutine(), before)
			}
			<-time.After(time.Millisecond)
		}
	})
}
