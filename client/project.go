package client

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Projection describes a read model in the program's own database, which also stores the position up to which events
// have been applied. The program creates the tables. Before the first call of [Client.Project], the position row must
// exist and contain an empty string.
type Projection struct {
	DB *sql.DB
	// Position is a query that returns the position as one row with one column:
	//
	//	select position from progress where name = 'orders'
	Position string
	// Advance is a statement that updates the position. Its first parameter is the new position and its second is the
	// expected one, which prevents two processes from applying the same events:
	//
	//	update progress set position = $1 where name = 'orders' and position = $2
	Advance string
	// Apply applies events to the read model, in the transaction that updates the position. Project commits the
	// transaction, or rolls it back if Apply returns an error.
	Apply func(ctx context.Context, tx *sql.Tx, events []*Recorded) error
}

// Project keeps a read model up to date. It resumes from the model's stored position and applies events in batches.
// Each batch is one transaction that also updates the position, so every event takes effect exactly once, even after a
// crash. A batch consists of the events that arrived while the previous one was being applied, so batching adds no
// delay.
//
// With o.Follow, Project runs until ctx is done and then returns nil; it waits while no server is available. Otherwise
// it returns once all existing events have been applied. o.From is the starting point if the stored position is empty.
// o.OnLive is called when the model has caught up. Backwards and Limit are not supported.
//
// Project returns at the first error from the database or from Apply; call it again to resume. Several processes can
// maintain the same model, and each batch is applied by only one of them.
//
// Errors:
//   - Any error from Apply, unchanged.
//   - CodeInvalid for an incomplete Projection.
//   - CodeInvalid for a position that is not in the log, after a forced recovery or a restore. The model may then
//     contain events that no longer exist, and must be rebuilt.
//   - CodeUnavailable if the database failed, or CodeUnknownOutcome if it failed during a commit.
//   - The errors of [Reader.Next].
func (c *Client) Project(ctx context.Context, scope Scope, p Projection, o ReadOptions) error {
	if err := p.check(o); err != nil {
		return err
	}
	for {
		err := c.project(ctx, scope, &p, o)
		if o.Follow && ctx.Err() != nil {
			return nil
		}
		if err != errPositionAdvanced {
			return err
		}
	}
}

// idleCheckpointInterval is how often the position is stored while the filter excludes all events. It balances the
// rescan after a restart against writes to an otherwise idle database.
const idleCheckpointInterval = 10 * time.Second

// errPositionAdvanced means that another process has advanced the position.
var errPositionAdvanced = errors.New("another process already applied these events")

// check returns an error if a required field is missing or o is not supported for projections.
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
			return invalidProjection(f.name, f.message)
		}
	}
	return nil
}

// project applies events from the stored position. It returns errPositionAdvanced if another process advances
// the position.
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
		due := len(b.events) > 0 || b.live || time.Since(moved) > idleCheckpointInterval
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
	return withRebuildHint(at, r.err)
}

// withRebuildHint adds rebuild instructions to err if the server rejected the stored position.
func withRebuildHint(at string, err error) error {
	var e *Error
	if at == "" || !errors.As(err, &e) || e.Details["field"] != "from" {
		return err
	}
	refused := *e
	refused.Message = "projection stopped because the server rejected its stored position: " + e.Message +
		". To rebuild the read model, empty its tables and set its position to an empty string"
	return &refused
}

// position returns the position that is stored in the read model's database.
func (p *Projection) position(ctx context.Context) (string, error) {
	var at sql.NullString
	err := p.DB.QueryRowContext(ctx, p.Position).Scan(&at)
	if errors.Is(err, sql.ErrNoRows) || err == nil && !at.Valid {
		return "", invalidProjection("Position", "the Position query returned no row or NULL; initialize the position to an empty string")
	}
	if err != nil {
		return "", databaseError("cannot load the read model's position", err)
	}
	return at.String, nil
}

// commit applies a batch in a transaction, provided that the stored position is still at.
func (p *Projection) commit(ctx context.Context, at string, b batch) error {
	tx, err := p.DB.BeginTx(ctx, nil)
	if err != nil {
		return databaseError("cannot begin a transaction on the read model's database", err)
	}
	defer func() { _ = tx.Rollback() }() // no effect after a commit
	moved, err := p.advance(ctx, tx, at, b.position)
	if err != nil {
		return err
	}
	if !moved {
		_ = tx.Rollback() // release the connection, which may be the only one
		return p.explainNoRows(ctx, at)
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

// advance updates the position. It runs first in the transaction, so that a competing process blocks on the row lock.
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
		return false, invalidProjection("Advance", fmt.Sprintf(text, rows))
	}
	return rows == 1, nil
}

// explainNoRows returns the error that explains why Advance changed no row.
func (p *Projection) explainNoRows(ctx context.Context, at string) error {
	now, err := p.position(ctx)
	if err == nil && now == at {
		return invalidProjection("Advance", "the Advance statement changed no rows; it must set the position to its first parameter where the position equals its second")
	}
	if err != nil {
		return err
	}
	return errPositionAdvanced
}

func invalidProjection(field, message string) error {
	return &Error{Code: CodeInvalid, Message: message, Details: map[string]string{"field": field}}
}

func databaseError(what string, err error) error {
	return &Error{Code: CodeUnavailable, Message: what + ": " + err.Error(), cause: err, final: true}
}
