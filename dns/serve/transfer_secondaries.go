package serve

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// secondarySerials holds the last known serial of each notified secondary, by IP address. An address shared by several secondaries maps
// to nil, because their transfers cannot be told apart.
type secondarySerials map[netip.Addr]*atomic.Pointer[uint32]

func newSecondarySerials(targets []NotifyTarget) secondarySerials {
	f := secondarySerials{}
	for _, target := range targets {
		if _, duplicate := f[target.ipAddress()]; duplicate {
			f[target.ipAddress()] = nil
		} else {
			f[target.ipAddress()] = new(atomic.Pointer[uint32])
		}
	}
	return f
}

func (t NotifyTarget) ipAddress() netip.Addr {
	addrPort, _ := netip.ParseAddrPort(t.Address) // already validated
	return canonicalAddr(addrPort.Addr())
}

// recordSerial records that the secondary at an address has a serial.
func (f secondarySerials) recordSerial(from netip.Addr, serial uint32) {
	if last := f[canonicalAddr(from)]; last != nil {
		last.Store(&serial)
	}
}

// hasSerial reports whether the target is known to have this serial or a later one.
func (f secondarySerials) hasSerial(target NotifyTarget, serial uint32) bool {
	entry := f[target.ipAddress()]
	if entry == nil {
		return false
	}
	last := entry.Load()
	return last != nil && !serialLess(*last, serial)
}

// canonicalAddr unmaps IPv4-mapped addresses and strips the IPv6 zone.
func canonicalAddr(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

const (
	// serialAheadTolerance is how far a secondary's serial may be ahead without a warning. Another primary may have applied the same
	// change slightly later.
	serialAheadTolerance = 60
	// maxSerialAheadWarnings bounds memory use, because UDP source addresses can be spoofed.
	maxSerialAheadWarnings = 1000
)

// serialAheadWarnings tracks the secondaries already reported as having a higher serial.
type serialAheadWarnings struct {
	mu     sync.Mutex
	warned map[netip.Addr]bool
}

// shouldWarn returns true once when a secondary gets ahead, and again only after it has stopped being ahead.
func (a *serialAheadWarnings) shouldWarn(secondary netip.Addr, isAhead bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !isAhead {
		delete(a.warned, secondary)
		return false
	}
	if a.warned[secondary] || len(a.warned) >= maxSerialAheadWarnings {
		return false
	}
	if a.warned == nil {
		a.warned = map[netip.Addr]bool{}
	}
	a.warned[secondary] = true
	return true
}

// warnIfSerialAhead warns about a secondary that silently ignores changes because its serial is higher. This happens when the saved state
// is lost after serials ran ahead of the clock. The served serial is not raised, because two primaries of one secondary would keep
// overtaking each other.
func (t *transferHandler) warnIfSerialAhead(log *slog.Logger, secondary netip.Addr, secondarySerial uint32) {
	served := t.zone.Serial()
	if !t.aheadWarnings.shouldWarn(canonicalAddr(secondary), serialLess(served+serialAheadTolerance, secondarySerial)) {
		return
	}
	log.Warn("secondary DNS server ignores zone updates, because it has a higher SOA serial than this server. If this server is its "+
		"only primary, run `rndc retransfer ZONE` (BIND) or `knotc zone-retransfer ZONE` (Knot DNS) on the secondary",
		"secondary", secondary, "has", secondarySerial, "served", served, "passed", describeSerialCatchUp(secondarySerial, t.zone.now()))
}

// describeSerialCatchUp describes when the served serial will overtake the given one.
func describeSerialCatchUp(serial uint32, now time.Time) string {
	clock := uint32(now.Unix()) //nolint:gosec // serial arithmetic uses seconds modulo 2^32
	if serialLess(serial, clock) {
		return "with the next change"
	}
	return "in " + (time.Duration(serial-clock) * time.Second).String()
}
