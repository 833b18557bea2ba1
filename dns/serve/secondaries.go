package serve

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// followers are the secondaries that are notified, by address, each with the serial that it was last seen to have.
// Where several have one address, as on one host or behind one gateway, nobody can tell which of them came: the address
// has nil, and none of them is ever seen.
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

// addr is where the target is, without its port; the zero Addr where that is no address.
func (t NotifyTarget) addr() netip.Addr {
	at, _ := netip.ParseAddrPort(t.Address) // checked before
	return canonicalAddr(at.Addr())
}

// sent remembers that whoever asked from an address has the zone of a serial.
func (f followers) sent(from netip.Addr, serial uint32) {
	if last := f[canonicalAddr(from)]; last != nil {
		last.Store(&serial)
	}
}

// has tells whether the target was seen to have a serial, or one after it.
func (f followers) has(target NotifyTarget, serial uint32) bool {
	of := f[target.addr()]
	if of == nil {
		return false
	}
	last := of.Load()
	return last != nil && !serialLess(*last, serial)
}

// canonicalAddr is an address as it is compared: IPv4 as such, and without the interface that it was seen on.
func canonicalAddr(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

const (
	// aheadBy is how many seconds a secondary's serial may be after the one served without a word: another authority of the zone takes up
	// a change at another moment.
	aheadBy = 60
	// aheadMost is how many secondaries are remembered: over UDP anybody may ask in the name of every address that is allowed.
	aheadMost = 1000
)

// ahead are the secondaries of which it was said that their serial is later than the one served.
type ahead struct {
	mu   sync.Mutex
	told map[netip.Addr]bool
}

// isNews notes whether a secondary is ahead, and tells whether that is to be said: once, until it is not so any more.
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

// compare warns of a secondary whose serial is later than the one served, as after a state was lost whose serials had
// run ahead of the clock: it takes no change, and nothing else would tell. The serial served is not moved for it: two
// authorities with one secondary would chase each other.
func (t *transfers) compare(log *slog.Logger, secondary netip.Addr, has uint32) {
	served := t.zone.Serial()
	if !t.ahead.isNews(canonicalAddr(secondary), serialLess(served+aheadBy, has)) {
		return
	}
	log.Warn("secondary DNS server ignores zone updates, because it has a higher SOA serial than this server. If this server is its "+
		"only primary, run `rndc retransfer ZONE` (BIND) or `knotc zone-retransfer ZONE` (Knot DNS) on the secondary",
		"secondary", secondary, "has", has, "served", served, "passed", passes(has, t.zone.now()))
}

// passes says when a serial will be passed.
func passes(serial uint32, now time.Time) string {
	clock := uint32(now.Unix()) //nolint:gosec // seconds modulo 2^32 are what serial arithmetic wants
	if serialLess(serial, clock) {
		return "with the next change"
	}
	return "in " + (time.Duration(serial-clock) * time.Second).String()
}
