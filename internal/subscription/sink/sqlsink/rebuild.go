package sqlsink

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A rebuild copies the shadow table's rows into the live table instead of renaming it. This preserves the live table's
// indexes, grants, views, foreign keys, triggers, publications and any columns that other writers fill. Only rows that
// differ are written.

// Relation describes the properties of a live table that affect a rebuild.
type Relation struct {
	// BaseTable is false for a view or a foreign table.
	BaseTable bool
	// Triggers lists the table's triggers, and ReferencedBy the other tables that have a foreign key to it. Both are
	// separated by commas.
	Triggers, ReferencedBy string
}

// Shadow redirects the sink to a shadow table, which is created like the live table.
func (s *Sink[C]) Shadow(name string) {
	if s.shadow = new(shadowTables[C]); s.plan.Custom() {
		s.redirectStatements(name)
	}
	s.dialect.Shadow(name)
}

// Rebuildable checks that a rebuild is possible by creating a shadow table, which it does not keep.
func (s *Sink[C]) Rebuildable(ctx context.Context) (notes []string, err error) {
	if s.plan.Custom() {
		return s.statementsRebuildable(ctx)
	}
	var redirectErr error
	_, name := s.dialect.Name()
	err = s.WithConn(ctx, func(c C) error {
		t, err := s.dialect.Inspect(ctx, c)
		switch {
		case err != nil:
			return err
		case t == nil:
			const remedy = "restart the subscription to populate it from the start"
			redirectErr = errs.New(errs.Invalid, "table %s does not exist; %s", name, remedy)
			return nil
		case !t.BaseTable:
			redirectErr = errs.New(errs.Invalid, "%s is not a base table; a view or foreign table cannot be rebuilt", name)
			return nil
		}
		if t.Triggers != "" {
			notes = append(notes, fmt.Sprintf("triggers on %s will fire for changed rows: %s", name, t.Triggers))
		}
		if t.ReferencedBy != "" {
			const blocked = "the rebuild is blocked if it must delete a row that a foreign key references; see "
			notes = append(notes, blocked+t.ReferencedBy)
		}
		return s.dialect.TryShadow(ctx, c, "gesta_rebuild_trial")
	})
	return notes, cmp.Or(redirectErr, err)
}

// Replace copies the shadow table's rows to the live table. It blocks the live subscription once the rebuild has almost
// caught up.
func (s *Sink[C]) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	err = s.WithConn(ctx, func(c C) (err error) {
		if done, err = s.replace(ctx, c, &r); err != nil || !done {
			return err
		}
		return s.dropShadows(ctx, c)
	})
	return done && err == nil, err
}

func (s *Sink[C]) replace(ctx context.Context, c C, r *subscription.Replacement) (done bool, err error) {
	poll := func() (*Progress, error) { return s.dialect.Progress(ctx, c, r, false) }
	p, err := poll()
	if err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.behind(); err != nil || behind > subscription.MaxSwitchLag {
		return false, err
	}
	if err := cmp.Or(s.shadow.redirectErr, s.checkStatementTables(ctx, c, s.shadow.live)); err != nil {
		return false, err
	}
	if blocked, err := s.dialect.BlockLive(ctx, c, r); err != nil || !blocked {
		return false, err
	}
	if p, err = catchUp(ctx, poll); err != nil || p.Done {
		return err == nil, err
	}
	if p, err = s.dialect.Progress(ctx, c, r, true); err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.behind(); err != nil || behind > 0 {
		return false, err // a checkpoint has moved in the meantime, for example because the rebuild was restarted
	}
	for _, t := range s.shadow.tables {
		if err := t.CopyShadow(ctx, c); err != nil {
			return false, err
		}
	}
	return s.dialect.Switch(ctx, c, r)
}

// Abandon drops the shadow table, and prevents workers from recreating it.
func (s *Sink[C]) Abandon(ctx context.Context, subscription string) error {
	return s.WithConn(ctx, func(c C) error {
		if err := s.dialect.Abandon(ctx, c, subscription); err != nil {
			return err
		}
		return s.dropShadows(ctx, c)
	})
}

// dropShadows drops the shadow tables that still exist.
func (s *Sink[C]) dropShadows(ctx context.Context, c C) error {
	for _, t := range s.shadow.tables {
		if err := t.DropShadow(ctx, c); err != nil {
			return err
		}
	}
	return s.dialect.DropShadow(ctx, c)
}

// cleanupTimeout limits dropIfRetired, which delays a worker that is stopping.
const cleanupTimeout = 2 * time.Second

// dropIfRetired drops the shadow tables if the rebuild has ended. DDL runs without the checkpoint's lock, so the caller
// may have recreated a table that a concurrent switch had just dropped. The end of a rebuild also cancels ctx. A
// failure is ignored, because it leaves only an unused table behind.
func (s *Sink[C]) dropIfRetired(ctx context.Context, lane subscription.Lane) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_ = s.WithConn(ctx, func(c C) error {
		r, err := s.dialect.LoadCheckpoint(ctx, c, lane)
		if err != nil || !r.retired() {
			return err
		}
		return s.dropShadows(ctx, c)
	})
}
