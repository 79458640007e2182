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
	// saveInterval is how often checkpoints are saved, which bounds the acknowledgments lost in a crash.
	saveEvery = time.Second
	// saveTimeout bounds a cursor write.
	saveWithin = 5 * time.Second
)

// internalCaller returns the identity that accesses cursors, so that consumers need no permission for them.
func self() gateway.Caller {
	return gateway.Caller{Name: "goethe", Local: true, Identity: authz.Server()}
}

// checkpoints caches the positions of the consumers connected to this node, and saves them as cursors.
type bookmarks struct {
	cursors gestav1.CursorsClient

	mu  sync.Mutex
	all map[string]*bookmark
}

// checkpoint is a consumer's position in a topic, shared by its streams on this node. The last acknowledgment wins.
type bookmark struct {
	name    string
	streams int           // guarded by checkpoints.mu
	turn    chan struct{} // semaphore held while reading or writing the cursor

	mu       sync.Mutex
	at, kept position.Position // position after the last acknowledged event, and the cursor's value
}

func newBookmarks(g *gateway.Gateway) *bookmarks {
	return &bookmarks{cursors: gestav1.NewCursorsClient(g.As(self())), all: map[string]*bookmark{}}
}

// acquire returns the named checkpoint. The caller must release it.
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

// evict removes a checkpoint if it is saved and no stream uses it. The caller must hold k.mu.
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

// ack records that the consumer has acknowledged all events before at.
func (b *bookmark) confirm(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = at
}

// markSaved records the cursor's new value.
func (b *bookmark) saved(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.kept = at
}

// merge records the position read from the cursor and returns the effective position. An unsaved local acknowledgment
// takes precedence, because it is newer.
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

// load returns the position after the consumer's last acknowledged event on any node, or the zero position if there is
// none.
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

// save writes the checkpoint to its cursor if it has changed.
func (k *bookmarks) save(ctx context.Context, b *bookmark) error {
	if _, unsaved := b.unsaved(); !unsaved {
		return nil
	}
	// save even if the consumer has disconnected
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveWithin)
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

// run saves changed checkpoints every saveInterval until ctx is done.
func (k *bookmarks) run(ctx context.Context) {
	tick := time.NewTicker(saveEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			_ = k.saveAll(ctx) // retried on the next tick or when the stream ends
		case <-ctx.Done():
			return
		}
	}
}

// saveAll saves all changed checkpoints. One that fails with a permanent error is not retried, and is evicted if no
// stream uses it.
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
