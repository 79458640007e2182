package event

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Removal is a removal record, which identifies events that are deleted from a shard's log. The leader selects them
// once. From the record's entry on, no reader receives them, and each replica removes them from its files on its own
// schedule. A removal is the only commit in its entry. It repeats the state that must survive trimming the start of the
// log, so the newest removal supersedes all earlier ones.
type Removal struct {
	// Settings are the settings in effect.
	Settings Settings
	// Entry is the first retained entry, and Offset is the offset of the first retained event. Earlier segments are
	// deleted entirely. Both are 0 if no segment is.
	Entry, Offset uint64
	// Topics lists the topics that have had events deleted, sorted by name.
	Topics []TopicRemoval
	// ListRefs refers to earlier removals for the segments whose deleted events they list. Lists holds the lists in
	// this removal. Both are sorted by segment, and no segment is in both.
	ListRefs []RemovalListRef
	Lists    []RemovalList
}

// TopicRemoval summarizes the events that were deleted from a topic.
type TopicRemoval struct {
	Topic string
	// Offset is the offset of the newest deleted event.
	Offset uint64
	// Floor is the highest revision of any stream that was deleted entirely. A new stream starts above it.
	Floor uint64
	// DeletedUpTo is the topic's newest offset at the time the topic was deleted, or 0 if it never was. Its events up
	// to that offset are ignored.
	DeletedUpTo uint64
	// ExpiredUpTo is the offset up to which retention has deleted all of the topic's events from segments that remain
	// in the log, or 0. Expiry is the number of the removal that last advanced it. A shard numbers such removals
	// from 1.
	ExpiredUpTo, Expiry uint64
}

// RemovalListRef identifies the removal that has the newest list for a segment. Both are entry indexes; a segment is
// identified by its first.
type RemovalListRef struct{ Segment, Removal uint64 }

// RemovalList holds all deleted events of a retained segment, including those from earlier removals.
type RemovalList struct {
	Segment uint64
	// Erase requires the segment to be rewritten soon, however little space that frees.
	Erase bool
	// Hold keeps the events in the file while the segment is in the deduplication window, so that late duplicates are
	// recognized. Erase overrides it.
	Hold bool
	// Relisted means that an earlier removal already listed everything to erase. A file that was rewritten for that
	// removal need not be rewritten soon.
	Relisted bool
	// Offsets holds the offsets of the deleted events.
	Offsets Offsets
}

// The encoded flags of a RemovalList.
const (
	listErase = 1 << iota
	listHold
	listRepeated
)

// expiryFormat is the format of a removal record that ends with ExpiredUpTo and Expiry for each loss. It is used only if
// they are set.
const expiryFormat = recordFormat + 1

// AppendRemoval appends the payload to dst.
func AppendRemoval(dst []byte, o *Removal) []byte {
	format := len(dst)
	dst = append(dst, recordFormat)
	settings := AppendSettings(nil, &o.Settings)
	dst = append(binary.AppendUvarint(dst, uint64(len(settings))), settings...)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, o.Entry), o.Offset)
	dst = binary.AppendUvarint(dst, uint64(len(o.Topics)))
	for _, l := range o.Topics {
		dst = append(binary.AppendUvarint(dst, uint64(len(l.Topic))), l.Topic...)
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, l.Offset), l.Floor), l.DeletedUpTo)
	}
	dst = binary.AppendUvarint(dst, uint64(len(o.ListRefs)))
	for _, l := range o.ListRefs {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.Segment), l.Removal)
	}
	dst = binary.AppendUvarint(dst, uint64(len(o.Lists)))
	for i := range o.Lists {
		flags := byte(0)
		if o.Lists[i].Erase {
			flags |= listErase
		}
		if o.Lists[i].Hold {
			flags |= listHold
		}
		if o.Lists[i].Relisted {
			flags |= listRepeated
		}
		dst = o.Lists[i].Offsets.append(append(binary.AppendUvarint(dst, o.Lists[i].Segment), flags))
	}
	if !slices.ContainsFunc(o.Topics, func(l TopicRemoval) bool { return l.ExpiredUpTo > 0 }) {
		return dst
	}
	dst[format] = expiryFormat
	for _, l := range o.Topics {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.ExpiredUpTo), l.Expiry)
	}
	return dst
}

