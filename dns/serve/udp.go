package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"time"

	mdns "github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

const (
	// udpBatchSize is how many datagrams are read or sent per system call.
	udpBatchSize = 64
	// maxUDPQuerySize is the read buffer size. Longer queries are truncated, and so malformed.
	maxUDPQuerySize = 4096
	// socketBufferSize is requested from the kernel, to absorb bursts.
	socketBufferSize   = 1 << 20
	controlMessageSize = 128 // holds the query's destination address
)

// udpListener serves one UDP socket sequentially. Several of them share a port.
type udpListener struct {
	responder
	limiter   *rateLimiter
	transfers *transferHandler
	now       func() time.Time
	conn      *net.UDPConn
	packets   *ipv4.PacketConn
	// wildcard is true if the socket is bound to all addresses, so that each reply must set its source address.
	wildcard bool

	in, out      []ipv4.Message
	replies      [][]byte
	truncateNext bool // alternates between TC and dropping for rate-limited queries
}

func newUDPListener(a responder, l *rateLimiter, t *transferHandler, now func() time.Time, conn *net.UDPConn) *udpListener {
	r := &udpListener{responder: a, limiter: l, transfers: t, now: now, conn: conn, packets: ipv4.NewPacketConn(conn)}
	_ = conn.SetReadBuffer(socketBufferSize) // best effort
	_ = conn.SetWriteBuffer(socketBufferSize)
	if local, ok := conn.LocalAddr().(*net.UDPAddr); ok && local.IP.IsUnspecified() {
		r.wildcard = true
		_ = r.packets.SetControlMessage(ipv4.FlagDst, true) // either call may fail, depending on the socket's family
		_ = ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst, true)
	}
	r.in, r.out = make([]ipv4.Message, udpBatchSize), make([]ipv4.Message, udpBatchSize)
	r.replies = make([][]byte, udpBatchSize)
	for i := range r.in {
		r.in[i].Buffers = [][]byte{make([]byte, maxUDPQuerySize)}
		r.out[i].Buffers = [][]byte{nil}
		r.replies[i] = make([]byte, 0, 2*maxUDPSize)
		if r.wildcard {
			r.in[i].OOB = make([]byte, controlMessageSize)
		}
	}
	return r
}

func (r *udpListener) String() string { return "udp " + r.conn.LocalAddr().String() }

// stop makes serve return after it has answered the current batch.
func (r *udpListener) stop(context.Context) error { return r.conn.SetReadDeadline(time.Unix(1, 0)) }

// serve answers queries until stop is called.
func (r *udpListener) serve() error {
	defer func() { _ = r.conn.Close() }()
	for {
		n, err := r.packets.ReadBatch(r.in, 0)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("DNS server: listener %s stopped: %w", r, err)
		case err != nil:
			r.log.Debug("failed to read DNS queries", "socket", r, "error", err)
			continue // for example, an ICMP error for an earlier reply
		}
		r.sendReplies(r.answerBatch(r.in[:n]))
	}
}

// answerBatch stores the replies in r.out and returns their number.
func (r *udpListener) answerBatch(queries []ipv4.Message) int {
	now := uint32(r.now().UnixMilli()) //nolint:gosec // the limiter's clock wraps modulo 2^32
	replies := 0
	for i := range queries {
		m := &queries[i]
		reply := r.answerDatagram(r.replies[i][:0], m.Buffers[0][:m.N], m.Addr, now)
		if len(reply) == 0 {
			continue
		}
		r.replies[i] = reply
		to := &r.out[replies]
		to.Buffers[0], to.Addr, to.OOB = reply, m.Addr, nil
		if r.wildcard {
			to.OOB = replyControlMessage(m.OOB[:m.NN])
		}
		replies++
	}
	return replies
}

func (r *udpListener) answerDatagram(dst, query []byte, from net.Addr, now uint32) []byte {
	if r.limiter.allowQuery(ipFromNetAddr(from), now) {
		if peekQueryType(query) == mdns.TypeIXFR {
			if parsed, ok := r.parseQuery(query); ok {
				return r.transfers.appendUDPIXFRReply(dst, &r.responder, parsed, ipFromNetAddr(from))
			}
		}
		return r.appendReply(dst, query, UDP)
	}
	if r.truncateNext = !r.truncateNext; r.truncateNext {
		if out := r.appendTruncatedReply(dst, query); len(out) > 0 {
			r.counters.countDrop(truncatedRateLimit)
			return out
		}
	}
	r.counters.countDrop(droppedRateLimit)
	return dst
}

// sendReplies skips replies that cannot be sent; the client will retry.
func (r *udpListener) sendReplies(count int) {
	if runtime.GOOS != "linux" {
		r.sendUnbatched(count)
		return
	}
	for rest := r.out[:count]; len(rest) > 0; {
		n, err := r.packets.WriteBatch(rest, 0)
		if err != nil {
			r.log.Debug("failed to send DNS response", "to", rest[0].Addr, "error", err)
			n = max(n, 1)
		}
		rest = rest[n:]
	}
}

// sendUnbatched lets the kernel choose the source address. On macOS, setting it unbinds the socket, and a dual-stack socket rejects the
// IPv4 socket addresses that WriteBatch passes.
func (r *udpListener) sendUnbatched(count int) {
	for i := range count {
		if _, err := r.conn.WriteTo(r.out[i].Buffers[0], r.out[i].Addr); err != nil {
			r.log.Debug("failed to send DNS response", "to", r.out[i].Addr, "error", err)
		}
	}
}

func ipFromNetAddr(a net.Addr) netip.Addr {
	switch a := a.(type) {
	case *net.UDPAddr:
		return a.AddrPort().Addr().Unmap()
	case *net.TCPAddr:
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// replyControlMessage returns a control message that sets the reply's source to the query's destination address.
func replyControlMessage(oob []byte) []byte {
	var v6 ipv6.ControlMessage
	if v6.Parse(oob) == nil && v6.Dst != nil && v6.Dst.To4() == nil {
		return (&ipv6.ControlMessage{Src: v6.Dst}).Marshal()
	}
	var v4 ipv4.ControlMessage
	if v4.Parse(oob) == nil && v4.Dst != nil {
		return (&ipv4.ControlMessage{Src: v4.Dst}).Marshal()
	}
	if v6.Dst != nil {
		return (&ipv4.ControlMessage{Src: v6.Dst}).Marshal() // an IPv4 query on a dual-stack socket
	}
	return nil
}
