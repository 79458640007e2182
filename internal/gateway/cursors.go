package gateway

import (
	"context"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// Cursors stores named positions.
type Cursors interface {
	// Cursor returns the named cursor and whether it exists.
	Cursor(name string) (Cursor, bool)
	// Cursors returns, in name order, the cursors whose names have the prefix and sort after the given name.
	Cursors(prefix, after string, limit int) (cursors []Cursor, more bool)
	// SetCursor durably creates or moves a cursor. If expect is not nil, it is the position that the cursor must have,
	// or empty if the cursor must not exist. A mismatch is a Conflict error. The owner is recorded only for a new
	// cursor.
	SetCursor(ctx context.Context, name, position, owner string, expect *string) (Cursor, error)
	// DeleteCursor durably deletes a cursor. It returns a NotFound error if the cursor does not exist.
	DeleteCursor(ctx context.Context, name string) error
}

// Cursor is a named position.
type Cursor struct {
	Name     string
	Position string
	Updated  time.Time
	Owner    string // see cursorOwner; empty if every reader may use the cursor
}

// cursorRefreshTimeout limits how long a cursor lookup waits for changes made on other nodes.
const cursorRefreshTimeout = 5 * time.Second

// cursorsServer implements the Cursors service.
type cursorsServer struct {
	gestav1.UnimplementedCursorsServer
	cursors   Cursors
	catalog   Topics
	log       *router.Router
	admission *admission
	auth      Authorizer
}

// GetCursor returns the named cursor. The result reflects every acknowledged change, because a stale position would
// make the reader process events twice.
func (c cursorsServer) GetCursor(ctx context.Context, q *gestav1.GetCursorRequest) (*gestav1.GetCursorResponse, error) {
	if err := checkCursor(q.GetName()); err != nil {
		return nil, err
	}
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	found, ok := c.cursors.Cursor(q.GetName())
	if !ok {
		return nil, errs.New(errs.NotFound, "cursor %s not found; setting a cursor creates it", q.GetName()).With("cursor", q.GetName())
	}
	if caller := admin.CallerOf(ctx); !c.mayView(caller, found) {
		if err := c.authorize(caller, found); err != nil {
			return nil, err
		}
	}
	return &gestav1.GetCursorResponse{Cursor: cursorMessage(found)}, nil
}

// refresh waits for the changes that were acknowledged on other nodes.
func (c cursorsServer) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cursorRefreshTimeout)
	defer cancel()
	return c.catalog.Refresh(ctx) // cursors are stored with topics
}

// ListCursors lists the cursors that the caller may view, in name order.
func (c cursorsServer) ListCursors(ctx context.Context, q *gestav1.ListCursorsRequest) (*gestav1.ListCursorsResponse, error) {
	found, _ := c.cursors.Cursors(q.GetPrefix(), q.GetAfter(), math.MaxInt32) // the store limits the number of cursors
	list, caller := &gestav1.ListCursorsResponse{}, admin.CallerOf(ctx)
	for _, f := range found {
		if !c.mayView(caller, f) {
			continue
		}
		if list.More = len(list.Cursors) == int(q.GetLimit()); list.More {
			break
		}
		list.Cursors = append(list.Cursors, cursorMessage(f))
	}
	return list, nil
}

// SetCursor creates or moves a cursor. The position must belong to this cluster.
func (c cursorsServer) SetCursor(ctx context.Context, q *gestav1.SetCursorRequest) (*gestav1.SetCursorResponse, error) {
	if err := c.checkChange(ctx, q.GetName()); err != nil {
		return nil, err
	}
	if err := c.checkPosition(ctx, q.GetPosition()); err != nil {
		return nil, err
	}
	caller := admin.CallerOf(ctx)
	for {
		existed, err := c.authorizeChange(ctx, q.GetName())
		if err != nil {
			return nil, err
		}
		expect := q.ExpectedPosition
		if expect == nil && !existed {
			expect = new(string) // another subject may create the cursor first
		}
		set, err := c.cursors.SetCursor(ctx, q.GetName(), q.GetPosition(), cursorOwner(caller), expect)
		if errs.CodeOf(err) != errs.Conflict || q.ExpectedPosition != nil || existed {
			return &gestav1.SetCursorResponse{Cursor: cursorMessage(set), Created: !existed}, err
		}
	}
}

// DeleteCursor deletes a cursor.
func (c cursorsServer) DeleteCursor(ctx context.Context, q *gestav1.DeleteCursorRequest) (*gestav1.DeleteCursorResponse, error) {
	if err := c.checkChange(ctx, q.GetName()); err != nil {
		return nil, err
	}
	existed, err := c.authorizeChange(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	if !existed {
		return nil, errs.New(errs.NotFound, "cursor %s not found", q.GetName()).With("cursor", q.GetName())
	}
	return &gestav1.DeleteCursorResponse{}, c.cursors.DeleteCursor(ctx, q.GetName())
}

// checkChange performs the checks common to all cursor changes. A draining node still lets its own in-process readers
// save their positions.
func (c cursorsServer) checkChange(ctx context.Context, name string) error {
	if err := checkCursor(name); err != nil {
		return err
	}
	err := c.admission.admitAppend()
	if err != nil && c.admission.appendErr.Load() == nil && admin.CallerOf(ctx).Local {
		return nil
	}
	return err
}

// checkCursor validates a cursor name. The rules for topic names apply.
func checkCursor(name string) error {
	if err := event.CheckTopic(name); err != nil {
		return errs.New(errs.CodeOf(err), "invalid cursor name (the rules for topic names apply): %w", err).With("field", "name")
	}
	return nil
}

// cursorMessage converts a cursor to its API message.
func cursorMessage(c Cursor) *gestav1.Cursor {
	return &gestav1.Cursor{Name: c.Name, Position: c.Position, Updated: timestamppb.New(c.Updated)}
}

// checkPosition rejects a position from which no read on this cluster could resume.
func (c cursorsServer) checkPosition(ctx context.Context, token string) error {
	positions, err := position.ParseList(token)
	if err != nil {
		return errs.New(errs.Invalid, "%w; use a position returned by an append or a read", err).With("field", "position")
	}
	for _, p := range positions {
		if err := c.checkShardPosition(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// checkShardPosition validates a position against its shard. It checks the local status first and asks the leader on a
// mismatch, because this node may lag.
func (c cursorsServer) checkShardPosition(ctx context.Context, p position.Position) error {
	shard, err := c.log.Shard(p.Shard)
	if err != nil {
		return errForeignPosition()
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
		return errForeignPosition()
	case p.Offset > last.Offset:
		return errs.New(errs.Invalid, "position is beyond the end of the shard (its last offset is %d); use one returned by this cluster", last.Offset).With("field", "position")
	}
	return nil
}

// errForeignPosition returns the error for a position that this cluster's log does not contain.
func errForeignPosition() error {
	return errs.New(errs.Invalid, "position belongs to another cluster, or to a history that diverged in a recovery or restore; use one returned by this cluster").With("field", "position")
}
