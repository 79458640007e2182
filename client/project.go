package client

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Projection is a read model in a database of the program's own, which also keeps the position up to which events are
// applied. The program makes the tables. That of the position must have a row with an empty text before
// [Client.Project] is called for the first time.
type Projection struct {
	DB *sql.DB
	// Position is a query that returns the position as one row with one column:
	//
	//	select position from progress where name = 'orders'
	Position string
	// Advance is a statement that replaces the position. Its first parameter is the new one, its second the one that
	// must still be there, so that two processes never apply the same events:
	//
	//	update progress set position = $1 where name = 'orders' and position = $2
	Advance string
	// Apply changes the read model by some events, in the transaction that replaces the position. Project commits it,
	// or rolls it back when Apply returns an error.
	Apply func(ctx context.Context, tx *sql.Tx, events []*Recorded) error
}

// Project keeps a read model up to date: it continues from the model's position, and applies events in batches. Each
// batch is a transaction that also replaces the position, so an event takes effect once, whatever crashes. A batch is
// what has arrived while the one before was applied: a new event does not wait for others.
//
// With o.Follow, Project continues until ctx ends, and then returns nil; without, until all events are applied that
// there are. o.From is where a model with an empty position begins. o.OnLive is called when the model has caught up.
// Backwards and Limit are refused.
//
// While no server answers, a Project that follows waits. It ends with the first error of the database or of Apply; call
// it again to continue. Several processes may keep one model: each batch is applied by one of them.
//
// Errors: Apply's own, as it is. CodeInvalid for an incomplete Projection, and for a position that the log does not
// have, which happens when the log was recovered or restored: the model may contain events that no longer exist, and
// has to be rebuilt. CodeUnavailable when the database failed, CodeUnknownOutcome when it failed to commit. Otherwise
// those of [Reader.Next].
func (c *Client) Project(ctx context.Context, scope Scope, p Projection, o ReadOptions) error {
	if err := p.check(o); err != nil {
		return err
	}
	for {
		err := c.project(ctx, scope, &p, o)
		if o.Follow && ctx.Err() != nil {
			return nil
		}
		if err != errOvertaken {
			return err
		}
	}
}

// idleMove is how often the position moves while a filter leaves everything out: often enough to search little again
// after a restart, and seldom enough for a database that has nothing else to do.
const idleMove = 10 * time.Second

// errOvertaken: another process has moved the position.
var errOvertaken = errors.New("another process already applied these events")

func (p *Projection) check(o ReadOptions) error {
	for _, f := range []struct {
		name, message string
		wrong         bool
	}{
		{"DB", "Projection.DB is required: the read model's database", p.DB == nil},
		{"Position", "Projection.Position is required: a query that returns the stored position", p.Position == ""},
		{"Advance", "Projection.Advance is required: a statement that updates the stored position", p.Advance == ""},
		{"Apply", "Projection.Apply is required: a function that applies events", p.Apply == nil},
		{"Backwards", "Backwards is not supported for projections", o.Backwards},
		{"Limit", "Limit is not supported for projections; cancel the context to stop one", o.Limit > 0},
	} {
		if f.wrong {
			return misused(f.name, f.message)
		}
	}
	return nil
}

// project applies events from the model's position on, until another process does.
func (c *Client) project(ctx context.Context, scope Scope, p *Projection, o ReadOptions) error {
	at, err := p.position(ctx)
	if err != nil {
		return err
	}
	if at != "" {
		o.From = "pos:" + at
	}
	r := c.prefetch(ctx, scope, o)
	defer r.close()
	var moved time.Time
	for b := range r.batches {
		due := len(b.events) > 0 || b.live || time.Since(moved) > idleMove
		if due && b.position != "" && b.position != at {
			if err := p.commit(ctx, at, b); err != nil {
				return err
			}
			at, moved = b.position, time.Now()
		}
		if b.live && o.OnLive != nil {
			o.OnLive()
		}
	}
	return refusedPosition(at, r.err)
}

// refusedPosition says what to do about a position that the server does not take.
func refusedPosition(at string, err error) error {
	var e *Error
	if at == "" || !errors.As(err, &e) || e.Details["field"] != "from" {
		return err
	}
	refused := *e
	refused.Message = "projection stopped because the server rejected its stored position: " + e.Message +
		". To rebuild the read model, empty its tables and set its position to an empty string"
	return &refused
}

func (p *Projection) position(ctx context.Context) (string, error) {
	var at sql.NullString
	err := p.DB.QueryRowContext(ctx, p.Position).Scan(&at)
	if errors.Is(err, sql.ErrNoRows) || err == nil && !at.Valid {
		return "", misused("Position", "the Position query returned no row or NULL; initialize the position to an empty string")
	}
	if err != nil {
		return "", databaseError("cannot load the read model's position", err)
	}
	return at.String, nil
}

// commit applies a batch in a transaction, if the model is still at the position before it.
func (p *Projection) commit(ctx context.Context, at string, b batch) error {
	tx, err := p.DB.BeginTx(ctx, nil)
	if err != nil {
		return databaseError("cannot begin a transaction on the read model's database", err)
	}
	defer func() { _ = tx.Rollback() }() // nothing is left to roll back after a commit
	moved, err := p.advance(ctx, tx, at, b.position)
	if err != nil {
		return err
	}
	if !moved {
		_ = tx.Rollback() // the database may have one connection
		return p.overtaken(ctx, at)
	}
	if len(b.events) > 0 {
		if err := p.Apply(ctx, tx, b.events); err != nil {
			return err
		}
	}
	if err := tx.Commit(); err != nil {
		const text = "outcome of the read model's transaction is unknown; call Project again to resume from the stored position: "
		return &Error{Code: CodeUnknownOutcome, Message: text + err.Error(), cause: err, final: true}
	}
	return nil
}

// advance replaces the position before anything else is changed: another process that does the same waits for it.
func (p *Projection) advance(ctx context.Context, tx *sql.Tx, from, to string) (moved bool, err error) {
	var rows int64
	result, err := tx.ExecContext(ctx, p.Advance, to, from)
	if err == nil {
		rows, err = result.RowsAffected()
	}
	if err != nil {
		return false, databaseError("cannot update the read model's position", err)
	}
	if rows > 1 {
		const text = "the Advance statement changed %d rows and was rolled back; it must update only the row that Position reads"
		return false, misused("Advance", fmt.Sprintf(text, rows))
	}
	return rows == 1, nil
}

// overtaken is why no row had the position.
func (p *Projection) overtaken(ctx context.Context, at string) error {
	now, err := p.position(ctx)
	if err == nil && now == at {
		return misused("Advance", "the Advance statement changed no rows; it must set the position to its first parameter where the position equals its second")
	}
	if err != nil {
		return err
	}
	return errOvertaken
}

func misused(field, message string) error {
	return &Error{Code: CodeInvalid, Message: message, Details: map[string]string{"field": field}}
}

func databaseError(what string, err error) error {
	return &Error{Code: CodeUnavailable, Message: what + ": " + err.Error(), cause: err, final: true}
}
