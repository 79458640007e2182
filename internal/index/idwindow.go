package index

import (
	"slices"
	"sync"
)

const (
	windowBits  = 12
	windowParts = 1 << windowBits
	// windowSlots is the number of spans that the window can distinguish in the low byte of a word.
	windowSlots = 256
	// A span grows until it covers 1/windowShare of the window, unless it has too many segments.
	windowShare = windowSlots / 4
	// A span has at most maxSpanSegments segments, or 1/spanSegmentDivisor of all segments if that is more, because a
	// hit searches each of them. Once there are windowSpans spans, only the event count limits a span, so the slots
	// never run out.
	maxSpanSegments    = 64
	spanSegmentDivisor = 32
	windowSpans        = windowSlots/2 - 16
)

// idWindow maps an ID to the recent segments that may contain it. For each ID in the deduplication window it stores 36
// hash bits and one byte that identifies a span of adjacent segments. That takes 4 bytes per ID, and only one in
// several thousand unknown IDs causes a Pebble lookup.
//
// The high hash bits select a part. A part is a sorted list of words, each with 24 more hash bits and the span's slot.
// A lookup interpolates the position in the list and scans about ten words from there.
type idWindow struct {
	window uint64
	parts  [windowParts]idPart

	mu    sync.RWMutex // guards spans; the single writer may read without it
	spans [windowSlots]span
	order []uint8 // slots in use, oldest span first
}

// idPart is one partition of an idWindow: a sorted list of words (see wordOf) with its own lock.
type idPart struct {
	mu    sync.RWMutex
	words []uint32
}

// span is a range of adjacent segments.
type span struct {
	segments []*segment
	events   uint64
	last     uint64 // last offset
}

// newIDWindow returns an empty window that covers the given number of recent events.
func newIDWindow(events uint64) *idWindow { return &idWindow{window: events} }

// wordOf packs the 24 hash bits after the partition bits, and the slot of a span, into one word.
func wordOf(hash uint64, slot uint8) uint32 { return uint32(hash<<windowBits>>40)<<8 | uint32(slot) }

// candidates appends the segments that may contain an ID, oldest first. A miss touches two cache lines.
func (w *idWindow) candidates(hash uint64, dst []*segment) []*segment {
	var scratch [8]uint8
	slots := w.parts[hash>>(64-windowBits)].slots(wordOf(hash, 0), scratch[:0])
	if len(slots) == 0 {
		return dst
	}
	w.mu.RLock()
	defer w.mu.RUnlock()
	slices.Sort(slots)
	for i, slot := range slots {
		if i == 0 || slots[i-1] != slot {
			dst = append(dst, w.spans[slot].segments...)
		}
	}
	return dst
}

// slots appends the slots of all words that differ from word only in their slot.
func (p *idPart) slots(word uint32, dst []uint8) []uint8 {
	p.mu.RLock()
	defer p.mu.RUnlock()
	n := len(p.words)
	i := int(uint64(word) * uint64(n) >> 32)
	for i > 0 && p.words[i-1] >= word {
		i--
	}
	for ; i < n && p.words[i]>>8 <= word>>8; i++ {
		if p.words[i]>>8 == word>>8 {
			dst = append(dst, uint8(p.words[i]))
		}
	}
	return dst
}

// segmentHashes is a segment with the sorted hashes of its IDs.
type segmentHashes struct {
	segment *segment
	hashes  []uint64
}

// add inserts the IDs of segments and removes those that have left the window. It rewrites the whole window, so adding
// several segments at once is cheaper than adding them one by one. Segments must be added in order. A segment that is
// added again must have no new IDs.
func (w *idWindow) add(all ...segmentHashes) {
	all = slices.DeleteFunc(all, func(h segmentHashes) bool { return w.replace(h.segment) })
	if len(all) == 0 {
		return
	}
	slots := make([]uint8, len(all))
	for i, h := range all {
		slots[i] = w.join(h.segment)
	}
	dead := w.retire(all[len(all)-1].segment)
	var words, more []uint32
	for part := range w.parts {
		words = words[:0]
		for i := range all {
			more = all[i].takePart(more[:0], part, slots[i])
			words = mergeWords(words, more)
		}
		w.parts[part].merge(words, dead)
	}
}

