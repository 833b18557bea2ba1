package rfc2136_test

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/rfc2136"
)

const (
	testKeyName = "quorate-key."
	testSecret  = "NWYkDX+E8dIEeaRxccdGV9kVM7YuCgatLDSlTFjCPOg="
	testZone    = dnstest.Origin
)

// fakePrimary is an in-process DNS server that handles updates (RFC 2136 §3), queries and transfers over TCP with TSIG. A script injects
// faults.
type fakePrimary struct {
	t             *testing.T
	address       string
	beforeMessage func() // optional hook

	mu      sync.Mutex
	script  func(n int, m *mdns.Msg) injectedFault // n counts the messages with that opcode, from 1
	counts  map[int]int
	updates []*mdns.Msg
	rrs     map[string]map[uint16]storedRRset // by name and type
	serial  uint32
}

// injectedFault is how a fakePrimary misbehaves for one message.
type injectedFault struct {
	rcode            int                            // reply with this rcode without applying the message
	stillApply       bool                           // with rcode: apply it anyway
	dropReply        bool                           // apply the message, then close the connection
	dropRequest      bool                           // close the connection without applying the message
	badKey           bool                           // reply BADKEY without applying the message
	hang             bool                           // never reply
	unsigned         bool                           // do not sign the reply
	secret           string                         // sign with this secret
	signer           string                         // sign with this key name
	mutateReply      func(reply *mdns.Msg)          // before signing
	mutateWire       func(mutateWire []byte) []byte // after signing
	transferMessages func(q *mdns.Msg, mac string) [][]byte
}

// newFakePrimary returns a server without a listener, for in-memory connections.
func newFakePrimary(t *testing.T, script func(n int, m *mdns.Msg) injectedFault) *fakePrimary {
	t.Helper()
	p := &fakePrimary{
		t: t, address: "192.0.2.53:53", script: script, counts: map[int]int{}, rrs: map[string]map[uint16]storedRRset{},
		serial: 1,
	}
	p.addZoneLines("contract.example.com. 300 IN NS ns.example.net.")
	return p
}

func startFakePrimary(t *testing.T, script func(n int, m *mdns.Msg) injectedFault) *fakePrimary {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := newFakePrimary(t, script)
	p.address = listener.Addr().String()
	var conns sync.WaitGroup
	var mu sync.Mutex
	open := map[net.Conn]bool{}
	conns.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			open[conn] = true
			mu.Unlock()
			conns.Go(func() { p.serveConn(conn, func() ([]byte, error) { return readFrame(conn) }) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		mu.Lock()
		for conn := range open {
			_ = conn.Close()
		}
		mu.Unlock()
		conns.Wait()
	})
	return p
}

// newPublisher returns a publisher with short backoffs, and a timeout that a busy machine cannot reach. Timeout tests override it.
func (p *fakePrimary) newPublisher(change ...func(*rfc2136.Config)) *rfc2136.Publisher {
	p.t.Helper()
	key, err := rfc2136.NewKey(testKeyName, "", testSecret)
	if err != nil {
		p.t.Fatal(err)
	}
	cfg := rfc2136.Config{
		Server: p.address, Zone: testZone, Key: key, Timeout: time.Hour,
		Attempts: 3, Backoff: func(int) time.Duration { return time.Millisecond },
	}
	for _, c := range change {
		c(&cfg)
	}
	publisher, err := rfc2136.Open(cfg)
	if err != nil {
		p.t.Fatal(err)
	}
	return publisher
}

// receivedUpdates returns the processed updates, including those with failed prerequisites, but not prerequisite-only ones.
func (p *fakePrimary) receivedUpdates() []*mdns.Msg {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.updates)
}

func (p *fakePrimary) messageCount(opcode int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[opcode]
}

