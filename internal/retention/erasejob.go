package retention

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// Erasures are removed in two steps. At once, no reader is given the events any more. When their ids need not be remembered, files are rewritten. What is to be
// done stands in the log, see event.Erasures; a leader begins behind the place up to which all is done.

const (
	// mostSelected is how many events are removed at once.
	mostSelected = 1 << 20
	// mostOpen bounds the erasures of a shard that are not done: they are in memory.
	mostOpen = 100_000
	// mostNoted is how many erasures one commit says something of.
	mostNoted = 256
)

// erasing is the job of one shard, in one term.
type erasing struct {
	w       *Worker
	begun   bool
	open    map[string]*event.Erasure // what is not done, by its name
	stands  map[string]uint64         // the revisions at which the log has those
	through event.Point               // up to where the log's erasures are known
	newest  uint64                    // the offset of the newest of them
	done    uint64                    // the offset up to which the log says that all are done
	erased  time.Time                 // when files were last told to follow

	count   atomic.Int64 // of open
	mu      sync.Mutex
	removed uint64        // up to this offset, no reader is given what was to go
	changed chan struct{} // closed when that has changed
}

func beginErasing(w *Worker) func(context.Context) error {
	w.erasing = &erasing{w: w, open: map[string]*event.Erasure{}, stands: map[string]uint64{}, changed: make(chan struct{})}
	return w.erasing.run
}

func (e *erasing) run(ctx context.Context) error {
	for {
		if err := e.learn(ctx); err != nil {
			return err
		}
		if err := e.locate(ctx); err != nil {
			return err
		}
		hide, erase, err := e.now()
		if err != nil {
			return err
		}
		if len(hide)+len(erase) == 0 {
			break
		}
		if err := e.remove(ctx, hide, false); err != nil {
			return err
		}
		if err := e.remove(ctx, erase, true); err != nil {
			return err
		}
	}
	e.tell()
	if err := e.noteDone(ctx); err != nil {
		return err
	}
	return e.end(ctx)
}

// now is what is due and need not wait for others to be gathered. Readers are given nothing of what waits.
func (e *erasing) now() (hide, erase []*event.Erasure, err error) {
	if hide, erase = e.due(); len(erase) == 0 || e.erased.IsZero() {
		return hide, erase, nil
	}
	portions, err := e.w.Shard.Portions()
	if err != nil || e.w.Clock.Now().Sub(e.erased) >= pause(e.w.crowd(portions)) {
		return hide, erase, err
	}
	for _, one := range erase {
		if !one.Removed {
			hide = append(hide, one)
		}
	}
	return hide, nil, nil
}

// end ends a segment whose removals files have waited for long enough: they follow them when it is sealed. A deletion may stand in the way of an erasure before it.
func (e *erasing) end(ctx context.Context) error {
	waits, erases := e.w.Shard.RemovalOpen()
	if !waits {
		return nil
	}
	portions, err := e.w.Shard.Portions()
	if err != nil || len(portions) == 0 {
		return err
	}
	now := e.w.Clock.Now()
	open := &portions[len(portions)-1]
	old := open.Begins > 0 && now.Sub(time.Unix(0, open.Begins)) >= longestOpen
	if open.Sealed || !old && !(erases && now.Sub(e.erased) >= max(pause(e.w.crowd(portions)), leastPause)) {
		return nil
	}
	e.erased = now
	return e.w.Shard.Remove(ctx, nothing)
}

// locate finds the tombstones that were written together with the wish to have removed what is before them.
func (e *erasing) locate(ctx context.Context) error {
	for name, one := range e.open {
		if one.End > 0 {
			continue
		}
		found, err := e.w.one(ctx, event.ReadSpec{Topic: []byte(one.Topic), Key: []byte(one.Key), From: event.Point{Kind: event.AtID, ID: []byte(one.Tombstone)}})
		if err != nil && errs.CodeOf(err) != errs.NotFound {
			return err
		}
		if found == nil { // it went with its topic
			e.drop(name)
			continue
		}
		one.End, one.Offset, one.Requested = found.Revision, found.Offset, found.RecordedTime
		extent, err := e.w.Shard.Extent(shard.Span{Topic: []byte(one.Topic), Key: []byte(one.Key), First: one.First, End: one.End})
		if err != nil {
			return err
		}
		one.Events, one.Since, one.Due = extent.Events, extent.First, sooner(one.Due, e.w.dueAfter(one.Requested, extent.Last))
	}
	return nil
}

// due is what no reader may be given any more, and of what files must be rewritten now.
func (e *erasing) due() (hide, erase []*event.Erasure) {
	now := e.w.Clock.Now()
	for _, name := range slices.Sorted(maps.Keys(e.open)) {
		switch one := e.open[name]; {
		case !one.Due.IsZero() && !one.Due.After(now):
			erase = append(erase, one)
		case !one.Removed:
			hide = append(hide, one)
		}
	}
	return hide, erase
}

// learn reads what was asked for since the last round.
func (e *erasing) learn(ctx context.Context) error {
	if !e.begun {
		if err := e.findDone(ctx); err != nil {
			return err
		}
		e.begun = true
	}
	r, err := e.w.Log.Read(ctx, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: e.through, TellEnd: true})
	if errs.CodeOf(err) == errs.Trimmed {
		e.through = event.Point{Kind: event.Start} // what is gone was written again
		return e.learn(ctx)
	}
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		batch, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, b := range batch.Events {
			if err := e.take(b); err != nil {
				return err
			}
		}
		e.through = event.Point{Kind: event.AtPosition, Position: batch.Position}
	}
}

