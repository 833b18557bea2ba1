package serve

import (
	"iter"
	"slices"
	"sync/atomic"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

type transferCounters struct{ full, incremental, refused atomic.Uint64 }

func (c *transferCounters) sent(incremental bool) {
	if incremental {
		c.incremental.Add(1)
	} else {
		c.full.Add(1)
	}
}

const (
	// keptDiffs is how many changes are kept for IXFR.
	keptDiffs = 100
	// keptRecords limits the records in those changes. For a larger zone, the limit is the zone's size.
	keptRecords = 4096
)

// diff is the change between two serials. A partly changed RRset lists only the changed values.
type diff struct {
	from, to uint32
	gone     []dns.RecordSet
	added    []dns.RecordSet
}

func (d diff) records() (n int) {
	for _, s := range slices.Concat(d.gone, d.added) {
		n += len(s.Values)
	}
	return n
}

func difference(old, next *snapshot) diff {
	d := diff{from: old.serial, to: next.serial}
	a, b := old.sets, next.sets
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && dns.CompareSets(a[0], b[0]) < 0:
			d.gone, a = append(d.gone, a[0]), a[1:]
		case len(a) == 0 || dns.CompareSets(a[0], b[0]) > 0:
			d.added, b = append(d.added, b[0]), b[1:]
		default:
			d.compare(a[0], b[0])
			a, b = a[1:], b[1:]
		}
	}
	return d
}

// compare adds the differences between two versions of an RRset. A TTL change replaces the whole set.
func (d *diff) compare(old, next dns.RecordSet) {
	if sameSet(old, next) {
		return
	}
	gone, added := old, next
	if old.TTL == next.TTL {
		gone.Values, added.Values = without(old.Values, next.Values), without(next.Values, old.Values)
	}
	if len(gone.Values) > 0 {
		d.gone = append(d.gone, gone)
	}
	if len(added.Values) > 0 {
		d.added = append(d.added, added)
	}
}

// without returns the values that are not in other. Both lists must be sorted.
func without(values, other []string) []string {
	var out []string
	for _, v := range values {
		if _, found := slices.BinarySearch(other, v); !found {
			out = append(out, v)
		}
	}
	return out
}

// withDifference returns a copy of history with the change from old to next, or nil if either snapshot is incomplete. It drops the oldest
// diffs once a full transfer would be smaller.
func withDifference(history []diff, old, next *snapshot) []diff {
	if !old.complete() || !next.complete() {
		return nil
	}
	history = append(slices.Clip(history), difference(old, next))
	if len(history) > keptDiffs {
		history = history[len(history)-keptDiffs:]
	}
	most, count := max(keptRecords, next.recordCount()), 0
	for i, step := range slices.Backward(history) {
		if count += step.records(); count > most {
			return slices.Clone(history[i+1:])
		}
	}
	return slices.Clone(history)
}

func (s *snapshot) recordCount() (n int) {
	for _, set := range s.sets {
		n += len(set.Values)
	}
	return n
}

// fullTransfer returns the records of a full transfer, with the SOA first and last.
func (s *snapshot) fullTransfer() iter.Seq[mdns.RR] {
	return func(yield func(mdns.RR) bool) {
		_ = yield(s.soa(apexTTL)) && yieldSets(s.sets, yield) && yield(s.soa(apexTTL))
	}
}

// incrementalTransfer returns the changes since serial (RFC 1995 §4). If serial is not in the history, it returns a full transfer and
// false.
func (s *snapshot) incrementalTransfer(serial uint32) (iter.Seq[mdns.RR], bool) {
	from := slices.IndexFunc(s.history, func(d diff) bool { return d.from == serial })
	if from < 0 {
		return s.fullTransfer(), false
	}
	return func(yield func(mdns.RR) bool) {
		if !yield(s.soa(apexTTL)) {
			return
		}
		for _, d := range s.history[from:] {
			if !yield(s.soaAt(d.from)) || !yieldSets(d.gone, yield) || !yield(s.soaAt(d.to)) || !yieldSets(d.added, yield) {
				return
			}
		}
		yield(s.soa(apexTTL))
	}, true
}

func (s *snapshot) soaAt(serial uint32) mdns.RR {
	soa := s.soa(apexTTL)
	soa.Serial = serial
	return soa
}

// yieldSets yields each record of the sets, and returns false if yield does.
func yieldSets(sets []dns.RecordSet, yield func(mdns.RR) bool) bool {
	for _, s := range sets {
		rrtype, ok := typeOf(s.Type)
		if !ok {
			continue
		}
		var space [64]byte
		for _, value := range s.Values {
			data, ok := appendData(space[:0], rrtype, value)
			if !ok {
				continue
			}
			header := mdns.RR_Header{
				Name: s.Name, Rrtype: rrtype, Class: mdns.ClassINET, Ttl: uint32(s.TTL), Rdlength: uint16(len(data)),
			} //nolint:gosec // both are small
			rr, _, err := mdns.UnpackRRWithHeader(header, data, 0)
			if err == nil && !yield(rr) {
				return false
			}
		}
	}
	return true
}