// DecodeRemoval decodes the output of AppendRemoval and does not alias b. The error is errs.Corrupt, or
// errs.Unsupported for a newer format.
func DecodeRemoval(b []byte) (Removal, error) {
	r := payloadReader{b: b, kind: KindRemoval}
	hasExpiry := len(b) > 0 && b[0] == expiryFormat
	if hasExpiry {
		r.take(1)
	} else {
		r.format()
	}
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
		o.Topics = append(o.Topics, TopicRemoval{Topic: string(r.bytes()), Offset: number(), Floor: number(), DeletedUpTo: number()})
	}
	for n := r.uvarint(uint64(len(r.b))); n > 0 && r.err == nil; n-- {
		o.ListRefs = append(o.ListRefs, RemovalListRef{Segment: number(), Removal: number()})
	}
	for n := r.uvarint(uint64(len(r.b))); n > 0 && r.err == nil; n-- {
		segment, flags := number(), r.uvarint(listErase|listHold|listRepeated)
		o.Lists = append(o.Lists, RemovalList{
			Segment: segment, Erase: flags&listErase != 0, Hold: flags&listHold != 0, Relisted: flags&listRepeated != 0, Offsets: r.offsets(),
		})
	}
	if hasExpiry {
		for i := range o.Topics {
			o.Topics[i].ExpiredUpTo, o.Topics[i].Expiry = number(), number()
		}
	}
	return o, r.end()
}

// Offsets is a bitmap of offsets within a limited range.
type Offsets struct {
	first uint64
	bits  []byte
}

// NewOffsets returns an empty set whose range is first to last, inclusive.
func NewOffsets(first, last uint64) Offsets {
	return Offsets{first: first, bits: make([]byte, (last-first)/8+1)}
}

// Add adds an offset, which must be within the set's range.
func (o *Offsets) Add(offset uint64) { o.bits[(offset-o.first)/8] |= 1 << ((offset - o.first) % 8) }

// Put adds an offset and extends the range, with some headroom, if necessary.
func (o *Offsets) Put(offset uint64) {
	if offset < o.first || offset >= o.end() {
		extended := NewOffsets(offset-min(offset, uint64(4*len(o.bits))), offset+uint64(4*len(o.bits))+64)
		*o = o.Union(&extended)
	}
	o.Add(offset)
}

// Shrunk returns a copy of the set with the smallest possible range.
func (o *Offsets) Shrunk() (t Offsets) {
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

// After returns the lowest offset in the set that exceeds the given one.
func (o *Offsets) After(offset uint64) (next uint64, found bool) {
	for at := max(offset+1, o.first) - o.first; at/8 < uint64(len(o.bits)); at += 8 - at%8 {
		if rest := o.bits[at/8] >> (at % 8); rest != 0 {
			return o.first + at + uint64(bits.TrailingZeros8(rest)), true
		}
	}
	return 0, false
}

// Len returns the number of offsets in the set.
func (o *Offsets) Len() (n uint64) {
	for _, b := range o.bits {
		n += uint64(bits.OnesCount8(b))
	}
	return n
}

// Bytes returns the set's memory use.
func (o *Offsets) Bytes() int { return len(o.bits) }

// First returns the start of the set's range. No offset in the set is lower.
func (o *Offsets) First() uint64 { return o.first }

// Last returns the highest offset, or 0 if the set is empty.
func (o *Offsets) Last() uint64 {
	for i := len(o.bits) - 1; i >= 0; i-- {
		if b := o.bits[i]; b != 0 {
			return o.first + uint64(8*i+bits.Len8(b)) - 1
		}
	}
	return 0
}

// Union returns the union of the two sets.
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

// end returns the first offset beyond the set's range.
func (o *Offsets) end() uint64 { return o.first + 8*uint64(len(o.bits)) }

// runs calls f for each run of consecutive offsets, in order.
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

// The encodings of a set. The encoder picks the shorter one.
const (
	offsetsAsBits = 0 // first uvarint | length uvarint | bits
	offsetsAsRuns = 1 // runs uvarint | for each: gap since the previous run uvarint, length uvarint
)

// append appends the shorter encoding of the set to dst.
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

// maxOffsetRange limits the range of a decoded set. It is far more than the number of events in a segment.
const maxOffsetRange = 1 << 28

// offsets reads the output of Offsets.append.
func (r *payloadReader) offsets() (o Offsets) {
	encoding := r.take(1)
	if r.err != nil {
		return o
	}
	if encoding[0] == offsetsAsBits {
		o.first = r.uvarint(math.MaxUint64 - maxOffsetRange)
		o.bits = append([]byte(nil), r.bytes()...)
		return o
	}
	if encoding[0] != offsetsAsRuns {
		r.err = errs.New(errs.Unsupported, "removal record uses an unknown offset encoding; run the version that wrote it or a newer one")
		return o
	}
	type run struct{ first, n uint64 }
	var all []run
	next := uint64(0)
	for count := r.uvarint(uint64(len(r.b))); count > 0 && r.err == nil; count-- {
		first := next + r.uvarint(math.MaxInt64)
		all = append(all, run{first, r.uvarint(maxOffsetRange)})
		if next = first + all[len(all)-1].n; next-all[0].first > maxOffsetRange || next < first {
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
