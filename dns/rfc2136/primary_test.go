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
	keyName = "quorate-key."
	secret  = "NWYkDX+E8dIEeaRxccdGV9kVM7YuCgatLDSlTFjCPOg="
	origin  = dnstest.Origin
)

// primary is an in-process DNS server that handles updates (RFC 2136 §3), queries and transfers over TCP with TSIG. A script injects
// faults.
type primary struct {
	t       *testing.T
	address string
	before  func() // optional hook

	mu      sync.Mutex
	script  func(n int, m *mdns.Msg) fault // n counts the messages with that opcode, from 1
	counts  map[int]int
	updates []*mdns.Msg
	rrs     map[string]map[string]mdns.RR // by name and recordIdentity
	serial  uint32
}

// fault is how a fakePrimary misbehaves for one message.
type fault struct {
	rcode     int                      // reply with this rcode without applying the message
	after     bool                     // with rcode: apply it anyway
	swallow   bool                     // apply the message, then close the connection
	cut       bool                     // close the connection without applying the message
	denied    bool                     // reply BADKEY without applying the message
	silent    bool                     // never reply
	unsigned  bool                     // do not sign the reply
	secret    string                   // sign with this secret
	signer    string                   // sign with this key name
	change    func(reply *mdns.Msg)    // before signing
	wire      func(wire []byte) []byte // after signing
	transfers func(q *mdns.Msg, mac string) [][]byte
}

// newPrimary returns a server without a listener, for in-memory connections.
func newPrimary(t *testing.T, script func(n int, m *mdns.Msg) fault) *primary {
	t.Helper()
	p := &primary{t: t, address: "192.0.2.53:53", script: script, counts: map[int]int{}, rrs: map[string]map[string]mdns.RR{}, serial: 1}
	p.hold("contract.example.com. 300 IN NS ns.example.net.")
	return p
}

func startPrimary(t *testing.T, script func(n int, m *mdns.Msg) fault) *primary {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := newPrimary(t, script)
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
			conns.Go(func() { p.serve(conn, func() ([]byte, error) { return readFrame(conn) }) })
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

// publisher returns a publisher with short backoffs.
func (p *primary) publisher(change ...func(*rfc2136.Config)) *rfc2136.Publisher {
	p.t.Helper()
	key, err := rfc2136.NewKey(keyName, "", secret)
	if err != nil {
		p.t.Fatal(err)
	}
	cfg := rfc2136.Config{
		Server: p.address, Zone: origin, Key: key, Timeout: 5 * time.Second,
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

// taken returns the processed updates, including those with failed prerequisites, but not prerequisite-only ones.
func (p *primary) taken() []*mdns.Msg {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.updates)
}

func (p *primary) count(opcode int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[opcode]
}

func (p *primary) serve(conn net.Conn, next func() ([]byte, error)) {
	defer conn.Close() //nolint:errcheck // a test's end
	for {
		wire, err := next()
		if err != nil {
			return
		}
		if p.before != nil {
			p.before()
		}
		replies, closes := p.handle(wire)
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

// handle returns the replies and whether to close the connection.
func (p *primary) handle(wire []byte) (replies [][]byte, closes bool) {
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
		err := mdns.TsigVerify(slices.Clone(wire), secret, "", false)
		if err == nil && !strings.EqualFold(sig.Hdr.Name, keyName) {
			err = mdns.ErrKey
		}
		if err != nil {
			return [][]byte{p.refuseSignature(reply, sig, err)}, false
		}
	}
	p.counts[m.Opcode]++
	var f fault
	if p.script != nil {
		f = p.script(p.counts[m.Opcode], m)
	}
	if f.transfers != nil {
		return f.transfers(m, mac), true
	}
	if f.denied {
		return [][]byte{p.refuseSignature(reply, m.IsTsig(), mdns.ErrKey)}, false
	}
	if f.cut || f.silent {
		return nil, f.cut
	}
	if reply.Rcode = f.rcode; f.rcode == 0 || f.after {
		p.answer(m, reply)
	}
	if f.rcode != 0 {
		reply.Rcode = f.rcode
	}
	if f.swallow {
		return nil, true
	}
	if f.change != nil {
		f.change(reply)
	}
	out := p.sign(reply, mac, f)
	if f.wire != nil {
		out = f.wire(out)
	}
	return [][]byte{out}, false
}

func (p *primary) sign(reply *mdns.Msg, mac string, f fault) []byte {
	var out []byte
	var err error
	if mac == "" || f.unsigned {
		out, err = reply.Pack()
	} else {
		with := secret
		if f.secret != "" {
			with = f.secret
		}
		reply.SetTsig(cmp.Or(f.signer, keyName), mdns.HmacSHA256, 300, time.Now().Unix())
		out, _, err = mdns.TsigGenerate(reply, with, mac, false)
	}
	if err != nil {
		p.t.Error(err)
	}
	return out
}

// refuseSignature follows RFC 8945 §5.2.
func (p *primary) refuseSignature(reply *mdns.Msg, sig *mdns.TSIG, why error) []byte {
	reply.Rcode = mdns.RcodeNotAuth
	reply.SetTsig(sig.Hdr.Name, sig.Algorithm, 300, int64(sig.TimeSigned))
	out := reply.IsTsig()
	switch {
	case errors.Is(why, mdns.ErrKey):
		out.Error = mdns.RcodeBadKey
	case errors.Is(why, mdns.ErrTime):
		out.Error = mdns.RcodeBadTime
		out.OtherLen = 6
		out.OtherData = hexTime(time.Now())
	default:
		out.Error = mdns.RcodeBadSig
	}
	wire, _, err := mdns.TsigGenerate(reply, secret, sig.MAC, false)
	if err != nil {
		p.t.Error(err)
	}
	return wire
}
