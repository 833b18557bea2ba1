package serve

import (
	"encoding/binary"
	"hash/maphash"
	"iter"

	mdns "github.com/miekg/dns"
)

// recordTable holds a snapshot's RRsets in wire format, indexed by name. A single byte slice keeps large zones cheap for the garbage
// collector, and makes an answer a few copies.
//
// A node consists of the name's length (1 byte), the name in lowercase wire format, flags (1), the RRset count (1) and the RRsets. An
// RRset consists of its type (2), record count (4), length (4) and records. The records are a ready-made answer section: owners are
// compression pointers to the question (RFC 1035 §4.1.4), and names in RDATA are uncompressed.
type recordTable struct {
	seed  maphash.Seed
	index []uint32 // hash table of node offsets, 0 if empty; a power of two in size, at most half full
	block []byte   // offset 0 is unused
}

const (
	rrsetHeaderSize     = 10
	questionNamePointer = 0xc00c // the question starts at byte 12
	messageHeaderSize   = 12
	recordHeaderSize    = 12 // bytes before RDATA, with a compressed owner
	optRecordSize       = 11 // without options
	// nodeFlagRecordsUnknown marks a name whose records are unknown, which returns SERVFAIL.
	nodeFlagRecordsUnknown = 1
)

// tableNode is a decoded node. Its slices point into the table's block.
type tableNode struct {
	name  []byte // lowercase wire format
	flags byte
	sets  []byte
	count int
}

func (e tableNode) hasUnknownRecords() bool { return e.flags&nodeFlagRecordsUnknown != 0 }

type packedRRSet struct {
	rrtype  uint16
	count   int
	records []byte
}

func (t *recordTable) nodeAt(offset uint32) tableNode {
	b := t.block[offset:]
	n := int(b[0])
	return tableNode{name: b[1 : 1+n], flags: b[1+n], count: int(b[2+n]), sets: b[3+n:]}
}

// findNode looks up a name in lowercase wire format.
func (t *recordTable) findNode(name []byte) (tableNode, bool) {
	mask := uint64(len(t.index) - 1)
	for i := maphash.Bytes(t.seed, name) & mask; ; i = (i + 1) & mask {
		offset := t.index[i]
		if offset == 0 {
			return tableNode{}, false
		}
		if e := t.nodeAt(offset); string(e.name) == string(name) {
			return e, true
		}
	}
}

func (e tableNode) allRRSets() iter.Seq[packedRRSet] {
	return func(yield func(packedRRSet) bool) {
		rest := e.sets
		for range e.count {
			s := readRRSet(rest)
			if !yield(s) {
				return
			}
			rest = rest[rrsetHeaderSize+len(s.records):]
		}
	}
}

func readRRSet(b []byte) packedRRSet {
	size := binary.BigEndian.Uint32(b[6:])
	return packedRRSet{
		rrtype: binary.BigEndian.Uint16(b), count: int(binary.BigEndian.Uint32(b[2:])),
		records: b[rrsetHeaderSize : rrsetHeaderSize+size],
	}
}

func (e tableNode) rrsetOfType(rrtype uint16) (packedRRSet, bool) {
	rest := e.sets
	for range e.count {
		s := readRRSet(rest)
		if s.rrtype == rrtype {
			return s, true
		}
		rest = rest[rrsetHeaderSize+len(s.records):]
	}
	return packedRRSet{}, false
}

// unpackRecords unpacks the records with the given owner name. It stops after the first record that ends beyond maxSize, which is enough
// to trigger truncation.
func (s packedRRSet) unpackRecords(owner string, maxSize int) []mdns.RR {
	out := make([]mdns.RR, 0, min(s.count, 1+maxSize/recordHeaderSize))
	for b := s.records; len(b) >= recordHeaderSize && len(s.records)-len(b) <= maxSize; {
		size := binary.BigEndian.Uint16(b[10:])
		header := mdns.RR_Header{
			Name: owner, Rrtype: s.rrtype, Class: binary.BigEndian.Uint16(b[4:]),
			Ttl: binary.BigEndian.Uint32(b[6:]), Rdlength: size,
		}
		data := b[recordHeaderSize : recordHeaderSize+size]
		if rr, _, err := mdns.UnpackRRWithHeader(header, data, 0); err == nil { // always succeeds: this package packed it
			out = append(out, rr)
		}
		b = b[recordHeaderSize+int(size):]
	}
	return out
}

// tableBuilder builds a recordTable. Add each node, followed by its RRsets.
type tableBuilder struct {
	block          []byte
	nodeOffsets    []uint32
	setCountOffset int // position of the current node's RRset count
}

// beginNode starts a node for a name in lowercase wire format.
func (b *tableBuilder) beginNode(name []byte, flags byte) {
	b.nodeOffsets = append(b.nodeOffsets, uint32(len(b.block))) //nolint:gosec // a block is far smaller than 4 GiB
	b.block = append(b.block, byte(len(name)))
	b.block = append(b.block, name...)
	b.setCountOffset = len(b.block) + 1
	b.block = append(b.block, flags, 0)
}

// beginRRSet starts an RRset in the current node. Close it with endRRSet.
func (b *tableBuilder) beginRRSet(rrtype uint16) (start int) {
	b.block[b.setCountOffset]++
	b.block = binary.BigEndian.AppendUint16(b.block, rrtype)
	b.block = append(b.block, 0, 0, 0, 0, 0, 0, 0, 0)
	return len(b.block)
}

// addRecord adds a record to the current RRset; appendValue appends its RDATA.
func (b *tableBuilder) addRecord(rrtype uint16, ttl int, appendValue func([]byte) ([]byte, bool)) bool {
	start := len(b.block)
	b.block = binary.BigEndian.AppendUint16(b.block, questionNamePointer)
	b.block = binary.BigEndian.AppendUint16(b.block, rrtype)
	b.block = binary.BigEndian.AppendUint16(b.block, mdns.ClassINET)
	b.block = binary.BigEndian.AppendUint32(b.block, uint32(ttl)) //nolint:gosec // dns.TTL is positive and small
	b.block = append(b.block, 0, 0)
	block, ok := appendValue(b.block)
	size := len(block) - start - recordHeaderSize
	if !ok || size > mdns.MaxMsgSize {
		b.block = b.block[:start]
		return false
	}
	binary.BigEndian.PutUint16(block[start+recordHeaderSize-2:], uint16(size)) //nolint:gosec // the range was checked
	b.block = block
	return true
}

// endRRSet closes the RRset that began at start, or removes it if it is empty.
func (b *tableBuilder) endRRSet(start, count int) {
	if count == 0 {
		b.block = b.block[:start-rrsetHeaderSize]
		b.block[b.setCountOffset]--
		return
	}
	binary.BigEndian.PutUint32(b.block[start-8:], uint32(count))              //nolint:gosec // far below 2^32
	binary.BigEndian.PutUint32(b.block[start-4:], uint32(len(b.block)-start)) //nolint:gosec // far below 2^32
}

// build indexes the nodes and returns the table.
func (b *tableBuilder) build(seed maphash.Seed) *recordTable {
	size := 1
	for size < 2*(len(b.nodeOffsets)+1) {
		size *= 2
	}
	t := &recordTable{seed: seed, index: make([]uint32, size), block: b.block}
	mask := uint64(size - 1)
	for _, offset := range b.nodeOffsets {
		i := maphash.Bytes(seed, t.nodeAt(offset).name) & mask
		for t.index[i] != 0 {
			i = (i + 1) & mask
		}
		t.index[i] = offset
	}
	return t
}
