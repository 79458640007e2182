package shard

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// fillTail fills the batch from entries in the tail cache, for any scope. It returns true if the reader has caught up.
func (r *reader) fillTail(es []tailEntry) (bool, error) {
	r.dropPostings()
	for _, e := range es {
		if r.full() {
			return false, nil
		}
		if e.first > r.end {
			break
		}
		if err := r.walk(e.data, false); err != nil {
			return false, err
		}
	}
	return r.next > r.end, nil
}

// fillLog fills the batch by scanning entries on disk, through the one that contains offset to. It returns true if the
// reader has caught up.
func (r *reader) fillLog(to uint64) (bool, error) {
	loc, err := r.s.ix.LocateNear(r.next, false)
	for i := loc.Entry; err == nil && r.next <= to && !r.full(); i++ {
		var e seglog.Entry
		if e, err = r.file().Entry(i); err != nil {
			break
		}
		if e.Type != seglog.TypeRecords {
			continue
		}
		err = r.walk(e.Data, true)
	}
	if isRemovedError(err) {
		r.next, err = to+1, nil // the rest of the range was removed
	}
	return r.next > r.end, err
}

// walk examines one entry's events, starting at r.next. It consumes the whole entry, so that the next call starts at
// the next entry, unless the limit ends the read first.
func (r *reader) walk(data []byte, copied bool) error {
	w := seglog.WalkRecords(data)
	v := &r.view
	for startsCommit := true; w.Next(); {
		kind := event.Kind(w.Kind())
		if kind.Base() != event.KindEvent {
			continue
		}
		if err := eventwire.ViewRecorded(w.Payload(), v); err != nil {
			return err
		}
		if startsCommit && v.Offset > r.commit.offset {
			r.commit.offset = 0
		}
		if startsCommit = kind.EndsCommit(); v.Offset < r.next {
			continue
		}
		if r.limitReached() {
			return nil
		}
		if err := r.consider(w.Payload(), v, copied); err != nil {
			return err
		}
	}
	return w.Err()
}

// fillBackwards fills the batch by scanning entries from newest to oldest. It returns true at the start of the log.
func (r *reader) fillBackwards() (bool, error) {
	bottom := max(r.s.removed.load().Offset, 1)
	for r.next > bottom && !r.full() {
		loc, err := r.s.ix.LocateNear(r.next-1, true)
		if isRemovedError(err) {
			r.next = bottom
			break
		}
		if err != nil {
			return false, err
		}
		data, err := r.entry(loc.Entry)
		if err != nil {
			return false, err
		}
		if err := r.walkBackwards(data); err != nil {
			return false, err
		}
	}
	return r.next <= bottom, nil
}

// entry returns the data of the entry at index i, from the tail cache or from disk.
func (r *reader) entry(i uint64) ([]byte, error) {
	if data, ok := r.s.tail.entry(i); ok {
		return data, nil
	}
	e, err := r.file().Entry(i)
	return e.Data, err
}

// walkBackwards examines one entry's events below r.next, newest first.
func (r *reader) walkBackwards(data []byte) error {
	var payloads [][]byte
	v := &r.view
	w := seglog.WalkRecords(data)
	for w.Next() {
		if event.Kind(w.Kind()).Base() == event.KindEvent {
			payloads = append(payloads, w.Payload())
		}
	}
	if w.Err() != nil {
		return w.Err()
	}
	for _, p := range slices.Backward(payloads) {
		if err := eventwire.ViewRecorded(p, v); err != nil {
			return err
		}
		if v.Offset >= r.next {
			continue
		}
		if r.limitReached() {
			return nil
		}
		if err := r.consider(p, v, true); err != nil {
			return err
		}
	}
	return nil
}
