package serve

import (
	"encoding/binary"
	"hash/maphash"
	"iter"

	mdns "github.com/miekg/dns"
)

// table holds a snapshot's RRsets in wire format, indexed by name. A single byte slice keeps large zones cheap for the garbage collector,
// and makes an answer a few copies.
//
// A node consists of the name's length (1 byte), the name in lowercase wire format, flags (1), the RRset count (1) and the RRsets. An
// RRset consists of its type (2), record count (4), length (4) and records. The records are a ready-made answer section: owners are
// compression pointers to the question (RFC 1035 §4.1.4), and names in RDATA are uncompressed.
type table struct {
	seed  maphash.Seed
	slots []uint32 // hash table of node offsets, 0 if empty; a power of two in size, at most half full
	block []byte   // offset 0 is unused
}

const (
	setHeader   = 10
	ownPointer  = 0xc00c // the question starts at byte 12
	headerSize  = 12
	recordFixed = 12 // bytes before RDATA, with a compressed owner
	ednsSize    = 11 // without options
	// unknownFlag marks a name whose records are unknown, which returns SERVFAIL.
	unknownFlag = 1
)

// entry is a decoded node. Its slices point into the table's block.
type entry struct {
	name  []byte // lowercase wire format
	flags byte
	sets  []byte
	count int
}

func (e entry) unknown() bool { return e.flags&unknownFlag != 0 }

type set struct {
	rrtype  uint16
	count   int
	records []byte
}

func (t *table) at(offset uint32) entry {
	b := t.block[offset:]
	n := int(b[0])
	return entry{name: b[1 : 1+n], flags: b[1+n], count: int(b[2+n]), sets: b[3+n:]}
}

// find looks up a name in lowercase wire format.
func (t *table) find(name []byte) (entry, bool) {
	mask := uint64(len(t.slots) - 1)
	for i := maphash.Bytes(t.seed, name) & mask; ; i = (i + 1) & mask {
		offset := t.slots[i]
		if offset == 0 {
			return entry{}, false
		}
		if e := t.at(offset); string(e.name) == string(name) {
			return e, true
		}
	}
}

func (e entry) each() iter.Seq[set] {
	return func(yield func(set) bool) {
		rest := e.sets
		for range e.count {
			s := readSet(rest)
			if !yield(s) {
				return
			}
			rest = rest[setHeader+len(s.records):]
		}
	}
}

func readSet(b []byte) set {
	size := binary.BigEndian.Uint32(b[6:])
	return set{
		rrtype: binary.BigEndian.Uint16(b), count: int(binary.BigEndian.Uint32(b[2:])),
		records: b[setHeader : setHeader+size],
	}
}

func (e entry) of(rrtype uint16) (set, bool) {
	rest := e.sets
	for range e.count {
		s := readSet(rest)
		if s.rrtype == rrtype {
			return s, true
		}
		rest = rest[setHeader+len(s.records):]
	}
	return set{}, false
}

// rrs unpacks the records with the given owner name. It stops after the first record that ends beyond maxSize, which is enough to trigger
// truncation.
func (s set) rrs(owner string, most int) []mdns.RR {
	out := make([]mdns.RR, 0, min(s.count, 1+most/recordFixed))
	for b := s.records; len(b) >= recordFixed && len(s.records)-len(b) <= most; {
		size := binary.BigEndian.Uint16(b[10:])
		header := mdns.RR_Header{
			Name: owner, Rrtype: s.rrtype, Class: binary.BigEndian.Uint16(b[4:]),
			Ttl: binary.BigEndian.Uint32(b[6:]), Rdlength: size,
		}
		data := b[recordFixed : recordFixed+size]
		if rr, _, err := mdns.UnpackRRWithHeader(header, data, 0); err == nil { // always succeeds: this package packed it
			out = append(out, rr)
		}
		b = b[recordFixed+int(size):]
	}
	return out
}

// builder builds a recordTable. Add each node, followed by its RRsets.
type builder struct {
	block []byte
	nodes []uint32
	sets  int // position of the current node's RRset count
}

// node starts a node for a name in lowercase wire format.
func (b *builder) node(name []byte, flags byte) {
	b.nodes = append(b.nodes, uint32(len(b.block))) //nolint:gosec // a block is far smaller than 4 GiB
	b.block = append(b.block, byte(len(name)))
	b.block = append(b.block, name...)
	b.sets = len(b.block) + 1
	b.block = append(b.block, flags, 0)
}

// set starts an RRset in the current node. Close it with endRRSet.
func (b *builder) set(rrtype uint16) (start int) {
	b.block[b.sets]++
	b.block = binary.BigEndian.AppendUint16(b.block, rrtype)
	b.block = append(b.block, 0, 0, 0, 0, 0, 0, 0, 0)
	return len(b.block)
}

// record adds a record to the current RRset; appendValue appends its RDATA.
func (b *builder) record(rrtype uint16, ttl int, data func([]byte) ([]byte, bool)) bool {
	start := len(b.block)
	b.block = binary.BigEndian.AppendUint16(b.block, ownPointer)
	b.block = binary.BigEndian.AppendUint16(b.block, rrtype)
	b.block = binary.BigEndian.AppendUint16(b.block, mdns.ClassINET)
	b.block = binary.BigEndian.AppendUint32(b.block, uint32(ttl)) //nolint:gosec // dns.TTL is positive and small
	b.block = append(b.block, 0, 0)
	block, ok := data(b.block)
	size := len(block) - start - recordFixed
	if !ok || size > mdns.MaxMsgSize {
		b.block = b.block[:start]
		return false
	}
	binary.BigEndian.PutUint16(block[start+recordFixed-2:], uint16(size)) //nolint:gosec // it was compared
	b.block = block
	return true
}

// end closes the RRset that began at start, or removes it if it is empty.
func (b *builder) end(start, count int) {
	if count == 0 {
		b.block = b.block[:start-setHeader]
		b.block[b.sets]--
		return
	}
	binary.BigEndian.PutUint32(b.block[start-8:], uint32(count))              //nolint:gosec // far fewer
	binary.BigEndian.PutUint32(b.block[start-4:], uint32(len(b.block)-start)) //nolint:gosec // far fewer
}

// table indexes the nodes and returns the table.
func (b *builder) table(seed maphash.Seed) *table {
	size := 1
	for size < 2*(len(b.nodes)+1) {
		size *= 2
	}
	t := &table{seed: seed, slots: make([]uint32, size), block: b.block}
	mask := uint64(size - 1)
	for _, offset := range b.nodes {
		i := maphash.Bytes(seed, t.at(offset).name) & mask
		for t.slots[i] != 0 {
			i = (i + 1) & mask
		}
		t.slots[i] = offset
	}
	return t
}
