package event

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/gesta-db/gesta/internal/errs"
)

// Removal names events that are gone from a shard's log. The leader decides once which; from the removal's entry on no reader is given them, and each
// replica takes them out of its own files when it likes. A removal stands alone in its entry. It repeats what the log must not forget with its beginning,
// so the newest one speaks for all.
type Removal struct {
	// Settings are those that hold.
	Settings Settings
	// Entry is the first that is kept and Offset the first event's: the segments before are gone whole. 0: none is.
	Entry, Offset uint64
	// Losses are the topics that have lost events, by their names.
	Losses []Loss
	// Listed are the segments of which earlier removals list what is gone, and Lists those of which this one does. Both ascend, and none is in both.
	Listed []Listed
	Lists  []List
}

// Loss is what a topic has lost.
type Loss struct {
	Topic string
	// Offset is that of the newest event that is gone.
	Offset uint64
	// Floor is the highest revision of all streams of which nothing is left: a stream that begins gets a higher one.
	Floor uint64
	// Closed is the newest offset that the topic had when it was deleted: whatever it has up to there counts for nothing. 0: it was not.
	Closed uint64
}

// Listed says which removal has the newest list for a segment. Both are named by an entry: the segment by its first.
type Listed struct{ Segment, Removal uint64 }

// List names all events that are gone from a segment that is kept, those of earlier removals included.
type List struct {
	Segment uint64
	// Erase says that the files must lose it soon, however little it is.
	Erase bool
	// Hold has files keep it while ids of the segment are remembered, so that late repeats are recognised. Erase ends that.
	Hold bool
	// Again says that an earlier removal has listed all that is to be erased: files that have followed that one need not follow this one soon.
	Again bool
	Gone  Offsets
}

// What a list says beside its offsets.
const (
	listErase = 1 << iota
	listHold
	listAgain
)

// AppendRemoval appends the payload to dst.
func AppendRemoval(dst []byte, o *Removal) []byte {
	dst = append(dst, recordFormat)
	settings := AppendSettings(nil, &o.Settings)
	dst = append(binary.AppendUvarint(dst, uint64(len(settings))), settings...)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, o.Entry), o.Offset)
	dst = binary.AppendUvarint(dst, uint64(len(o.Losses)))
	for _, l := range o.Losses {
		dst = append(binary.AppendUvarint(dst, uint64(len(l.Topic))), l.Topic...)
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, l.Offset), l.Floor), l.Closed)
	}
	dst = binary.AppendUvarint(dst, uint64(len(o.Listed)))
	for _, l := range o.Listed {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.Segment), l.Removal)
	}
	dst = binary.AppendUvarint(dst, uint64(len(o.Lists)))
	for i := range o.Lists {
		how := byte(0)
		if o.Lists[i].Erase {
			how |= listErase
		}
		if o.Lists[i].Hold {
			how |= listHold
		}
		if o.Lists[i].Again {
			how |= listAgain
		}
		dst = o.Lists[i].Gone.append(append(binary.AppendUvarint(dst, o.Lists[i].Segment), how))
	}
	return dst
}

// DecodeRemoval reads what AppendRemoval wrote; it copies. The error is corrupt, or unsupported for a newer format.
func DecodeRemoval(b []byte) (Removal, error) {
	r := payload{b: b, kind: KindRemoval}
	r.format()
	var o Removal
	var err error
	if settings := r.bytes(); r.err == nil {
		if o.Settings, err = DecodeSettings(settings); err != nil {
			return o, err
		}
	}
	number := func() uint64 { return r.uvarint(math.MaxUint64) }
	o.Entry, o.Offset = number(), number()
	for n := r.uvarint(uint64(len(r.b))); n > 0 && r.err == nil; n-- {
		o.Losses = append(o.Losses, Loss{Topic: string(r.bytes()), Offset: number(), Floor: number(), Closed: number()})
	}
	for n := r.uvarint(uint64(len(r.b))); n > 0 && r.err == nil; n-- {
		o.Listed = append(o.Listed, Listed{Segment: number(), Removal: number()})
	}
	for n := r.uvarint(uint64(len(r.b))); n > 0 && r.err == nil; n-- {
		segment, how := number(), r.uvarint(listErase|listHold|listAgain)
		o.Lists = append(o.Lists, List{
			Segment: segment, Erase: how&listErase != 0, Hold: how&listHold != 0, Again: how&listAgain != 0, Gone: r.offsets(),
		})
	}
	return o, r.end()
}

// Offsets is a set of offsets that are near each other: a bit for each.
type Offsets struct {
	first uint64
	bits  []byte
}

// NewOffsets makes an empty set with room for the offsets from first to last.
func NewOffsets(first, last uint64) Offsets {
	return Offsets{first: first, bits: make([]byte, (last-first)/8+1)}
}

// Add adds an offset for which there is room.
func (o *Offsets) Add(offset uint64) { o.bits[(offset-o.first)/8] |= 1 << ((offset - o.first) % 8) }

