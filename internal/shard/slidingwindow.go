package shard

// slidingWindow holds the newest items of a sequence in one reusable array. An item's position in the sequence does
// not change when earlier items are dropped.
type slidingWindow[T any] struct {
	base  uint64 // the position of items[0]
	items []T
}

// end returns the position of the next item.
func (w *slidingWindow[T]) end() uint64 { return w.base + uint64(len(w.items)) }

// push appends items.
func (w *slidingWindow[T]) push(items ...T) { w.items = append(w.items, items...) }

// from returns the items from a position on. They are valid until the window changes.
func (w *slidingWindow[T]) from(position uint64) []T { return w.items[position-w.base:] }

// truncate drops the items from a position on.
func (w *slidingWindow[T]) truncate(position uint64) { w.items = w.items[:position-w.base] }

// dropBefore drops the items before a position. It moves the others only when that frees half of the array.
func (w *slidingWindow[T]) dropBefore(position uint64) {
	if kept := w.from(position); len(kept) <= len(w.items)/2 {
		w.items = append(w.items[:0], kept...)
		w.base = position
	}
}
