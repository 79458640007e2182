package timers

import (
	"cmp"
	"slices"
)

// entry identifies a timer by its due time in Unix nanoseconds and the offset of its set event.
type entry struct {
	due    int64
	offset uint64
}

// compare orders entries by due time, then by offset.
func (e entry) compare(o entry) int {
	if e.due != o.due {
		return cmp.Compare(e.due, o.due)
	}
	return cmp.Compare(e.offset, o.offset)
}

// before reports whether e precedes o.
func (e entry) before(o entry) bool { return e.compare(o) < 0 }

// queue is a binary min-heap. It does not use container/heap, which would allocate for every entry.
type queue []entry

// push adds an entry.
func (q *queue) push(e entry) {
	h := append(*q, e)
	for i := len(h) - 1; i > 0 && h[i].before(h[(i-1)/2]); i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
	*q = h
}

// pop removes and returns the first entry.
func (q *queue) pop() entry {
	first, h := (*q)[0], (*q)[:len(*q)-1]
	(*q)[0] = (*q)[len(h)]
	for i := 0; ; {
		child := 2*i + 1
		if child+1 < len(h) && h[child+1].before(h[child]) {
			child++
		}
		if child >= len(h) || !h[child].before(h[i]) {
			break
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
	*q = h
	return first
}

// sort sorts the entries. The result is still a heap, and so is any prefix of it.
func (q queue) sort() { slices.SortFunc(q, entry.compare) }

// truncate removes the entries from a point on. The queue must be sorted.
func (q *queue) truncate(from entry) {
	n, _ := slices.BinarySearchFunc(*q, from, entry.compare)
	*q = (*q)[:n]
}
