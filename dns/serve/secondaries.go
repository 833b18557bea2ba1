package serve

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// followers holds the last known serial of each notified secondary, by IP address. An address shared by several secondaries maps to nil,
// because their transfers cannot be told apart.
type followers map[netip.Addr]*atomic.Pointer[uint32]

func newFollowers(targets []NotifyTarget) followers {
	f := followers{}
	for _, target := range targets {
		if _, several := f[target.addr()]; several {
			f[target.addr()] = nil
		} else {
			f[target.addr()] = new(atomic.Pointer[uint32])
		}
	}
	return f
}

func (t NotifyTarget) addr() netip.Addr {
	at, _ := netip.ParseAddrPort(t.Address) // already validated
	return canonicalAddr(at.Addr())
}

// sent records that the secondary at an address has a serial.
func (f followers) sent(from netip.Addr, serial uint32) {
	if last := f[canonicalAddr(from)]; last != nil {
		last.Store(&serial)
	}
}

// has reports whether the target is known to have this serial or a later one.
func (f followers) has(target NotifyTarget, serial uint32) bool {
	of := f[target.addr()]
	if of == nil {
		return false
	}
	last := of.Load()
	return last != nil && !serialLess(*last, serial)
}

// canonicalAddr unmaps IPv4-mapped addresses and strips the IPv6 zone.
func canonicalAddr(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

const (
	// aheadBy is how far a secondary's serial may be ahead without a warning. Another primary may have applied the same change slightly
	// later.
	aheadBy = 60
	// aheadMost bounds memory use, because UDP source addresses can be spoofed.
	aheadMost = 1000
)

// ahead tracks the secondaries already reported as having a higher serial.
type ahead struct {
	mu   sync.Mutex
	told map[netip.Addr]bool
}

// isNews returns true once when a secondary gets ahead, and again only after it has stopped being ahead.
func (a *ahead) isNews(secondary netip.Addr, is bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !is {
		delete(a.told, secondary)
		return false
	}
	if a.told[secondary] || len(a.told) >= aheadMost {
		return false
	}
	if a.told == nil {
		a.told = map[netip.Addr]bool{}
	}
	a.told[secondary] = true
	return true
}

// compare warns about a secondary that silently ignores changes because its serial is higher. This happens when the saved state is lost
// after serials ran ahead of the clock. The served serial is not raised, because two primaries of one secondary would keep overtaking
// each other.
func (t *transfers) compare(log *slog.Logger, secondary netip.Addr, has uint32) {
	served := t.zone.Serial()
	if !t.ahead.isNews(canonicalAddr(secondary), serialLess(served+aheadBy, has)) {
		return
	}
	log.Warn("secondary DNS server ignores zone updates, because it has a higher SOA serial than this server. If this server is its "+
		"only primary, run `rndc retransfer ZONE` (BIND) or `knotc zone-retransfer ZONE` (Knot DNS) on the secondary",
		"secondary", secondary, "has", has, "served", served, "passed", passes(has, t.zone.now()))
}

// passes describes when the served serial will overtake the given one.
func passes(serial uint32, now time.Time) string {
	clock := uint32(now.Unix()) //nolint:gosec // seconds modulo 2^32 are what serial arithmetic wants
	if serialLess(serial, clock) {
		return "with the next change"
	}
	return "in " + (time.Duration(serial-clock) * time.Second).String()
}