func (p *fakePrimary) serveConn(conn net.Conn, next func() ([]byte, error)) {
	defer conn.Close() //nolint:errcheck // test cleanup
	for {
		wire, err := next()
		if err != nil {
			return
		}
		if p.beforeMessage != nil {
			p.beforeMessage()
		}
		replies, closes := p.handleMessage(wire)
		for _, reply := range replies {
			if _, err := conn.Write(binary.BigEndian.AppendUint16(nil, uint16(len(reply)))); err != nil {
				return
			}
			if _, err := conn.Write(reply); err != nil {
				return
			}
		}
		if closes {
			return
		}
	}
}

func readFrame(r io.Reader) ([]byte, error) {
	var length [2]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	wire := make([]byte, binary.BigEndian.Uint16(length[:]))
	_, err := io.ReadFull(r, wire)
	return wire, err
}

// handleMessage returns the replies and whether to close the connection.
func (p *fakePrimary) handleMessage(wire []byte) (replies [][]byte, closes bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := new(mdns.Msg)
	if err := m.Unpack(wire); err != nil {
		p.t.Errorf("the publisher sent an unparsable message: %v", err)
		return nil, true
	}
	reply := new(mdns.Msg)
	reply.SetReply(m)
	reply.Compress = true
	mac := ""
	if sig := m.IsTsig(); sig != nil {
		mac = sig.MAC
		err := mdns.TsigVerify(slices.Clone(wire), testSecret, "", false)
		if err == nil && !strings.EqualFold(sig.Hdr.Name, testKeyName) {
			err = mdns.ErrKey
		}
		if err != nil {
			return [][]byte{p.tsigErrorReply(reply, sig, err)}, false
		}
	}
	p.counts[m.Opcode]++
	var f injectedFault
	if p.script != nil {
		f = p.script(p.counts[m.Opcode], m)
	}
	if f.transferMessages != nil {
		return f.transferMessages(m, mac), true
	}
	if f.badKey {
		return [][]byte{p.tsigErrorReply(reply, m.IsTsig(), mdns.ErrKey)}, false
	}
	if f.dropRequest || f.hang {
		return nil, f.dropRequest
	}
	if reply.Rcode = f.rcode; f.rcode == 0 || f.stillApply {
		p.buildReply(m, reply)
	}
	if f.rcode != 0 {
		reply.Rcode = f.rcode
	}
	if f.dropReply {
		return nil, true
	}
	if f.mutateReply != nil {
		f.mutateReply(reply)
	}
	out := p.signReply(reply, mac, f)
	if f.mutateWire != nil {
		out = f.mutateWire(out)
	}
	return [][]byte{out}, false
}

func (p *fakePrimary) signReply(reply *mdns.Msg, mac string, f injectedFault) []byte {
	var out []byte
	var err error
	if mac == "" || f.unsigned {
		out, err = reply.Pack()
	} else {
		with := testSecret
		if f.secret != "" {
			with = f.secret
		}
		reply.SetTsig(cmp.Or(f.signer, testKeyName), mdns.HmacSHA256, 300, time.Now().Unix())
		out, _, err = mdns.TsigGenerate(reply, with, mac, false)
	}
	if err != nil {
		p.t.Error(err)
	}
	return out
}

// tsigErrorReply follows RFC 8945 §5.2.
func (p *fakePrimary) tsigErrorReply(reply *mdns.Msg, sig *mdns.TSIG, why error) []byte {
	reply.Rcode = mdns.RcodeNotAuth
	reply.SetTsig(sig.Hdr.Name, sig.Algorithm, 300, int64(sig.TimeSigned))
	out := reply.IsTsig()
	switch {
	case errors.Is(why, mdns.ErrKey):
		out.Error = mdns.RcodeBadKey
	case errors.Is(why, mdns.ErrTime):
		out.Error = mdns.RcodeBadTime
		out.OtherLen = 6
		out.OtherData = hexTSIGTime(time.Now())
	default:
		out.Error = mdns.RcodeBadSig
	}
	wire, _, err := mdns.TsigGenerate(reply, testSecret, sig.MAC, false)
	if err != nil {
		p.t.Error(err)
	}
	return wire
}
