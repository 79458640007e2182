package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A rebuild copies the shadow table's rows into the live table instead of renaming it. This preserves the live table's
// indexes, grants, views, foreign keys, triggers, publications and any columns that other writers fill. Only rows that
// differ are written.

// shadowTables holds the state of a sink that fills shadow tables.
type shadowTables struct {
	// live names the tables that are rebuilt, and shadows their shadow tables.
	live, shadows []string
	// redirectErr is set if custom statements could not be redirected. They must not run.
	redirectErr error
}

// relation describes the properties of a live table that affect a rebuild.
type relation struct {
	// baseTable is false for a view or a foreign table.
	baseTable bool
	// triggers lists the table's triggers, and referencedBy the other tables that have an enforced foreign key to it.
	triggers, referencedBy string
	// obstacle is another reason why custom statements cannot be redirected to a copy of the table, or "".
	obstacle string
}

// inspect begins a transaction and describes a table. The relation is nil if the table does not exist.
func (s *Sink[S]) inspect(ctx context.Context, c S, name string) (*relation, *Table, error) {
	if err := c.Begin(ctx); err != nil {
		return nil, nil, err
	}
	rows, err := c.Select(ctx, s.dialect.RelationQuery(name))
	if err != nil || len(rows) == 0 {
		return nil, nil, err
	}
	t, err := s.dialect.Describe(ctx, c, name)
	return &relation{IsTrue(rows[0][0]), rows[0][1], rows[0][2], rows[0][3]}, t, err
}

// Shadow redirects the sink to a shadow table, which is created like the live table. It must precede all other calls.
func (s *Sink[S]) Shadow(name string) {
	s.plan.Table = s.syntax.sibling(s.plan.Live, name)
	s.shadow = &shadowTables{live: []string{s.plan.Live}, shadows: []string{s.plan.Table}}
	if s.plan.Custom() {
		s.shadow = s.redirectStatements(name)
	}
}

// createShadow creates a shadow table if it is missing. No transaction is open before or after the call.
func (s *Sink[S]) createShadow(ctx context.Context, c S, live, shadow string) error {
	return s.changeTable(ctx, c, shadow, func(t *Table) error {
		if t.Exists {
			return nil
		}
		return s.dialect.CopyTable(ctx, c, live, t)
	})
}

// Peek implements subscription.Peeker.
func (s *Sink[S]) Peek(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if errors.Is(s.WithConn(ctx, func(c S) error {
		_, err := s.dialect.LockCheckpoint(ctx, c, lane, func() {})
		return err
	}), subscription.ErrCheckpointConflict) {
		return row, nil // there is no row, and LoadCheckpoint would create one
	}
	err = s.WithConn(ctx, func(c S) error {
		r, err := s.dialect.LoadCheckpoint(ctx, c, lane)
		if err == nil {
			row = r.Row
		}
		return err
	})
	return row, err
}

// Rebuildable checks that a rebuild is possible by creating a shadow table, which it does not keep.
func (s *Sink[S]) Rebuildable(ctx context.Context) (notes []string, err error) {
	if s.plan.Custom() {
		return s.statementsRebuildable(ctx)
	}
	var invalid error
	name := s.dialect.Quote(s.plan.Table)
	err = s.WithConn(ctx, func(c S) error {
		r, t, err := s.inspect(ctx, c, s.plan.Table)
		switch {
		case err != nil:
			return err
		case r == nil:
			invalid = errs.New(errs.Invalid, "table %s does not exist; restart the subscription to populate it from the start", name)
			return nil
		case !r.baseTable:
			invalid = errs.New(errs.Invalid, "%s is not a base table; a view or foreign table cannot be rebuilt", name)
			return nil
		}
		if notes = s.typeNotes(t); r.triggers != "" {
			notes = append(notes, fmt.Sprintf("triggers on %s will fire for changed rows: %s", name, r.triggers))
		}
		if r.referencedBy != "" {
			notes = append(notes, "the rebuild is blocked if it must delete a row that a foreign key references; see "+r.referencedBy)
		}
		trial := s.syntax.sibling(s.plan.Table, "gesta_rebuild_trial")
		if err := s.dialect.CopyTable(ctx, c, s.plan.Table, s.syntax.NewTable(trial, s.dialect.Quote(trial))); err != nil {
			return err
		}
		if err := c.Exec(ctx, "drop table if exists "+s.dialect.Quote(trial)); err != nil { // MySQL cannot roll back DDL
			return err
		}
		_, err = c.Select(ctx, "select 1")
		return err
	})
	return notes, cmp.Or(invalid, err)
}

