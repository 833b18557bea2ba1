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
	"quorate.dev/quorate/internal/timers"
)

const (
	// notifyDebounce is how long changes are batched before a NOTIFY.
	notifyDebounce = 200 * time.Millisecond
	// notifyTimeout bounds the wait for an acknowledgement.
	notifyTimeout = 2 * time.Second
	// notifyInitialBackoff doubles up to notifyMaxBackoff. A secondary that misses the NOTIFY waits for its refresh interval, which some
	// servers raise to five minutes.
	notifyInitialBackoff = time.Second
	notifyMaxBackoff     = time.Minute
	// maxNotifyAcksWithoutTransfer bounds the NOTIFYs to a secondary that acknowledges but does not transfer the zone. BIND forgets a
	// NOTIFY that arrives during a failing refresh. Transfers from a different or shared address cannot be attributed to the secondary.
	maxNotifyAcksWithoutTransfer = 5
)

// secondaryNotifier sends NOTIFY messages to one secondary (RFC 1996).
type secondaryNotifier struct {
	server         *Server
	target         NotifyTarget
	key            tsigKey
	log            *slog.Logger
	unacknowledged bool // the last NOTIFY failed; only accessed from run

	acknowledged, failed atomic.Uint64
}

func newSecondaryNotifier(s *Server, target NotifyTarget) *secondaryNotifier {
	return &secondaryNotifier{server: s, target: target, key: s.keys[dns.Canonical(target.Key)], log: s.log.With("secondary",
		target.Address)}
}

// run notifies the secondary of the initial serial and of every change, until ctx is done.
func (n *secondaryNotifier) run(ctx context.Context) {
	var syncedSerial *uint32 // the serial that the secondary is believed to have
	first := true
	for ctx.Err() == nil {
		_, replaced := n.server.View()
		s := n.server.zone.current.Load()
		if !s.isComplete() || syncedSerial != nil && *syncedSerial == s.serial {
			select {
			case <-replaced:
			case <-ctx.Done():
			}
			continue
		}
		if !first {
			timers.Sleep(ctx, notifyDebounce)
			if s = n.server.zone.current.Load(); !s.isComplete() {
				continue
			}
		}
		first = false
		if n.notifyUntilTransferred(ctx, s) {
			syncedSerial = new(s.serial)
		}
	}
}

// notifyUntilTransferred resends a NOTIFY with backoff until the secondary has acknowledged it and transferred the zone. It returns false
// as soon as there is a newer snapshot, so that the backoff never delays the next change.
func (n *secondaryNotifier) notifyUntilTransferred(ctx context.Context, s *zoneSnapshot) bool {
	acknowledged := 0
	for backoff := notifyInitialBackoff; ; backoff = min(2*backoff, notifyMaxBackoff) {
		err := n.sendNotify(ctx, s)
		if ctx.Err() != nil {
			return false
		}
		n.recordNotifyResult(s, err)
		if err == nil {
			acknowledged++
		}
		switch {
		case n.waitForNewerSnapshot(ctx, s, backoff):
			return false
		case acknowledged > 0 && n.server.transfers.secondaries.hasSerial(n.target, s.serial):
			return true
		case acknowledged == maxNotifyAcksWithoutTransfer:
			n.checkSecondarySerial(ctx, s)
			return true
		}
	}
}

// recordNotifyResult counts the result, and logs changes between success and failure.
func (n *secondaryNotifier) recordNotifyResult(s *zoneSnapshot, err error) {
	switch {
	case err == nil:
		n.acknowledged.Add(1)
		n.log.Debug("secondary DNS server acknowledged NOTIFY", "serial", s.serial)
		if n.unacknowledged {
			n.log.Info("secondary DNS server acknowledges NOTIFY again", "serial", s.serial)
		}
	default:
		n.failed.Add(1)
		if !n.unacknowledged {
			n.log.Warn("secondary DNS server did not acknowledge NOTIFY; retrying until it does", "serial", s.serial,
				"error", err)
		}
	}
	n.unacknowledged = err != nil
}

// waitForNewerSnapshot reports whether s is replaced within the backoff.
func (n *secondaryNotifier) waitForNewerSnapshot(ctx context.Context, s *zoneSnapshot, backoff time.Duration) bool {
	timer := time.NewTimer(backoff)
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

func (n *secondaryNotifier) sendNotify(ctx context.Context, s *zoneSnapshot) error {
	m := new(mdns.Msg).SetNotify(s.origin)
	m.Answer = []mdns.RR{s.soaRecord(apexTTL)}
	reply, err := n.exchangeSigned(ctx, m)
	tsigError := n.describeTSIGError(reply)
	switch {
	case tsigError != "":
		return fmt.Errorf("NOTIFY to %s failed: %s", n.target.Address, tsigError)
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

// exchangeSigned sends a message, signed if the secondary has a key, and returns the reply.
func (n *secondaryNotifier) exchangeSigned(ctx context.Context, m *mdns.Msg) (*mdns.Msg, error) {
	c := mdns.Client{Timeout: notifyTimeout, Dialer: &net.Dialer{Timeout: notifyTimeout, LocalAddr: n.sourceAddress()}}
	if n.key.provider != nil {
		c.TsigProvider = n.key.provider
		m.SetTsig(n.key.name, n.key.algorithm, tsigFudgeSeconds, time.Now().Unix())
	}
	reply, _, err := c.ExchangeContext(ctx, m, n.target.Address)
	return reply, err
}

// checkSecondarySerial queries the secondary's SOA and warns if its serial is ahead, in which case BIND and Knot do not transfer. Query
// errors are ignored.
func (n *secondaryNotifier) checkSecondarySerial(ctx context.Context, s *zoneSnapshot) {
	reply, err := n.exchangeSigned(ctx, new(mdns.Msg).SetQuestion(s.origin, mdns.TypeSOA))
	if err != nil || !reply.Authoritative || len(reply.Answer) == 0 {
		return
	}
	if soa, ok := reply.Answer[0].(*mdns.SOA); ok {
		n.server.transfers.warnIfSerialAhead(n.server.log, n.target.ipAddress(), soa.Serial)
	}
}

// describeTSIGError explains the TSIG error in a reply, or returns "". Such a reply may be unsigned (RFC 8945 §5.3.2), so it is only a
// hint.
func (n *secondaryNotifier) describeTSIGError(reply *mdns.Msg) string {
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

// sourceAddress returns a listen address that can reach the secondary, or nil to let the kernel choose. Some secondaries only accept
// NOTIFY from their primary's address.
func (n *secondaryNotifier) sourceAddress() net.Addr {
	target, err := netip.ParseAddrPort(n.target.Address)
	if err != nil {
		return nil
	}
	for _, from := range n.server.listenAddresses() {
		if !from.IsUnspecified() && from.Is4() == target.Addr().Unmap().Is4() && from.IsLoopback() == target.Addr().IsLoopback() {
			return net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, 0))
		}
	}
	return nil
}

func (s *Server) listenAddresses() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.boundAddresses
}
