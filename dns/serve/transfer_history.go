package serve

import (
	"iter"
	"slices"
	"sync/atomic"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

type transferCounters struct{ full, incremental, refused atomic.Uint64 }

func (c *transferCounters) countTransfer(incremental bool) {
	if incremental {
		c.incremental.Add(1)
	} else {
		c.full.Add(1)
	}
}

const (
	// maxHistoryDiffs is how many changes are kept for IXFR.
	maxHistoryDiffs = 100
	// maxHistoryRecords limits the records in those changes. For a larger zone, the limit is the zone's size.
	maxHistoryRecords = 4096
)

// zoneDiff is the change between two serials. A partly changed RRset lists only the changed values.
type zoneDiff struct {
	from, to uint32
	removed  []dns.RecordSet
	added    []dns.RecordSet
}

func (d zoneDiff) recordCount() (n int) {
	for _, s := range slices.Concat(d.removed, d.added) {
		n += len(s.Values)
	}
	return n
}

func diffSnapshots(old, next *zoneSnapshot) zoneDiff {
	d := zoneDiff{from: old.serial, to: next.serial}
	a, b := old.sets, next.sets
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && dns.CompareSets(a[0], b[0]) < 0:
			d.removed, a = append(d.removed, a[0]), a[1:]
		case len(a) == 0 || dns.CompareSets(a[0], b[0]) > 0:
			d.added, b = append(d.added, b[0]), b[1:]
		default:
			d.addRecordSetChanges(a[0], b[0])
			a, b = a[1:], b[1:]
		}
	}
	return d
}

// addRecordSetChanges adds the differences between two versions of an RRset. A TTL change replaces the whole set.
func (d *zoneDiff) addRecordSetChanges(old, next dns.RecordSet) {
	if sameRecordSet(old, next) {
		return
	}
	removed, added := old, next
	if old.TTL == next.TTL {
		removed.Values, added.Values = subtractSorted(old.Values, next.Values), subtractSorted(next.Values, old.Values)
	}
	if len(removed.Values) > 0 {
		d.removed = append(d.removed, removed)
	}
	if len(added.Values) > 0 {
		d.added = append(d.added, added)
	}
}

// subtractSorted returns the values that are not in other. Both lists must be sorted.
func subtractSorted(values, other []string) []string {
	var out []string
	for _, v := range values {
		if _, found := slices.BinarySearch(other, v); !found {
			out = append(out, v)
		}
	}
	return out
}

// appendDiffToHistory returns a copy of history with the change from old to next, or nil if either snapshot is incomplete. It drops the
// oldest diffs once a full transfer would be smaller.
func appendDiffToHistory(history []zoneDiff, old, next *zoneSnapshot) []zoneDiff {
	if !old.isComplete() || !next.isComplete() {
		return nil
	}
	history = append(slices.Clip(history), diffSnapshots(old, next))
	if len(history) > maxHistoryDiffs {
		history = history[len(history)-maxHistoryDiffs:]
	}
	limit, count := max(maxHistoryRecords, next.recordCount()), 0
	for i, step := range slices.Backward(history) {
		if count += step.recordCount(); count > limit {
			return slices.Clone(history[i+1:])
		}
	}
	return slices.Clone(history)
}

func (s *zoneSnapshot) recordCount() (n int) {
	for _, set := range s.sets {
		n += len(set.Values)
	}
	return n
}

// axfrRecords returns the records of a full transfer, with the SOA first and last.
func (s *zoneSnapshot) axfrRecords() iter.Seq[mdns.RR] {
	return func(yield func(mdns.RR) bool) {
		_ = yield(s.soaRecord(apexTTL)) && yieldRecords(s.sets, yield) && yield(s.soaRecord(apexTTL))
	}
}

// ixfrRecords returns the changes since serial (RFC 1995 §4). If serial is not in the history, it returns a full transfer and
// false.
func (s *zoneSnapshot) ixfrRecords(serial uint32) (iter.Seq[mdns.RR], bool) {
	from := slices.IndexFunc(s.history, func(d zoneDiff) bool { return d.from == serial })
	if from < 0 {
		return s.axfrRecords(), false
	}
	return func(yield func(mdns.RR) bool) {
		if !yield(s.soaRecord(apexTTL)) {
			return
		}
		for _, d := range s.history[from:] {
			if !yield(s.soaWithSerial(d.from)) || !yieldRecords(d.removed, yield) || !yield(s.soaWithSerial(d.to)) ||
				!yieldRecords(d.added, yield) {
				return
			}
		}
		yield(s.soaRecord(apexTTL))
	}, true
}

func (s *zoneSnapshot) soaWithSerial(serial uint32) mdns.RR {
	soa := s.soaRecord(apexTTL)
	soa.Serial = serial
	return soa
}

// yieldRecords yields each record of the sets, and returns false if yield does.
func yieldRecords(sets []dns.RecordSet, yield func(mdns.RR) bool) bool {
	for _, s := range sets {
		rrtype, ok := rrTypeCode(s.Type)
		if !ok {
			continue
		}
		var buffer [64]byte
		for _, value := range s.Values {
			data, ok := appendRData(buffer[:0], rrtype, value)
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
