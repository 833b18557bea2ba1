package serve

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/dns"
)

// Zone answers queries for one deployment. Queries read a snapshot without locking, and Update replaces it atomically.
type Zone struct {
	now      func() time.Time
	seed     maphash.Seed
	updateMu sync.Mutex
	current  atomic.Pointer[zoneSnapshot]
}

// NewZone returns a zone whose serial starts at the current Unix time, which keeps it monotonic across restarts.
func NewZone(c Contents, now func() time.Time) *Zone { return newZoneAfterSerial(c, now, nil) }

// newZoneAfterSerial starts with a serial greater than minSerial, if that is not nil.
func newZoneAfterSerial(c Contents, now func() time.Time, minSerial *uint32) *Zone {
	z := &Zone{now: now, seed: maphash.MakeSeed()}
	first := newZoneSnapshot(c)
	first.serial = uint32(now().Unix()) //nolint:gosec // serial arithmetic uses seconds modulo 2^32
	if minSerial != nil {
		first.serial = nextSerial(*minSerial, now())
	}
	z.current.Store(first.buildTable(z.seed))
	return z
}

// Update replaces the contents for subsequent queries. It reports whether the records changed; only then does the serial increase.
func (z *Zone) Update(c Contents) bool {
	z.updateMu.Lock()
	defer z.updateMu.Unlock()
	old, next := z.current.Load(), newZoneSnapshot(c)
	if next.sameAnswers(old) {
		return false
	}
	changed := !next.sameRecords(old)
	next.serial, next.history = old.serial, old.history
	if changed {
		next.serial = nextSerial(old.serial, z.now())
		next.history = appendDiffToHistory(old.history, old, next)
	}
	z.current.Store(next.buildTable(z.seed))
	return changed
}

// Records returns the deployment's current records, sorted by name and type.
func (z *Zone) Records() []dns.RecordSet { return z.current.Load().records }

// Serial returns the current SOA serial.
func (z *Zone) Serial() uint32 { return z.current.Load().serial }

// nextSerial returns the Unix time if it is after prev, and otherwise prev+1, in serial number arithmetic (RFC 1982).
func nextSerial(prev uint32, now time.Time) uint32 {
	clock := uint32(now.Unix()) //nolint:gosec // serial arithmetic uses seconds modulo 2^32
	if serialLess(prev, clock) {
		return clock
	}
	return prev + 1
}

// serialLess reports whether a precedes b (RFC 1982 §3.2). Serials exactly 2^31 apart have no defined order, so neither is less.
func serialLess(a, b uint32) bool {
	ahead := b - a
	return ahead != 0 && ahead < 1<<31
}
