package subscription

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Log is a shard, beside its leader and for one term.
type Log interface {
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Load(ctx context.Context, spec event.LoadSpec) (event.Loaded, error)
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
}

// logCursor is a cursor in the log of the shard: a stream of a system topic, folded like an entity. Its events say what
// changed, and every hundredth carries the whole.
type logCursor struct {
	log      Log
	key      string
	revision uint64
	last     Cursor
	changes  int  // since the whole was written
	here     bool // it is read where the shard is led, as far as that knows it
}

const (
	cursorMoved = "cursor.moved"
	cursorWhole = "cursor"
	// cursorCarried is the type of an event that repeats a cursor, so that it stays when what is before it goes.
	cursorCarried = "cursor.carried"
	wholeEvery    = 100
	// loadBytes is how much of a cursor's stream is read at once.
	loadBytes = 1 << 20
)

func cursorKey(l Lane) string { return fmt.Sprintf("%s/%d", l.Subscription, l.Number) }

// load reads the cursor; found is false when there is none yet.
func (k *logCursor) load(ctx context.Context) (at Cursor, found bool, err error) {
	spec := event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(k.key), Bytes: loadBytes, Barrier: !k.here,
		Accept: event.States{Type: cursorWhole, Versions: []uint32{1}}}
	k.changes, at = 0, Cursor{}
	for more := true; more; {
		l, err := k.log.Load(ctx, spec)
		if errs.CodeOf(err) == errs.Trimmed && spec.After > 0 { // it was written whole since
			k.changes, at, spec.After = 0, Cursor{}, 0
			continue
		}
		if err != nil {
			return at, false, err
		}
		if l.Carried != nil {
			if err := at.Fold(l.Carried.Data); err != nil {
				return at, false, err
			}
		}
		for _, recorded := range l.Events {
			if err := at.foldRecorded(recorded); err != nil {
				return at, false, err
			}
			k.changes++
		}
		k.revision, spec.After, more = l.Revision, l.Revision, l.More
	}
	k.last = at.clone()
	return at, k.revision > 0, nil
}

// write puts a cursor behind the one that is known. It repeats what has no outcome, with the id that it had, and for a while
// what was refused. ErrMoved says that somebody else has written.
func (k *logCursor) write(ctx context.Context, c Cursor) error {
	e := event.Event{ID: rand.Text(), Type: cursorMoved, ContentType: "application/json", Data: c.Changes(&k.last)}
	expect := event.Expect{Kind: event.Exact, Revision: k.revision}
	var whole *event.State
	if k.revision == 0 || k.changes >= wholeEvery {
		whole = &event.State{Version: 1}
		whole.Type, whole.ContentType, whole.Data = cursorWhole, "application/json", c.Encode()
	}
	commit := event.NewSystem(event.Cursors, k.key, expect, &e, whole)
	commit.Frees = true // what went out is no longer held back
	began, doubt := time.Now(), false
	for wait := shortWait; ; wait = min(2*wait, time.Second) {
		_, err := k.log.Append(ctx, commit)
		switch errs.CodeOf(err) {
		case errs.UnknownOutcome, errs.Busy, errs.NoSpace, errs.Unavailable:
			doubt = doubt || errs.CodeOf(err) == errs.UnknownOutcome
			if !doubt && time.Since(began) > writeAfter || !sleep(ctx, wait) {
				return err
			}
			continue
		case errs.Conflict:
			if !k.wasCarried(ctx) {
				return ErrMoved
			}
			commit.Streams[0].Expect.Revision = k.revision
			continue
		}
		if err == nil {
			k.revision++
			k.last = c
			if k.changes++; whole != nil {
				k.changes = 0
			}
		}
		return err
	}
}

// wasCarried reports whether nothing was written behind the cursor that is known but repetitions of it. They are known then.
func (k *logCursor) wasCarried(ctx context.Context) bool {
	l, err := k.log.Load(ctx, event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(k.key), After: k.revision, Bytes: loadBytes, Barrier: true})
	if err != nil || l.More || len(l.Events) == 0 {
		return false
	}
	for _, recorded := range l.Events {
		var v eventwire.View
		if eventwire.ViewRecorded(recorded, &v) != nil || string(v.Type) != cursorCarried {
			return false
		}
	}
	k.revision = l.Revision
	return true
}

// Carry repeats the cursor that a stream holds, so that all before may go. Whoever writes there does not notice.
func Carry(ctx context.Context, log Log, key string) error {
	k := logCursor{log: log, key: key}
	at, found, err := k.load(ctx)
	if err != nil || !found {
		return err
	}
	data := at.Encode()
	e := event.Event{ID: rand.Text(), Type: cursorCarried, ContentType: "application/json", Data: data}
	whole := &event.State{Version: 1}
	whole.Type, whole.ContentType, whole.Data = cursorWhole, e.ContentType, data
	c := event.NewSystem(event.Cursors, key, event.Expect{Kind: event.Exact, Revision: k.revision}, &e, whole)
	c.Frees = true
	_, err = log.Append(ctx, c)
	return err
}

// sleep reports whether the time has passed.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