// Put adds an offset, and makes room for it and those near it where there is none.
func (o *Offsets) Put(offset uint64) {
	if offset < o.first || offset >= o.end() {
		room := NewOffsets(offset-min(offset, uint64(4*len(o.bits))), offset+uint64(4*len(o.bits))+64)
		*o = o.Union(&room)
	}
	o.Add(offset)
}

// Tight gives the same set without room for others.
func (o *Offsets) Tight() (t Offsets) {
	last := o.Last()
	o.runs(func(first, n uint64) {
		if t.bits == nil {
			t = NewOffsets(first, last)
		}
		for i := range n {
			t.Add(first + i)
		}
	})
	return t
}

// Has reports whether an offset is in the set.
func (o *Offsets) Has(offset uint64) bool {
	at := offset - o.first
	return offset >= o.first && at/8 < uint64(len(o.bits)) && o.bits[at/8]>>(at%8)&1 != 0
}

// Len counts the offsets.
func (o *Offsets) Len() (n uint64) {
	for _, b := range o.bits {
		n += uint64(bits.OnesCount8(b))
	}
	return n
}

// Bytes is the memory that the set takes.
func (o *Offsets) Bytes() int { return len(o.bits) }

// First is where the set begins: no offset in it is lower.
func (o *Offsets) First() uint64 { return o.first }

// Last is the highest offset; 0 without any.
func (o *Offsets) Last() uint64 {
	for i := len(o.bits) - 1; i >= 0; i-- {
		if b := o.bits[i]; b != 0 {
			return o.first + uint64(8*i+bits.Len8(b)) - 1
		}
	}
	return 0
}

// Union gives a set of what is in either.
func (o *Offsets) Union(other *Offsets) Offsets {
	if len(o.bits) == 0 || len(other.bits) == 0 {
		if len(o.bits) == 0 {
			o = other
		}
		return Offsets{first: o.first, bits: append([]byte(nil), o.bits...)}
	}
	all := NewOffsets(min(o.first, other.first), max(o.end(), other.end())-1)
	for _, s := range []*Offsets{o, other} {
		s.runs(func(first, n uint64) {
			for i := range n {
				all.Add(first + i)
			}
		})
	}
	return all
}

func (o *Offsets) end() uint64 { return o.first + 8*uint64(len(o.bits)) }

// runs calls f with each stretch of neighbouring offsets, in order.
func (o *Offsets) runs(f func(first, n uint64)) {
	at, n := uint64(0), uint64(0)
	for i, b := range o.bits {
		if b == 0 && n == 0 {
			continue
		}
		for bit := range 8 {
			offset := o.first + uint64(8*i+bit)
			switch {
			case b>>bit&1 != 0:
				if n == 0 {
					at = offset
				}
				n++
			case n > 0:
				f(at, n)
				n = 0
			}
		}
	}
	if n > 0 {
		f(at, n)
	}
}

// The ways in which a set is written; the shorter one is taken.
const (
	offsetsAsBits = 0 // first uvarint | length uvarint | bits
	offsetsAsRuns = 1 // runs uvarint | for each: offsets left out since the one before uvarint, how many uvarint
)

func (o *Offsets) append(dst []byte) []byte {
	var runs []byte
	count, next := uint64(0), uint64(0)
	o.runs(func(first, n uint64) {
		if count++; len(runs) <= len(o.bits) {
			runs = binary.AppendUvarint(binary.AppendUvarint(runs, first-next), n)
		}
		next = first + n
	})
	if len(runs) <= len(o.bits) {
		return append(binary.AppendUvarint(append(dst, offsetsAsRuns), count), runs...)
	}
	dst = binary.AppendUvarint(append(dst, offsetsAsBits), o.first)
	return append(binary.AppendUvarint(dst, uint64(len(o.bits))), o.bits...)
}

// mostOffsets is how far the offsets of one set may lie apart: far more than a segment has events.
const mostOffsets = 1 << 28

func (r *payload) offsets() (o Offsets) {
	way := r.take(1)
	if r.err != nil {
		return o
	}
	if way[0] == offsetsAsBits {
		o.first = r.uvarint(math.MaxUint64 - mostOffsets)
		o.bits = append([]byte(nil), r.bytes()...)
		return o
	}
	if way[0] != offsetsAsRuns {
		r.err = errs.New(errs.Unsupported, "removal record uses an unknown offset encoding; run the version that wrote it or a newer one")
		return o
	}
	type run struct{ first, n uint64 }
	var all []run
	next := uint64(0)
	for count := r.uvarint(uint64(len(r.b))); count > 0 && r.err == nil; count-- {
		first := next + r.uvarint(math.MaxInt64)
		all = append(all, run{first, r.uvarint(mostOffsets)})
		if next = first + all[len(all)-1].n; next-all[0].first > mostOffsets || next < first {
			r.fail("has an offset range that is too large")
		}
	}
	if len(all) == 0 || r.err != nil || next == all[0].first {
		return Offsets{}
	}
	o = NewOffsets(all[0].first, next-1)
	for _, a := range all {
		for i := range a.n {
			o.Add(a.first + i)
		}
	}
	return o
}
