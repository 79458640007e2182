package shard

import (
	"slices"
	"strconv"
	"sync"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// A stream ends with an event of type gesta.deleted, and whatever comes behind that is refused, unless it knows of the
// end. So each append asks whether its stream's newest event is one, and nearly always it is not. The answer must cost
// next to nothing: where the log has such events is kept for stretches of it, in memory, and read from the index when a
// stretch is first asked about.

const (
	// stretch is how many offsets are kept together.
	stretch = 1 << 16
	// mostEndings bounds the offsets that are kept, at 4 bytes each.
	mostEndings = 1 << 20
	// mostViews is how many events are looked at one by one to know a stretch. All of them take a tenth of a second, for
	// which every append would wait.
	mostViews = 1 << 10
)

// endings tells where deletions are in the log. It is safe for concurrent use.
type endings struct {
	mu    sync.Mutex
	parts map[uint64]*endingsIn
	n     int
}

// endingsIn are the deletions of one stretch, ascending, counted from its beginning. It is whole when none can be
// missing.
type endingsIn struct {
	at    []uint32
	whole bool
}

// add takes in events as they are applied. A stretch is known from its first event on.
func (e *endings) add(events []index.Event) {
	for i := range events {
		offset := events[i].Offset
		deletes := string(events[i].Type) == event.Tombstone
		if !deletes && offset%stretch > 0 {
			continue // as nearly always
		}
		e.mu.Lock()
		if offset%stretch == 0 {
			e.put(offset/stretch, &endingsIn{whole: true})
		}
		if p := e.parts[offset/stretch]; p != nil && deletes {
			e.n += p.add(uint32(offset % stretch))
		}
		e.mu.Unlock()
	}
}

// add returns how many it has added.
func (p *endingsIn) add(at uint32) int {
	i, known := slices.BinarySearch(p.at, at)
	if known {
		return 0
	}
	p.at = slices.Insert(p.at, i, at)
	return 1
}

// put keeps a stretch, and forgets others when there are too many deletions; with the lock held.
func (e *endings) put(number uint64, p *endingsIn) {
	if e.parts == nil {
		e.parts = map[uint64]*endingsIn{}
	}
	if old := e.parts[number]; old != nil {
		e.n -= len(old.at)
	}
	for other, old := range e.parts {
		if e.n <= mostEndings {
			break
		}
		e.n -= len(old.at)
		delete(e.parts, other)
	}
	e.parts[number] = p
	e.n += len(p.at)
}

// at reports whether the event at an offset is a deletion; known is false when its stretch must be read first.
func (e *endings) at(offset uint64) (deleted, known bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.parts[offset/stretch]
	if p == nil || !p.whole {
		return false, false
	}
	_, deleted = slices.BinarySearch(p.at, uint32(offset%stretch))
	return deleted, true
}

// learnEndings finds out whether the newest events of a task's streams are deletions. The task keeps the answers: others
// may push the stretches out of memory before it is judged.
func (r *resolver) learnEndings(t *task) error {
	t.deletes = slices.Grow(t.delete1[:0], len(t.heads))
	for i, h := range t.heads {
		deletes := false
		if h.Offset > 0 && !t.call.Commit.MayFollowDeletion(i) {
			var err error
			if deletes, err = r.deletes(h.Offset); err == nil && deletes {
				deletes, err = r.ends(h.Offset)
			}
			if err != nil {
				return err
			}
		}
		t.deletes = append(t.deletes, deletes)
	}
	return nil
}

// deletes reports whether the event at an offset is a deletion: by its stretch, or by a look at the event where that is
// not kept.
func (r *resolver) deletes(offset uint64) (bool, error) {
	deletes, known := r.endings.at(offset)
	if known {
		return deletes, nil
	}
	if p := r.endings.begin(offset / stretch); p != nil {
		if err := r.readStretch(p, offset/stretch); err != nil {
			r.endings.drop(p, offset/stretch)
			return false, err
		}
		if deletes, known = r.endings.at(offset); known {
			return deletes, nil
		}
	}
	return r.isDeletion(offset)
}

// ends reports whether a deletion ends its stream: one that removes what was before it does not.
func (r *resolver) ends(offset uint64) (bool, error) {
	v, err := r.view(offset)
	if errs.CodeOf(err) == errs.Corrupt || isGone(err) {
		return true, nil
	}
	return err == nil && !event.RemovesHistory(v.Event), err
}

// isDeletion reads an event. A damaged one is none: what needs that event says so, and this does not.
func (r *resolver) isDeletion(offset uint64) (bool, error) {
	v, err := r.view(offset)
	if errs.CodeOf(err) == errs.Corrupt || isGone(err) {
		return false, nil
	}
	return err == nil && string(v.Type) == event.Tombstone, err
}

// readStretch asks the index for the deletions of a stretch. What is applied meanwhile is added by who applies it. Where
// the index lists too few types, the stretch does not get whole.
func (r *resolver) readStretch(p *endingsIn, number uint64) error {
	first, last := max(number*stretch, 1), (number+1)*stretch-1
	find := r.ix.Find(index.Query{Types: [][]byte{[]byte(event.Tombstone)}}, first, false)
	var at [64]index.Posting
	viewed := uint64(0)
	for more := true; more; more = more && first <= last {
		n, rest, err := find.Next(at[:])
		if err != nil {
			return err
		}
		more = rest
		for _, posting := range at[:n] {
			if posting.Offset <= last {
				r.endings.found(p, posting.Offset)
			}
		}
		// Where most events are meant, or their types were not listed, each is looked at.
		if whole := min(find.Whole(), last); n == 0 && first <= whole {
			if viewed += whole + 1 - first; viewed > mostViews {
				return nil
			}
			for ; first <= whole; first++ {
				if deletes, err := r.isDeletion(first); err != nil {
					return err
				} else if deletes {
					r.endings.found(p, first)
				}
			}
		}
		first = max(first, find.At())
	}
	r.endings.mu.Lock()
	p.whole = true
	r.endings.mu.Unlock()
	return nil
}

// begin returns a stretch that is to be read; nil when another look-up reads it or has given up, or there is no room.
func (e *endings) begin(number uint64) *endingsIn {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.parts[number] != nil || e.n >= mostEndings {
		return nil
	}
	p := &endingsIn{}
	e.put(number, p)
	return p
}

// drop forgets a stretch that could not be read.
func (e *endings) drop(p *endingsIn, number uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.parts[number] == p {
		e.n -= len(p.at)
		delete(e.parts, number)
	}
}

func (e *endings) found(p *endingsIn, offset uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n := p.add(uint32(offset % stretch)); e.parts[offset/stretch] == p {
		e.n += n
	}
}

// ended finds a stream of a task that was deleted; -1: none was. unknown: its stretch must be read first.
func (c *Core) ended(t *task) (stream int, unknown bool) {
	for i := range t.call.Commit.Streams {
		if t.ends[i].revision == 0 || t.call.Commit.MayFollowDeletion(i) {
			continue
		}
		deleted, known := c.endsAt(t, i)
		if !known {
			return -1, true
		}
		if deleted {
			return i, false
		}
	}
	return -1, false
}

// endsAt reports whether the newest event of a task's stream is a deletion.
func (c *Core) endsAt(t *task, i int) (deleted, known bool) {
	switch e := &t.ends[i]; e.offset {
	case 0:
		return e.deleted, true
	case t.heads[i].Offset:
		return t.deletes[i], true
	default:
		deleted, known = c.endings.at(e.offset)
		return deleted, known && !deleted // what kind of deletion it is must be read
	}
}

func errEnded(s *event.Append, revision uint64) error {
	return errs.New(errs.Gone, "%s/%s was deleted at revision %d; it accepts no more events unless an attached handler allows recreating it", s.Topic, s.Key, revision).
		With("topic", string(s.Topic)).With("key", string(s.Key)).With("revision", strconv.FormatUint(revision, 10))
}
