package goethe

import (
	"context"
	"errors"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// saveInterval is how often checkpoints are saved, which bounds the acknowledgments lost in a crash.
	saveInterval = time.Second
	// saveTimeout bounds a cursor write.
	saveTimeout = 5 * time.Second
)

// internalCaller returns the identity that accesses cursors, so that consumers need no permission for them.
func internalCaller() gateway.Caller {
	return gateway.Caller{Name: "goethe", Local: true, Identity: authz.Server()}
}

// checkpoints caches the positions of the consumers connected to this node, and saves them as cursors.
type checkpoints struct {
	cursors gestav1.CursorsClient

	mu  sync.Mutex
	all map[string]*checkpoint
}

// checkpoint is a consumer's position in a topic, shared by its streams on this node. The last acknowledgment wins.
type checkpoint struct {
	name    string
	streams int           // guarded by checkpoints.mu
	sem     chan struct{} // semaphore held while reading or writing the cursor

	mu         sync.Mutex
	at, stored position.Position // position after the last acknowledged event, and the cursor's value
}

func newCheckpoints(g *gateway.Gateway) *checkpoints {
	return &checkpoints{cursors: gestav1.NewCursorsClient(g.AdminConn(internalCaller())), all: map[string]*checkpoint{}}
}

// acquire returns the named checkpoint. The caller must release it.
func (k *checkpoints) acquire(name string) *checkpoint {
	k.mu.Lock()
	defer k.mu.Unlock()
	b := k.all[name]
	if b == nil {
		b = &checkpoint{name: name, sem: make(chan struct{}, 1)}
		k.all[name] = b
	}
	b.streams++
	return b
}

func (k *checkpoints) release(b *checkpoint) {
	k.mu.Lock()
	defer k.mu.Unlock()
	b.streams--
	k.evict(b)
}

// evict removes a checkpoint if it is saved and no stream uses it. The caller must hold k.mu.
func (k *checkpoints) evict(b *checkpoint) {
	if _, unsaved := b.unsaved(); b.streams == 0 && !unsaved {
		delete(k.all, b.name)
	}
}

func (b *checkpoint) unsaved() (at position.Position, is bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at, b.at != b.stored
}

// ack records that the consumer has acknowledged all events before at.
func (b *checkpoint) ack(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = at
}

// markSaved records the cursor's new value.
func (b *checkpoint) markSaved(at position.Position) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stored = at
}

// merge records the position read from the cursor and returns the effective position. An unsaved local acknowledgment
// takes precedence, because it is newer.
func (b *checkpoint) merge(at position.Position) position.Position {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.at == b.stored {
		b.at, b.stored = at, at
	}
	return b.at
}

func (b *checkpoint) lockCursor(ctx context.Context) error {
	select {
	case b.sem <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errs.New(errs.Unavailable, "cannot lock cursor %s: %w", b.name, ctx.Err())
	}
}

// load returns the position after the consumer's last acknowledged event on any node, or the zero position if there is
// none.
func (k *checkpoints) load(ctx context.Context, b *checkpoint) (at position.Position, err error) {
	if at, unsaved := b.unsaved(); unsaved {
		return at, nil
	}
	if err := b.lockCursor(ctx); err != nil {
		return at, err
	}
	defer func() { <-b.sem }()
	kept, err := k.cursors.GetCursor(ctx, &gestav1.GetCursorRequest{Name: b.name})
	if errs.CodeOf(err) == errs.NotFound {
		return b.merge(at), nil
	}
	if err != nil {
		return at, err
	}
	if at, err = position.Parse(kept.GetCursor().GetPosition()); err != nil {
		return at, errs.New(errs.Internal, "cursor %s is not a single-shard position (%w); delete it with gesta cursors delete", b.name, err)
	}
	return b.merge(at), nil
}

// save writes the checkpoint to its cursor if it has changed.
func (k *checkpoints) save(ctx context.Context, b *checkpoint) error {
	if _, unsaved := b.unsaved(); !unsaved {
		return nil
	}
	// save even if the consumer has disconnected
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	if err := b.lockCursor(ctx); err != nil {
		return err
	}
	defer func() { <-b.sem }()
	at, unsaved := b.unsaved()
	if !unsaved {
		return nil
	}
	if _, err := k.cursors.SetCursor(ctx, &gestav1.SetCursorRequest{Name: b.name, Position: at.String()}); err != nil {
		return err
	}
	b.markSaved(at)
	return nil
}

// run saves changed checkpoints every saveInterval until ctx is done.
func (k *checkpoints) run(ctx context.Context) {
	tick := time.NewTicker(saveInterval)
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
func (k *checkpoints) saveAll(ctx context.Context) (all error) {
	for _, b := range k.list() {
		err := k.save(ctx, b)
		if err != nil && !isTransient(err) && errs.CodeOf(err) != errs.UnknownOutcome {
			at, _ := b.unsaved()
			b.markSaved(at)
		}
		all = errors.Join(all, err)
		k.mu.Lock()
		k.evict(b)
		k.mu.Unlock()
	}
	return all
}

func (k *checkpoints) list() (all []*checkpoint) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.all {
		if _, unsaved := b.unsaved(); unsaved {
			all = append(all, b)
		}
	}
	return all
}
