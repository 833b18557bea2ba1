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
	// notifyAfter is how long changes are collected before secondaries are told.
	notifyAfter = 200 * time.Millisecond
	// notifyTimeout bounds the wait for an acknowledgement.
	notifyTimeout = 2 * time.Second
	// notifyRetry is how soon one that did not acknowledge is told again, doubled each time up to notifyRetryMost:
	// without the word it finds out by itself after its refresh time, which some lengthen to five minutes.
	notifyRetry     = time.Second
	notifyRetryMost = time.Minute
	// notifyUnseen is how often one is told that acknowledges and is not seen to come for the zone: BIND forgets a word
	// that it acknowledged while a refresh of its own was failing. One that comes from another address than it is told
	// at, or shares it, is never seen.
	notifyUnseen = 5
)

// notifier tells one secondary of new serials (RFC 1996).
type notifier struct {
	server *Server
	target NotifyTarget
	key    keyEntry
	log    *slog.Logger
	silent bool // the last word was not acknowledged; of run alone

	acknowledged, failed atomic.Uint64
}

func newNotifier(s *Server, target NotifyTarget) *notifier {
	return &notifier{server: s, target: target, key: s.keys[dns.Canonical(target.Key)], log: s.log.With("secondary", target.Address)}
}

// run tells the secondary of what is served at first and of every change, until ctx is done.
func (n *notifier) run(ctx context.Context) {
	var told *uint32 // the serial that the secondary has, as far as can be seen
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

// tell repeats until the secondary acknowledged and came for the zone, with longer and longer pauses. It gives up when something
// newer is to be told: a secondary that is back hears of the next change as soon as any other does.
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

// note counts an acknowledgement, or that there was none, and logs when that changes.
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

// superseded waits for a time, and tells whether something newer is served before it is over.
func (n *notifier) superseded(ctx context.Context, s *snapshot, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		_, replaced := n.server.View() // before the look, or a change between the two would be missed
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

// send sends one NOTIFY and waits for its acknowledgement.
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

// exchange sends a message, signed where there is a key, and waits for the reply.
func (n *notifier) exchange(ctx context.Context, m *mdns.Msg) (*mdns.Msg, error) {
	c := mdns.Client{Timeout: notifyTimeout, Dialer: &net.Dialer{Timeout: notifyTimeout, LocalAddr: n.source()}}
	if n.key.provider != nil {
		c.TsigProvider = n.key.provider
		m.SetTsig(n.key.name, n.key.algorithm, fudge, time.Now().Unix())
	}
	reply, _, err := c.ExchangeContext(ctx, m, n.target.Address)
	return reply, err
}

// compare asks one that does not come which serial it has: whoever has a later one than it is told of stays away, as
// BIND and Knot do. One that does not say is left alone.
func (n *notifier) compare(ctx context.Context, s *snapshot) {
	reply, err := n.exchange(ctx, new(mdns.Msg).SetQuestion(s.origin, mdns.TypeSOA))
	if err != nil || !reply.Authoritative || len(reply.Answer) == 0 {
		return
	}
	if soa, ok := reply.Answer[0].(*mdns.SOA); ok {
		n.server.transfers.compare(n.server.log, n.target.addr(), soa.Serial)
	}
}

// signatureFault is what a reply says of the signature that it answers, and where to mend it; empty where that is
// nothing. Such a reply may not be signed itself (RFC 8945 §5.3.2), and is a hint for people alone.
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

// source is the address that the server listens on, where that is one that can reach the secondary: some take notifies
// from the address of their primary alone. Nil leaves it to the system.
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

// addresses are those that the server listens on.
func (s *Server) addresses() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bound
}
