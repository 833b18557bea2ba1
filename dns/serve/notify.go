package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

const (
	// notifyAfter is how long changes are batched before a NOTIFY.
	notifyAfter = 200 * time.Millisecond
	// notifyTimeout bounds the wait for an acknowledgement.
	notifyTimeout = 2 * time.Second
	// notifyRetry doubles up to notifyMaxBackoff. A secondary that misses the NOTIFY waits for its refresh interval, which some servers
	// raise to five minutes.
	notifyRetry     = time.Second
	notifyRetryMost = time.Minute
	// notifyUnseen bounds the NOTIFYs to a secondary that acknowledges but does not transfer the zone. BIND forgets a NOTIFY that arrives
	// during a failing refresh. Transfers from a different or shared address cannot be attributed to the secondary.
	notifyUnseen = 5
)

// notifier sends NOTIFY messages to one secondary (RFC 1996).
type notifier struct {
	server *Server
	target NotifyTarget
	key    keyEntry
	log    *slog.Logger
	silent bool // the last NOTIFY failed; only accessed from run

	acknowledged, failed atomic.Uint64
}

func newNotifier(s *Server, target NotifyTarget) *notifier {
	return &notifier{server: s, target: target, key: s.keys[dns.Canonical(target.Key)], log: s.log.With("secondary", target.Address)}
}

// run notifies the secondary of the initial serial and of every change, until ctx is done.
func (n *notifier) run(ctx context.Context) {
	var told *uint32 // the serial that the secondary is believed to have
	first := true
	for ctx.Err() == nil {
		_, replaced := n.server.View()
		s := n.server.zone.current.Load()
		if !s.complete() || told != nil && *told == s.serial {
			select {
			case <-replaced:
			case <-ctx.Done():
			}
			continue
		}
		if !first {
			sleep(ctx, notifyAfter)
			if s = n.server.zone.current.Load(); !s.complete() {
				continue
			}
		}
		first = false
		if n.tell(ctx, s) {
			told = new(s.serial)
		}
	}
}

// tell resends a NOTIFY with backoff until the secondary has acknowledged it and transferred the zone. It returns false as soon as there
// is a newer snapshot, so that the backoff never delays the next change.
func (n *notifier) tell(ctx context.Context, s *snapshot) bool {
	acknowledged := 0
	for pause := notifyRetry; ; pause = min(2*pause, notifyRetryMost) {
		err := n.send(ctx, s)
		if ctx.Err() != nil {
			return false
		}
		n.note(s, err)
		if err == nil {
			acknowledged++
		}
		switch {
		case n.superseded(ctx, s, pause):
			return false
		case acknowledged > 0 && n.server.transfers.followers.has(n.target, s.serial):
			return true
		case acknowledged == notifyUnseen:
			n.compare(ctx, s)
			return true
		}
	}
}

// note counts the result, and logs changes between success and failure.
func (n *notifier) note(s *snapshot, err error) {
	switch {
	case err == nil:
		n.acknowledged.Add(1)
		n.log.Debug("secondary DNS server acknowledged NOTIFY", "serial", s.serial)
		if n.silent {
			n.log.Info("secondary DNS server acknowledges NOTIFY again", "serial", s.serial)
		}
	default:
		n.failed.Add(1)
		if !n.silent {
			n.log.Warn("secondary DNS server did not acknowledge NOTIFY; retrying until it does", "serial", s.serial,
				"error", err)
		}
	}
	n.silent = err != nil
}

// superseded reports whether s is replaced within the backoff.
func (n *notifier) superseded(ctx context.Context, s *snapshot, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		_, replaced := n.server.View() // subscribe before the check, so that no change is missed
		if n.server.zone.current.Load() != s {
			return true
		}
		select {
		case <-replaced:
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

func (n *notifier) send(ctx context.Context, s *snapshot) error {
	m := new(mdns.Msg).SetNotify(s.origin)
	m.Answer = []mdns.RR{s.soa(apexTTL)}
	reply, err := n.exchange(ctx, m)
	fault := n.signatureFault(reply)
	switch {
	case fault != "":
		return fmt.Errorf("NOTIFY to %s failed: %s", n.target.Address, fault)
	case err != nil:
		return fmt.Errorf("NOTIFY to %s failed: %w", n.target.Address, err)
	case n.key.provider != nil && reply.IsTsig() == nil:
		return fmt.Errorf("NOTIFY to %s failed: the response has no TSIG signature", n.target.Address)
	case reply.Rcode != mdns.RcodeSuccess:
		return fmt.Errorf("NOTIFY to %s failed: the server returned %s. Check that the server is a secondary for %s and accepts NOTIFY "+
			"from this address", n.target.Address, mdns.RcodeToString[reply.Rcode], s.origin)
	case reply.Opcode != mdns.OpcodeNotify:
		return errors.New("NOTIFY to " + n.target.Address + " failed: the response is for a different query")
	}
	return nil
}

// exchange sends a message, signed if the secondary has a key, and returns the reply.
func (n *notifier) exchange(ctx context.Context, m *mdns.Msg) (*mdns.Msg, error) {
	c := mdns.Client{Timeout: notifyTimeout, Dialer: &net.Dialer{Timeout: notifyTimeout, LocalAddr: n.source()}}
	if n.key.provider != nil {
		c.TsigProvider = n.key.provider
		m.SetTsig(n.key.name, n.key.algorithm, fudge, time.Now().Unix())
	}
	reply, _, err := c.ExchangeContext(ctx, m, n.target.Address)
	return reply, err
}

// compare queries the secondary's SOA and warns if its serial is ahead, in which case BIND and Knot do not transfer. Query errors are
// ignored.
func (n *notifier) compare(ctx context.Context, s *snapshot) {
	reply, err := n.exchange(ctx, new(mdns.Msg).SetQuestion(s.origin, mdns.TypeSOA))
	if err != nil || !reply.Authoritative || len(reply.Answer) == 0 {
		return
	}
	if soa, ok := reply.Answer[0].(*mdns.SOA); ok {
		n.server.transfers.compare(n.server.log, n.target.addr(), soa.Serial)
	}
}

// signatureFault explains the TSIG error in a reply, or returns "". Such a reply may be unsigned (RFC 8945 §5.3.2), so it is only a hint.
func (n *notifier) signatureFault(reply *mdns.Msg) string {
	if reply == nil || reply.IsTsig() == nil {
		return ""
	}
	switch reply.IsTsig().Error {
	case mdns.RcodeBadTime:
		return "the secondary's clock differs from the local clock by more than five minutes (BADTIME): synchronise the clocks"
	case mdns.RcodeBadKey:
		return "the secondary has no TSIG key named \"" + n.key.name + "\" with the same algorithm (BADKEY). Configure the same key on " +
			"both servers"
	case mdns.RcodeBadSig:
		return "the secondary has a different secret for TSIG key \"" + n.key.name + "\" (BADSIG). Configure the same key on both servers"
	}
	return ""
}

// source returns a listen address that can reach the secondary, or nil to let the kernel choose. Some secondaries only accept NOTIFY from
// their primary's address.
func (n *notifier) source() net.Addr {
	target, err := netip.ParseAddrPort(n.target.Address)
	if err != nil {
		return nil
	}
	for _, from := range n.server.addresses() {
		if !from.IsUnspecified() && from.Is4() == target.Addr().Unmap().Is4() && from.IsLoopback() == target.Addr().IsLoopback() {
			return net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, 0))
		}
	}
	return nil
}

func (s *Server) addresses() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bound
}
