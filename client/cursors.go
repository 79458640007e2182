package client

import (
	"context"
	"iter"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Cursor is a named position that the server stores for a reader.
type Cursor struct {
	Name     string    `json:"name"`
	Position string    `json:"position"`
	Updated  time.Time `json:"updated"`
}

// CursorOption is a precondition for [Client.SetCursor].
type CursorOption func(*gestav1.SetCursorRequest)

// From moves a cursor only if it is at position, or, if position is empty, only if the cursor does not exist. When two
// readers share a cursor, the slower one gets CodeConflict.
func From(position string) CursorOption {
	return func(r *gestav1.SetCursorRequest) { r.ExpectedPosition = &position }
}

// Cursor returns the named cursor. Errors: CodeNotFound.
func (c *Client) Cursor(ctx context.Context, name string) (Cursor, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetCursorResponse, error) {
		return gestav1.NewCursorsClient(conn).GetCursor(ctx, &gestav1.GetCursorRequest{Name: name})
	})
	if err != nil {
		return Cursor{}, err
	}
	return cursorOf(m.GetCursor()), nil
}

// SetCursor durably creates or moves a cursor. Errors: CodeInvalid for an invalid name or a position from another
// cluster, CodeConflict if the [From] condition is not met, CodeUnknownOutcome.
func (c *Client) SetCursor(ctx context.Context, name, position string, opts ...CursorOption) (Cursor, error) {
	req := &gestav1.SetCursorRequest{Name: name, Position: position}
	for _, o := range opts {
		o(req)
	}
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.SetCursorResponse, error) {
		return gestav1.NewCursorsClient(conn).SetCursor(ctx, req)
	})
	if err != nil {
		return Cursor{}, err
	}
	return cursorOf(m.GetCursor()), nil
}

// DeleteCursor deletes a cursor. Errors: CodeNotFound, CodeUnknownOutcome.
func (c *Client) DeleteCursor(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteCursorResponse, error) {
		return gestav1.NewCursorsClient(conn).DeleteCursor(ctx, &gestav1.DeleteCursorRequest{Name: name})
	})
	return err
}

// Cursors yields the cursors whose names begin with prefix, sorted by name. It stops after yielding an error.
func (c *Client) Cursors(ctx context.Context, prefix string) iter.Seq2[Cursor, error] {
	return func(yield func(Cursor, error) bool) {
		req := &gestav1.ListCursorsRequest{Prefix: prefix}
		for more := true; more; {
			m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListCursorsResponse, error) {
				return gestav1.NewCursorsClient(conn).ListCursors(ctx, req)
			})
			if err != nil {
				yield(Cursor{}, err)
				return
			}
			for _, found := range m.GetCursors() {
				if !yield(cursorOf(found), nil) {
					return
				}
				req.After = found.GetName()
			}
			more = m.GetMore() && len(m.GetCursors()) > 0
		}
	}
}

func cursorOf(m *gestav1.Cursor) Cursor {
	return Cursor{Name: m.GetName(), Position: m.GetPosition(), Updated: timeOf(m.GetUpdated())}
}
