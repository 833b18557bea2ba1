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
	now     func() time.Time
	seed    maphash.Seed
	writing sync.Mutex
	current atomic.Pointer[snapshot]
}

// NewZone returns a zone whose serial starts at the current Unix time, which keeps it monotonic across restarts.
func NewZone(c Contents, now func() time.Time) *Zone { return newZone(c, now, nil) }

// newZone starts with a serial greater than minSerial, if that is not nil.
func newZone(c Contents, now func() time.Time, after *uint32) *Zone {
	z := &Zone{now: now, seed: maphash.MakeSeed()}
	first := newSnapshot(c)
	first.serial = uint32(now().Unix()) //nolint:gosec // seconds modulo 2^32 are what serial arithmetic wants
	if after != nil {
		first.serial = nextSerial(*after, now())
	}
	z.current.Store(first.seal(z.seed))
	return z
}

// Update replaces the contents for subsequent queries. It reports whether the records changed; only then does the serial increase.
func (z *Zone) Update(c Contents) bool {
	z.writing.Lock()
	defer z.writing.Unlock()
	old, next := z.current.Load(), newSnapshot(c)
	if next.sameAnswers(old) {
		return false
	}
	changed := !next.sameRecords(old)
	next.serial, next.history = old.serial, old.history
	if changed {
		next.serial = nextSerial(old.serial, z.now())
		next.history = withDifference(old.history, old, next)
	}
	z.current.Store(next.seal(z.seed))
	return changed
}

// Records returns the deployment's current records, sorted by name and type.
func (z *Zone) Records() []dns.RecordSet { return z.current.Load().records }

// Serial returns the current SOA serial.
func (z *Zone) Serial() uint32 { return z.current.Load().serial }

// nextSerial returns the Unix time if it is after prev, and otherwise prev+1, in serial number arithmetic (RFC 1982).
func nextSerial(prev uint32, now time.Time) uint32 {
	clock := uint32(now.Unix()) //nolint:gosec // seconds modulo 2^32 are what serial arithmetic wants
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