// Replace copies the shadow table's rows to the live table. It blocks the live subscription once the rebuild has almost
// caught up.
func (s *Sink[S]) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	err = s.WithConn(ctx, func(c S) (err error) {
		if done, err = s.replace(ctx, c, &r); err != nil || !done {
			return err
		}
		return s.dropShadows(ctx, c)
	})
	return done && err == nil, err
}

func (s *Sink[S]) replace(ctx context.Context, c S, r *subscription.Replacement) (done bool, err error) {
	poll := func() (progress, error) { return s.progress(ctx, c, r, false) }
	p, err := poll()
	if err != nil || p.done {
		return err == nil, err
	}
	if behind, err := p.behind(); err != nil || behind > subscription.MaxSwitchLag {
		return false, err
	}
	if s.plan.Custom() {
		err = cmp.Or(s.shadow.redirectErr, s.checkStatementTables(ctx, c, s.shadow.live))
	} else {
		err = s.extendLive(ctx, c)
	}
	if err != nil {
		return false, err
	}
	if blocked, err := s.dialect.BlockLive(ctx, c, r); err != nil || !blocked {
		return false, err
	}
	if p, err = catchUp(ctx, poll); err != nil || p.done {
		return err == nil, err
	}
	if p, err = s.progress(ctx, c, r, true); err != nil || p.done {
		return err == nil, err
	}
	if behind, err := p.behind(); err != nil || behind > 0 {
		return false, err // a checkpoint has moved in the meantime, for example because the rebuild was restarted
	}
	return s.switchOver(ctx, c, p)
}

// Abandon drops the shadow table, and prevents workers from recreating it.
func (s *Sink[S]) Abandon(ctx context.Context, subscription string) error {
	return s.WithConn(ctx, func(c S) error {
		if err := s.cursors.transact(ctx, c, s.retire(subscription, "")...); err != nil {
			return err
		}
		if err := CommitRepeatable(ctx, c); err != nil {
			return err
		}
		return s.dropShadows(ctx, c)
	})
}

// retire returns statements that pause a rebuild's checkpoints, so that a late worker cannot recreate the shadow table.
// The rows record the label of the table that received the data.
func (s *Sink[S]) retire(rebuild, label string) []string {
	return []string{
		s.cursors.update(nil, s.syntax.Text(label), TableID{}) + ", paused = true where subscription = " + s.syntax.Text(rebuild),
		"delete from " + s.cursors.cursors + s.whereRecordedColumns(rebuild),
		"delete from " + s.cursors.cursors + s.whereAuxiliary(rebuild+recordedSpelling),
	}
}

// dropShadows rolls back any open transaction, and drops the shadow tables that still exist.
func (s *Sink[S]) dropShadows(ctx context.Context, c S) error {
	c.Rollback()
	if err := c.Begin(ctx); err != nil {
		return err
	}
	for _, name := range s.shadow.shadows {
		if err := c.Exec(ctx, "drop table if exists "+s.dialect.Quote(name)); err != nil {
			return err
		}
	}
	return CommitRepeatable(ctx, c)
}

// cleanupTimeout limits dropIfRetired, which delays a worker that is stopping.
const cleanupTimeout = 2 * time.Second

// dropIfRetired drops the shadow tables if the rebuild has ended. DDL runs without the checkpoint's lock, so the caller
// may have recreated a table that a concurrent switch had just dropped. The end of a rebuild also cancels ctx. A
// failure is ignored, because it leaves only an unused table behind.
func (s *Sink[S]) dropIfRetired(ctx context.Context, lane subscription.Lane) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_ = s.WithConn(ctx, func(c S) error {
		r, err := s.dialect.LoadCheckpoint(ctx, c, lane)
		if err != nil || !r.retired() {
			return err
		}
		return s.dropShadows(ctx, c)
	})
}
