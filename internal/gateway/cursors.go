package gateway

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Cursors is what the gateway needs of who keeps positions under names.
type Cursors interface {
	Cursor(name string) (Cursor, bool)
	// Cursors lists cursors in the order of their names: those with the prefix, after a name.
	Cursors(prefix, after string, limit int) (cursors []Cursor, more bool)
	// SetCursor makes or moves a cursor, durably. Expect is nil, or the position that it must have, empty when it must not be there
	// yet; otherwise: conflict.
	SetCursor(ctx context.Context, name, position string, expect *string) (Cursor, error)
	// DeleteCursor forgets a cursor, durably. Unknown: not_found.
	DeleteCursor(ctx context.Context, name string) error
}

// Cursor is a position under a name.
type Cursor struct {
	Name     string
	Position string
	Updated  time.Time
}

// cursorWait bounds how long a question for a cursor waits for what other nodes have changed.
const cursorWait = 5 * time.Second

// cursorsServer is the service Cursors.
type cursorsServer struct {
	gestav1.UnimplementedCursorsServer
	gate *Gateway
}

// GetCursor finds a cursor by its name, where the last change that was answered left it: a reader that gets less reads again.
func (c cursorsServer) GetCursor(ctx context.Context, q *gestav1.GetCursorRequest) (*gestav1.GetCursorResponse, error) {
	if err := checkCursor(q.GetName()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, cursorWait)
	defer cancel()
	if err := c.gate.topics.Refresh(ctx); err != nil { // cursors are kept where topics are
		return nil, err
	}
	found, ok := c.gate.cursors.Cursor(q.GetName())
	if !ok {
		return nil, errs.New(errs.NotFound, "cursor %s not found; setting a cursor creates it", q.GetName()).With("cursor", q.GetName())
	}
	return &gestav1.GetCursorResponse{Cursor: cursorMessage(found)}, nil
}

// ListCursors lists cursors in the order of their names.
func (c cursorsServer) ListCursors(_ context.Context, q *gestav1.ListCursorsRequest) (*gestav1.ListCursorsResponse, error) {
	found, more := c.gate.cursors.Cursors(q.GetPrefix(), q.GetAfter(), int(q.GetLimit()))
	list := &gestav1.ListCursorsResponse{More: more}
	for _, f := range found {
		list.Cursors = append(list.Cursors, cursorMessage(f))
	}
	return list, nil
}

// SetCursor makes or moves a cursor to a position of this cluster.
func (c cursorsServer) SetCursor(ctx context.Context, q *gestav1.SetCursorRequest) (*gestav1.SetCursorResponse, error) {
	if err := c.change(ctx, q.GetName()); err != nil {
		return nil, err
	}
	if err := c.gate.ownPosition(ctx, q.GetPosition()); err != nil {
		return nil, err
	}
	_, there := c.gate.cursors.Cursor(q.GetName())
	set, err := c.gate.cursors.SetCursor(ctx, q.GetName(), q.GetPosition(), q.ExpectedPosition)
	return &gestav1.SetCursorResponse{Cursor: cursorMessage(set), Created: !there}, err
}

// DeleteCursor forgets a cursor.
func (c cursorsServer) DeleteCursor(ctx context.Context, q *gestav1.DeleteCursorRequest) (*gestav1.DeleteCursorResponse, error) {
	if err := c.change(ctx, q.GetName()); err != nil {
		return nil, err
	}
	return &gestav1.DeleteCursorResponse{}, c.gate.cursors.DeleteCursor(ctx, q.GetName())
}

// change checks what all changes of a cursor have in common. A node that drains still keeps how far those came whom it reads for itself.
func (c cursorsServer) change(ctx context.Context, name string) error {
	if err := checkCursor(name); err != nil {
		return err
	}
	err := c.gate.admitAppend()
	if err != nil && c.gate.refusal.Load() == nil && admin.CallerOf(ctx).Local {
		return nil
	}
	return err
}

// checkCursor checks a name: it is of the same kind as those of topics.
func checkCursor(name string) error {
	if err := event.CheckTopic(name); err != nil {
		return errs.New(errs.CodeOf(err), "invalid cursor name (the rules for topic names apply): %w", err).With("field", "name")
	}
	return nil
}

func cursorMessage(c Cursor) *gestav1.Cursor {
	return &gestav1.Cursor{Name: c.Name, Position: c.Position, Updated: timestamppb.New(c.Updated)}
}

// ownPosition refuses a position from which no read here could go on.
func (g *Gateway) ownPosition(ctx context.Context, token string) error {
	place, err := position.ParseList(token)
	if err != nil {
		return errs.New(errs.Invalid, "invalid position (%w); use one returned by an append or a read", err).With("field", "position")
	}
	for _, p := range place {
		if err := g.ownPlace(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// ownPlace holds a position against its shard: as this node knows it, or else as its leader does, whom this node may lag behind.
func (g *Gateway) ownPlace(ctx context.Context, p position.Position) error {
	shard, err := g.log.Shard(p.Shard)
	if err != nil {
		return errForeign()
	}
	s := shard.Status()
	last := position.Position{Shard: s.Shard, History: s.History, Offset: s.LastOffset}
	if p.History != last.History || p.Offset > last.Offset {
		if _, last, err = shard.Head(ctx, nil, nil); err != nil {
			return err
		}
	}
	switch {
	case p.History != last.History:
		return errForeign()
	case p.Offset > last.Offset:
		return errs.New(errs.Invalid, "position is beyond the end of the shard (offset %d); use one returned by this cluster", last.Offset).With("field", "position")
	}
	return nil
}

func errForeign() error {
	return errs.New(errs.Invalid, "position belongs to another cluster or history; use one returned by this cluster").With("field", "position")
}