// takePart removes the hashes of one part from the front of h and appends them to dst as words.
func (h *segmentHashes) takePart(dst []uint32, part int, slot uint8) []uint32 {
	n := 0
	for n < len(h.hashes) && int(h.hashes[n]>>(64-windowBits)) == part {
		dst = append(dst, wordOf(h.hashes[n], slot))
		n++
	}
	h.hashes = h.hashes[n:]
	return dst
}

// replace makes the window refer to s instead of an earlier version of the same segment. It returns false if the window
// does not contain that segment.
func (w *idWindow) replace(s *segment) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, slot := range w.order {
		in := w.spans[slot].segments
		if i := slices.IndexFunc(in, func(o *segment) bool { return o.Segment == s.Segment }); i >= 0 {
			w.spans[slot].segments = slices.Clone(in)
			w.spans[slot].segments[i] = s
			return true
		}
	}
	return false
}

// join assigns a segment to the newest span if that is still small, or else to a new one, and returns the slot.
func (w *idWindow) join(s *segment) uint8 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.order); n > 0 {
		if last := &w.spans[w.order[n-1]]; last.events+s.Events <= w.window/windowShare && (n >= windowSpans || len(last.segments) < w.maxSegments()) {
			last.segments = append(last.segments, s)
			last.events, last.last = last.events+s.Events, max(last.last, s.LastOffset)
			return w.order[n-1]
		}
	}
	slot := w.free()
	w.spans[slot] = span{segments: []*segment{s}, events: s.Events, last: s.LastOffset}
	w.order = append(w.order, slot)
	return slot
}

// maxSegments returns the maximum number of segments in a span.
func (w *idWindow) maxSegments() int {
	all := 0
	for _, slot := range w.order {
		all += len(w.spans[slot].segments)
	}
	return max(maxSpanSegments, all/spanSegmentDivisor)
}

// free returns the slot for a new span. Slots are used in a cycle.
func (w *idWindow) free() uint8 {
	if len(w.order) == 0 {
		return 0
	}
	return w.order[len(w.order)-1] + 1
}

// retire frees the spans whose events have all left the window and returns their slots, or nil if there are none.
func (w *idWindow) retire(newest *segment) *[windowSlots]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var dead *[windowSlots]bool
	for len(w.order) > 1 && w.spans[w.order[0]].last+w.window <= newest.LastOffset {
		if dead == nil {
			dead = new([windowSlots]bool)
		}
		dead[w.order[0]] = true
		w.spans[w.order[0]] = span{}
		w.order = w.order[1:]
	}
	return dead
}

// merge adds sorted words to the part and removes the words of retired slots.
func (p *idPart) merge(more []uint32, dead *[windowSlots]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if dead != nil {
		p.words = slices.DeleteFunc(p.words, func(w uint32) bool { return dead[uint8(w)] })
	}
	if n := len(p.words) + len(more); n > cap(p.words) {
		p.words = append(make([]uint32, 0, n+n/8), p.words...)
	}
	p.words = mergeWords(p.words, more)
}

// mergeWords merges the sorted slice more into the sorted slice words and returns the result. Both hold ID window
// entries; see wordOf. It works from the back, and shifts the existing elements between two insertion points with a
// single copy, because more is usually much shorter.
func mergeWords(words, more []uint32) []uint32 {
	end := len(words)
	words = append(words, more...)
	for j := len(more) - 1; j >= 0; j-- {
		at, _ := slices.BinarySearch(words[:end], more[j])
		copy(words[at+j+1:], words[at:end])
		words[at+j] = more[j]
		end = at
	}
	return words
}

// bytes returns the window's memory use.
func (w *idWindow) bytes() (n int64) {
	for i := range w.parts {
		p := &w.parts[i]
		p.mu.RLock()
		n += int64(cap(p.words)) * 4
		p.mu.RUnlock()
	}
	return n
}
