package index

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// sortItem is a stream or an ID being sorted. For a stream, key is the first 8 bytes after the common prefix, so few
// comparisons read the full key. For an ID, key is its hash and value its offset.
type sortItem struct{ key, value uint64 }

// sortedStreams returns the streams sorted by topic, in the order of b.topics, and then by key.
func (b *builder) sortedStreams() []uint32 {
	t := b.t
	of := make([][]sortItem, len(t.topics))
	for i := range of {
		of[i] = make([]sortItem, 0, t.topics[i].streams)
	}
	for i := range t.streams.len() {
		topic := t.streams.at(i).topic
		of[topic] = append(of[topic], sortItem{value: uint64(i)})
	}
	sorted := make([]uint32, 0, t.streams.len())
	for _, topic := range b.topics {
		for _, k := range t.sortKeys(of[topic]) {
			sorted = append(sorted, uint32(k.value))
		}
	}
	return sorted
}

// sortKeys sorts streams of one topic by key. The value of each item is a stream's position in t.streams.
func (t *table) sortKeys(keys []sortItem) []sortItem {
	if len(keys) < 2 {
		return keys
	}
	first := t.key(t.streams.at(uint32(keys[0].value)))
	shared := len(first)
	for _, k := range keys[1:] {
		shared = commonPrefix(first[:shared], t.key(t.streams.at(uint32(k.value))))
	}
	for i := range keys {
		keys[i].key = prefix64(t.key(t.streams.at(uint32(keys[i].value)))[shared:])
	}
	keys = radixSort(keys)
	for at := 0; at < len(keys); {
		end := at + 1
		for end < len(keys) && keys[end].key == keys[at].key {
			end++
		}
		slices.SortFunc(keys[at:end], func(x, y sortItem) int {
			return bytes.Compare(t.key(t.streams.at(uint32(x.value))), t.key(t.streams.at(uint32(y.value))))
		})
		at = end
	}
	return keys
}

const (
	digitBits = 11
	digits    = 1 << digitBits
	// minRadixKeys is the size below which a comparison sort is faster than a radix sort.
	minRadixKeys = 1024
)

// radixSort sorts stably by key, with one pass for each digit that varies. It returns keys or another slice of the same
// length.
func radixSort(keys []sortItem) []sortItem {
	if len(keys) < minRadixKeys {
		slices.SortStableFunc(keys, func(x, y sortItem) int { return compare(x.key, y.key) })
		return keys
	}
	var differ uint64
	for _, k := range keys {
		differ |= k.key ^ keys[0].key
	}
	var other []sortItem
	for shift := 0; shift < 64; shift += digitBits {
		if differ>>shift&(digits-1) == 0 {
			continue
		}
		if other == nil {
			other = make([]sortItem, len(keys))
		}
		var next [digits]uint32
		for _, k := range keys {
			next[k.key>>shift&(digits-1)]++
		}
		at := uint32(0)
		for i, n := range next {
			next[i], at = at, at+n
		}
		for _, k := range keys {
			digit := k.key >> shift & (digits - 1)
			other[next[digit]] = k
			next[digit]++
		}
		keys, other = other, keys
	}
	return keys
}

// prefix64 returns the first 8 bytes of b, padded with zeros, as a number that sorts like them.
func prefix64(b []byte) uint64 {
	var p [8]byte
	copy(p[:], b)
	return binary.BigEndian.Uint64(p[:])
}

// ids returns the table's IDs, sorted by hash.
func (b *builder) ids() []sortItem {
	t := b.t
	all := make([]sortItem, 0, t.rows.len()+t.commands.len())
	for i := range t.rows.len() {
		r := t.rows.at(i)
		all = append(all, sortItem{r.hash, t.base + uint64(r.offset)})
	}
	for i := range t.commands.len() {
		c := t.commands.at(i)
		all = append(all, sortItem{c.hash, c.offset})
	}
	return radixSort(all)
}
