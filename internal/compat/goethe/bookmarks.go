package goethe

import (
	"context"
	"errors"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// saveEvery is how much of what a consumer confirmed a crash may forget.
	saveEvery = time.Second
	// saveWithin bounds the writing of a cursor.
	saveWithin = 5 * time.Second
)

// self is who keeps cursors: consumers need no right to.
func self() gateway.Caller {
	return gateway.Caller{Name: "goethe", Local: true, Identity: authz.Server()}
}

// bookmarks are how far consumers are that have streams here.
type bookmarks struct {
	cursors gestav1.CursorsClient

	mu  sync.Mutex
	all map[string]*bookmark
}

// bookmark is how far a consumer is in a topic: its streams here share it. The last one to confirm wins.
type bookmark struct {
	name    string
	streams int           // guarded by bookmarks.mu
	turn    chan struct{} // holds one value: who has it reads or writes the cursor

	mu       sync.Mutex
	at, kept position.Position // behind the event confirmed last, and what the cursor says
}

func newBookmarks(g *gateway.Gateway) *bookmarks {
	return &bookmarks{cursors: gestav1.NewCursorsClient(g.As(self())), all: map[string]*bookmark{}}
}

// take gives a consumer's bookmark to a stream, which releases it.
func (k *bookmarks) take(name string) *bookmark {
	k.mu.Lock()
	defer k.mu.Unlock()
	b := k.all[name]
	if b == nil {
		b = &bookmark{name: name, turn: make(chan struct{}, 1)}
		k.all[name] = b
	}
	b.streams++
	return b
}

func (k *bookmarks) release(b *bookmark) {
	k.mu.Lock()
	defer k.mu.Unlock()
	b.streams--
	k.forget(b)
}

// forget drops a bookmark that nobody needs any more. k.mu is held.
func (k *bookmarks) forget(b *bookmark) {
	if _, unsaved := b.unsaved(); b.streams == 0 && !unsaved {
		delete(k.all, b.name)
	}
}

func (b *bookmark) unsaved() (at position.Position, is bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at, b.at != b.kept
}

// confirm notes that a consumer has had what is before a position.
func (b *bookmark) confirm(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = at
}

// saved notes what the cursor says now.
func (b *bookmark) saved(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.kept = at
}

// found notes where the cursor is, and gives what counts: what was confirmed here since is newer.
func (b *bookmark) found(at position.Position) position.Position {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.at == b.kept {
		b.at, b.kept = at, at
	}
	return b.at
}

func (b *bookmark) begin(ctx context.Context) error {
	select {
	case b.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errs.New(errs.Unavailable, "cannot lock cursor %s: %w", b.name, ctx.Err())
	}
}

// where is the position behind the event that the consumer confirmed last, here or at another node; zero: there is none.
func (k *bookmarks) where(ctx context.Context, b *bookmark) (at position.Position, err error) {
	if at, unsaved := b.unsaved(); unsaved {
		return at, nil
	}
	if err := b.begin(ctx); err != nil {
		return at, err
	}
	defer func() { <-b.turn }()
	kept, err := k.cursors.GetCursor(ctx, &gestav1.GetCursorRequest{Name: b.name})
	if errs.CodeOf(err) == errs.NotFound {
		return b.found(at), nil
	}
	if err != nil {
		return at, err
	}
	if at, err = position.Parse(kept.GetCursor().GetPosition()); err != nil {
		return at, errs.New(errs.Internal, "cursor %s is not a single-shard position (%w); delete it with gesta cursors delete", b.name, err)
	}
	return b.found(at), nil
}

// save writes what was confirmed, if that is not written yet.
func (k *bookmarks) save(ctx context.Context, b *bookmark) error {
	if _, unsaved := b.unsaved(); !unsaved {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveWithin) // also for consumers that have left
	defer cancel()
	if err := b.begin(ctx); err != nil {
		return err
	}
	defer func() { <-b.turn }()
	at, unsaved := b.unsaved()
	if !unsaved {
		return nil
	}
	if _, err := k.cursors.SetCursor(ctx, &gestav1.SetCursorRequest{Name: b.name, Position: at.String()}); err != nil {
		return err
	}
	b.saved(at)
	return nil
}

// run writes now and then, one after the other, what was confirmed. It returns with ctx.
func (k *bookmarks) run(ctx context.Context) {
	tick := time.NewTicker(saveEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			_ = k.saveAll(ctx) // the next time, or the end of the stream, tries again
		case <-ctx.Done():
			return
		}
	}
}

// saveAll writes all that was confirmed. What cannot be written, and whose streams have ended, is forgotten unless that may pass.
func (k *bookmarks) saveAll(ctx context.Context) (all error) {
	for _, b := range k.list() {
		err := k.save(ctx, b)
		if err != nil && !passing(err) && errs.CodeOf(err) != errs.UnknownOutcome {
			at, _ := b.unsaved()
			b.saved(at)
		}
		all = errors.Join(all, err)
		k.mu.Lock()
		k.forget(b)
		k.mu.Unlock()
	}
	return all
}

func (k *bookmarks) list() (all []*bookmark) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.all {
		if _, unsaved := b.unsaved(); unsaved {
			all = append(all, b)
		}
	}
	return all
}