// take takes in a change of an erasure.
func (e *erasing) take(recorded []byte) error {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil || r.Key == "" {
		return err
	}
	one, err := event.ParseErasure(r.Key, r.Data)
	if err != nil {
		return err
	}
	if one.Offset == 0 { // of the tombstone that was written with it
		one.Offset = r.Offset - 1
	}
	if was := e.open[one.Name()]; was != nil && one.Removal == 0 {
		one.Due = sooner(one.Due, was.Due)
	}
	e.newest = max(e.newest, r.Offset)
	if e.open[one.Name()], e.stands[one.Name()] = &one, r.Revision; one.Removed && (one.Due.IsZero() || one.Removal > 0) {
		e.drop(one.Name())
	}
	e.count.Store(int64(len(e.open)))
	return nil
}

func (e *erasing) drop(name string) {
	delete(e.open, name)
	delete(e.stands, name)
	e.count.Store(int64(len(e.open)))
}

// remove removes what erasures name, and notes that. With erase, files must lose it soon.
func (e *erasing) remove(ctx context.Context, all []*event.Erasure, erase bool) error {
	if len(all) == 0 {
		return nil
	}
	s := e.w.Shard
	x := shard.Selection{Hold: !erase}
	flush := func() error {
		if x.Len() == 0 {
			return nil
		}
		err := s.RemoveSelected(ctx, &x, erase)
		x = shard.Selection{Hold: !erase}
		return err
	}
	for _, one := range all {
		p := shard.Span{Topic: []byte(one.Topic), Key: []byte(one.Key), First: one.First, End: one.End, ID: []byte(one.Event)}
		for p.First < p.End {
			var err error
			if p.First, err = s.SelectSpan(&x, p, mostSelected); err == nil && x.Len() >= mostSelected {
				err = flush()
			}
			if err != nil {
				return err
			}
		}
	}
	if err := flush(); err != nil {
		return err
	}
	if erase {
		e.erased = e.w.Clock.Now()
	}
	for _, one := range all {
		if one.Removed = true; erase {
			one.Removal = max(s.Removed(), 1)
		}
	}
	return e.note(ctx, all)
}

// note writes how far erasures have come. Where somebody has wished for more meanwhile, that stands, and is learned next.
func (e *erasing) note(ctx context.Context, all []*event.Erasure) error {
	for some := range slices.Chunk(all, mostNoted) {
		err := e.noteAtOnce(ctx, some)
		switch code := errs.CodeOf(err); {
		case len(some) > 1 && (code == errs.Conflict || code == errs.TooLarge): // names can be long
			half := len(some) / 2
			if err = e.note(ctx, some[:half]); err == nil {
				err = e.note(ctx, some[half:])
			}
		case code == errs.Conflict:
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *erasing) noteAtOnce(ctx context.Context, some []*event.Erasure) error {
	var c *event.Commit
	for _, one := range some {
		next := event.NewErasure(newID(), one)
		next.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: e.stands[one.Name()]}
		if c == nil {
			c = next
		} else {
			c.With(next)
		}
	}
	_, err := e.w.Log.Append(ctx, c)
	return err
}

func newID() string { return rand.Text() }

// findDone reads up to where all erasures are done.
func (e *erasing) findDone(ctx context.Context) error {
	_, at, err := e.w.Log.Head(ctx, []byte(event.Erasures), nil)
	if err != nil {
		return err
	}
	newest, err := e.w.newest(ctx, event.Erasures, "")
	if err != nil || newest == nil {
		return err
	}
	if at.Offset, err = strconv.ParseUint(string(newest.Data), 10, 64); err != nil {
		return errs.New(errs.Corrupt, "cannot decode erasure checkpoint: %w", err)
	}
	e.done, e.newest = at.Offset, at.Offset
	e.through = event.Point{Kind: event.AtPosition, Position: at}
	return nil
}

func (e *erasing) full() bool { return e.count.Load() >= mostOpen }

// noteDone writes up to where all are done, so that the next leader need not read them.
func (e *erasing) noteDone(ctx context.Context) error {
	if len(e.open) > 0 || e.newest == e.done {
		return nil
	}
	_, err := e.w.Log.Append(ctx, event.NewSystem(event.Erasures, "", event.Expect{},
		&event.Event{ID: newID(), Type: "erasures.done", Data: strconv.AppendUint(nil, e.newest, 10)}, nil))
	if err == nil {
		e.done = e.newest
	}
	return err
}

// tell lets go on who waits until readers are not given what goes.
func (e *erasing) tell() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.removed = e.newest
	close(e.changed)
	e.changed = make(chan struct{})
}

// await waits until no reader is given what was to go by an offset.
func (e *erasing) await(ctx context.Context, offset uint64) error {
	for {
		e.mu.Lock()
		removed, changed := e.removed, e.changed
		e.mu.Unlock()
		if removed >= offset {
			return nil
		}
		e.w.nudge()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// newest is the newest event of a stream; nil: it has none.
func (w *Worker) newest(ctx context.Context, topic, key string) (*eventwire.Recorded, error) {
	return w.one(ctx, event.ReadSpec{Topic: []byte(topic), Key: []byte(key), From: event.Point{Kind: event.End}, Backwards: true})
}

// one reads one event of a stream.
func (w *Worker) one(ctx context.Context, spec event.ReadSpec) (*eventwire.Recorded, error) {
	spec.Scope, spec.Limit = event.ScopeStream, 1
	r, err := w.Log.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		batch, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		if len(batch.Events) > 0 {
			found := &eventwire.Recorded{}
			return found, eventwire.DecodeRecorded(batch.Events[0], found)
		}
	}
}
