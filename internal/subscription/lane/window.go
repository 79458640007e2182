package lane

import "github.com/gesta-db/gesta/internal/subscription"

// window buffers the events that a lane has read from the log and that its checkpoint has not passed yet. It selects
// the events to deliver next and determines how far the checkpoint may advance. It belongs to a Core, for one epoch.
type window struct {
	items   []*item // in log order
	bytes   int     // total size of items
	read    uint64  // the offset up to which the log has been scanned
	streams map[subscription.HoldKey]*stream
	scan    uint64 // numbers the scans of the items
	units   uint64 // the last unit number
	// notDue is the number of leading items that pick can skip. It is valid during one call of scheduler.deliver, in which
	// no item becomes due.
	notDue int

	started  bool                // the log reader has reported its first result
	outdated bool                // the events must be read again
	awaited  *AwaitedTransaction // nil unless the log reader withholds an incomplete unit
	// outOfMemory is set while the node's memory budget keeps the log reader from adding events.
	outOfMemory bool
}

// newWindow returns an empty window that begins at a checkpoint.
func newWindow(at *subscription.Checkpoint) window {
	w := window{read: at.Position.Offset, streams: map[subscription.HoldKey]*stream{}}
	for p, h := range at.Holds {
		if p.EventRevision == 0 {
			s := w.stream(p)
			s.held, s.failing = true, h.Attempts > 0
		}
	}
	return w
}

// item is an event that has been read from the log.
type item struct {
	event  *subscription.Event
	stream *stream
	unit   uint64 // equal for the items that are delivered together; 0 in a replay
	read   int64  // when the item was added to the window, in Unix milliseconds
	state  itemState
	lost   bool // a delivery that began with this item has lost its connection
}

// itemState is the delivery state of an item.
type itemState uint8

const (
	itemWaiting itemState = iota
	itemInFlight
	itemDone // delivered, skipped or parked individually
)

// offset returns the offset of the event in its shard. It is 0 for an initial definition, which precedes all other
// events wherever it is in the log.
func (it *item) offset() uint64 {
	if it.event.Initial {
		return 0
	}
	return it.event.View.Offset
}

// key returns the key that identifies the event.
func (it *item) key() subscription.HoldKey { return it.stream.key.Event(it.event.View.Revision) }

// stream is the state of a stream that has a hold or has events in the window.
type stream struct {
	key      subscription.HoldKey
	held     bool   // the stream has a hold, so its events are delivered by a replay instead of from the window
	failing  bool   // an event has failed on its own, and none has succeeded since
	passed   uint64 // offset of the last event that the position passed while the stream was held
	deleted  uint64 // offset of the last tombstone that was read; see unparkIfDeleted
	items    int    // number of events in the window
	inFlight int    // number of events in flight
	failed   uint64 // sequence number of the last failure of a single event
	scanned  uint64 // the last scan that found an event that blocks the stream's later events
}

// stream returns the state of a stream, creating it if necessary.
func (w *window) stream(p subscription.HoldKey) *stream {
	s := w.streams[p]
	if s == nil {
		s = &stream{key: p}
		w.streams[p] = s
	}
	return s
}

// forget drops the state of a stream that has no buffered events and no hold.
func (w *window) forget(s *stream) {
	if s.items == 0 && !s.held && s.inFlight == 0 {
		delete(w.streams, s.key)
	}
}

// edge returns the highest offset to which the checkpoint may advance from its current offset, and the number of items
// up to it. No other function computes this. The checkpoint stops before the first incomplete event of a stream without
// a hold. If sent is true, in-flight events count as complete.
func (w *window) edge(checkpoint uint64, sent bool) (passed int, offset uint64) {
	for i, it := range w.items {
		if it.state != itemDone && !it.stream.held && (!sent || it.state != itemInFlight) {
			return i, max(it.offset(), checkpoint+1) - 1
		}
	}
	return len(w.items), max(w.read, checkpoint)
}

// ahead returns the offsets beyond the edge that are complete or in flight: those in the window from index n, and those
// in loaded, the checkpoint's Checkpoint.Ahead, that have not been read again yet.
func (w *window) ahead(n int, loaded []uint64) (offsets []uint64) {
	for _, it := range w.items[n:] {
		if it.state != itemWaiting && !it.event.Initial {
			offsets = append(offsets, it.offset())
		}
	}
	for _, o := range loaded {
		if o > w.read {
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// pick selects the next batch from the window. It preserves the order of each stream, and omits streams that have a
// hold or an event in flight. The batch exceeds its limits if that is necessary to complete its last unit. Failing
// streams are omitted too unless mayRetry is set.
func (w *window) pick(size, maxBytes int, mayRetry bool) (picked []*item) {
	bytes := 0
	for _, it := range w.items[w.notDue:] {
		mayEnd := len(picked) > 0 && it.unit != picked[len(picked)-1].unit
		if mayEnd && len(picked) >= size {
			break
		}
		if !it.due() || it.stream.failing && !mayRetry {
			if len(picked) == 0 {
				w.notDue++
			}
			continue
		}
		if bytes += len(it.event.Recorded); mayEnd && bytes > maxBytes {
			break
		}
		picked = append(picked, it)
	}
	return picked
}

// due reports whether an event can be sent now, together with the earlier events of its stream that this scan selected.
func (it *item) due() bool {
	s := it.stream
	return it.state == itemWaiting && !s.held && s.inFlight == 0
}

// pickProbe selects one event from the stream that failed least recently, to provide evidence about a failure. While
// there is a suspect, only streams that have not failed since their last success qualify. If the selection skips no
// earlier event, the probe includes the event's whole unit, so that an outage does not split a unit.
func (w *window) pickProbe(hasSuspect, mayRetry bool) []*item {
	var best *item
	first := 0
	for i, it := range w.items {
		s := it.stream
		if s.scanned == w.scan || !it.due() || s.failing && !mayRetry {
			continue
		}
		s.scanned = w.scan
		if best == nil {
			first = i
		}
		if best == nil || s.failed < best.stream.failed {
			best = it
		}
		if s.failed == 0 {
			break
		}
	}
	if best == nil || best.stream.failed != 0 && hasSuspect {
		return nil
	}
	if best == w.items[first] {
		return w.pickUnit(first)
	}
	return []*item{best}
}

// drop removes the first n items.
func (w *window) drop(n int) {
	for _, it := range w.items[:n] {
		it.stream.items--
		w.bytes -= len(it.event.Recorded)
		w.forget(it.stream)
	}
	clear(w.items[:n])
	w.items = w.items[n:]
}
