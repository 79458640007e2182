package sqlsink

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/errs"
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
func (s *Sink[C]) Shadow(name string) { s.dialect.Shadow(name) }

// Rebuildable checks that a rebuild is possible by creating a shadow table, which it does not keep.
func (s *Sink[C]) Rebuildable(ctx context.Context) (notes []string, err error) {
	var unfit error
	_, name := s.dialect.Name()
	err = s.WithConn(ctx, func(c C) error {
		t, err := s.dialect.Inspect(ctx, c)
		switch {
		case err != nil:
			return err
		case t == nil:
			const remedy = "restart the subscription to populate it from the start"
			unfit = errs.New(errs.Invalid, "table %s does not exist; %s", name, remedy)
			return nil
		case !t.BaseTable:
			unfit = errs.New(errs.Invalid, "%s is not a base table; a view or foreign table cannot be rebuilt", name)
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
	return notes, cmp.Or(unfit, err)
}

// Replace copies the shadow table's rows to the live table. It blocks the live subscription once the rebuild has almost
// caught up.
func (s *Sink[C]) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	err = s.WithConn(ctx, func(c C) (err error) {
		if done, err = s.replace(ctx, c, &r); err != nil || !done {
			return err
		}
		return s.dialect.AfterSwitch(ctx, c)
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
	return s.dialect.Switch(ctx, c, r)
}

// Abandon drops the shadow table, and prevents workers from recreating it.
func (s *Sink[C]) Abandon(ctx context.Context, subscription string) error {
	return s.WithConn(ctx, func(c C) error { return s.dialect.Abandon(ctx, c, subscription) })
}
