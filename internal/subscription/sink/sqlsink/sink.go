package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// ErrMirror is returned when a table sink is opened for a mirror.
var ErrMirror = errors.New("a mirror cannot be opened as a table sink; use its package under internal/mirror")

// Sink is the transactional sink for a SQL database. It may be used by several lanes concurrently.
type Sink[S Session] struct {
	Store[S]
	plan    *Plan
	dialect Dialect[S]
	cursors *Cursors[S]
	syntax  *Syntax
	// known caches the target's description. A batch that relies on it commits only if its Guard is true.
	known  atomic.Pointer[Table]
	shadow *shadowTables // nil unless the sink belongs to a rebuild
	// denied is set once the database has refused to add columns. A column is then not needed until it has a value.
	denied atomic.Bool
	// spellings is nil unless the table converts the keys of streams.
	spellings atomic.Pointer[knownSpellings]
}

var _ subscription.Rebuilder = (*Sink[Session])(nil)

// New returns the sink that writes a plan's rows through a dialect, which embeds cursors.
func New[S Session](plan *Plan, dialect Dialect[S], cursors *Cursors[S]) *Sink[S] {
	return &Sink[S]{Store: NewStore[S](dialect), plan: plan, dialect: dialect, cursors: cursors, syntax: cursors.syntax}
}

// Check validates the subscription against the database with the delivery code, in a number of round trips that does
// not depend on the plan's size. It leaves nothing behind, and returns warnings for the operator.
func (s *Sink[S]) Check(ctx context.Context) (notes []string, err error) {
	err = s.WithConn(ctx, func(c S) error {
		t, err := s.describe(ctx, c)
		if err != nil {
			return err
		}
		b := &Batch{}
		if !t.Exists && !s.plan.Custom() {
			if b.assumed = filter.Text; s.plan.NoCreate {
				return MissingTableFailure(t.Name, t.Quoted)
			}
		}
		check := func(missing []Definition) error {
			c.Rollback()
			if err := c.Begin(ctx); err != nil {
				return err
			}
			return s.dialect.Check(ctx, c, t, missing)
		}
		missing := s.definitions(t, b)
		if err = check(missing); t.Exists && len(missing) > 0 && s.isDenied(err) {
			err, notes = check(nil), []string{"warning: the sink's role may not be able to add column " + missing[0].Quoted +
				" to table " + t.Quoted + "; add it in the database before its first value arrives"}
		}
		if err != nil || !t.Exists {
			return err
		}
		notes = append(notes, s.typeNotes(t)...)
		return s.checkCycles(ctx, c, t)
	})
	return notes, err
}

// Reach is like Check, but discards the warnings.
func (s *Sink[S]) Reach(ctx context.Context) error {
	_, err := s.Check(ctx)
	return err
}

// label returns the name that gesta_cursors has for a table.
func (s *Sink[S]) label(table string) string {
	if s.syntax.Embedded {
		return cmp.Or(table, "(statements)")
	}
	return s.dialect.Quote(table)
}

// Load returns the lane's row, after waiting for any transaction that has locked it. It also returns the row with a
// FaultStop failure. Passing that row to Commit continues with the table in its current state.
func (s *Sink[S]) Load(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if s.shadow != nil {
		if s.shadow.redirectErr != nil {
			return row, s.dialect.Failure(s.shadow.redirectErr)
		}
		defer s.dropIfRetired(ctx, lane)
	}
	err = s.WithConn(ctx, func(c S) error {
		r, err := s.dialect.LoadCheckpoint(ctx, c, lane)
		if err != nil {
			return err
		}
		err = s.load(ctx, c, lane, r)
		row = r.Row
		return err
	})
	return row, err
}

func (s *Sink[S]) load(ctx context.Context, c S, lane subscription.Lane, r *Checkpoint) error {
	if !r.Paused && r.TableLost() {
		if !s.plan.Refill {
			return lostTableFailure(s.plan.Table, s.dialect.Quote(s.plan.Table), !r.Current.Exists)
		}
		r.Counter, r.Cursor = r.Counter+1, nil
		if err := s.dialect.ResetCheckpoint(ctx, c, lane); err != nil {
			return err
		}
		if err := s.countRecorded(ctx, c, lane); err != nil {
			return err
		}
	}
	if err := s.detectUnrecorded(ctx, c, lane); err != nil {
		return err
	}
	if !r.Paused && s.plan.replacesFields() {
		if err := s.startRecording(ctx, c, lane); err != nil {
			return err
		}
	}
	// not earlier, or another lane could recreate a lost table that awaits an operator's decision
	s.known.Store(nil)
	if err := CommitRepeatable(ctx, c); err != nil || r.Paused {
		return err
	}
	switch {
	case !s.plan.Custom():
		t, err := s.ensure(ctx, c, &Batch{})
		if err != nil {
			return err
		}
		return s.readSpellings(ctx, c, lane, t)
	case s.shadow != nil && len(r.Cursor) == 0:
		return s.createShadows(ctx, c)
	}
	return nil
}

// errAltered is returned for a batch that relied on an outdated description of the target.
var errAltered = &subscription.Failure{Fault: subscription.FaultTransient, Message: "the table was altered while a batch was being written"}

// Commit writes the events and the next checkpoint in one transaction. If the target has been altered, it writes them
// again.
func (s *Sink[S]) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) (err error) {
	if known.Lost {
		s.known.Store(nil)
	}
	attemptWork := func(c S, w *Work) error {
		write := func(beforeWrite func() error) error { return s.commit(ctx, c, known, next, events, w, beforeWrite) }
		err := write(func() error { return nil })
		if err != nil {
			err = s.retryOnCycle(ctx, c, w.Batch, err, write)
		}
		return s.diagnose(ctx, c, w, s.dialect.Failure(err))
	}
	attempt := func(c S) error {
		for mode := resetAll; ; mode++ {
			w := &Work{Lane: lane, Events: len(events), resets: mode}
			err := attemptWork(c, w)
			if err == nil && w.mapped != nil {
				w.mapped.ReportKept()
			}
			if err == nil && w.readsSpellings && s.readSpellings(ctx, c, lane, w.Table) != nil {
				s.spellings.Store(nil) // the batch is committed, so the next one reads them instead
			}
			if mode == resetNone || !w.hasResets || !s.isRejection(err) {
				return err
			}
		}
	}
	if err = s.WithConn(ctx, attempt); err == errAltered {
		err = s.WithConn(ctx, attempt)
	}
	if err == errAltered {
		again := *errAltered // the caller may modify it
		err = &again
	}
	if err != nil && s.shadow != nil {
		s.dropIfRetired(ctx, lane)
	}
	return err
}

func (s *Sink[S]) commit(ctx context.Context, c S, known subscription.Row, next []byte, events []subscription.Event,
	w *Work, beforeWrite func() error) error {
	var refused error
	lock := func(concurrently func()) (*Checkpoint, error) {
		r, err := s.dialect.LockCheckpoint(ctx, c, w.Lane, concurrently)
		if err = cmp.Or(refused, err); err != nil {
			return nil, err
		}
		return r, r.Check(known, w.Events)
	}
	r, err := lock(func() { refused = s.mapEvents(w, events) })
	if err != nil {
		return err
	}
	if w.Batch != nil || len(w.Calls) > 0 {
		b, t := cmp.Or(w.Batch, &Batch{}), s.known.Load()
		if t == nil || !t.Exists && !s.plan.Custom() || len(s.definitions(t, b)) > 0 {
			c.Rollback() // DDL runs before a batch, never within one
			if t, err = s.ensure(ctx, c, b); err != nil {
				return err
			}
			if r, err = lock(func() {}); err != nil {
				return err
			}
		}
		w.Table, r.Guard = t, t.Guard
	}
	if err := beforeWrite(); err != nil {
		return err
	}
	if err := s.inheritVersions(ctx, c, r, next); err != nil {
		return err
	}
	if err := s.write(ctx, c, w); err != nil {
		return err
	}
	if err := s.countRecorded(ctx, c, w.Lane); err != nil {
		return err
	}
	if err := s.dialect.SaveCheckpoint(ctx, c, w.Lane, r, next); err != nil {
		return err
	}
	return c.Commit(ctx)
}

// inheritVersions keeps the versions of deleted rows if the subscription continues in another table of the same name.
// A restore can change a table's mark, or the name of its database. A restart from an earlier position does not inherit
// them, because it delivers the deletions again.
func (s *Sink[S]) inheritVersions(ctx context.Context, c S, r *Checkpoint, next []byte) error {
	if s.plan.Version == "" || !r.Stored.Exists || !r.Current.Exists {
		return nil
	}
	label := s.label(s.plan.Table)
	_, name := SplitName(s.plan.Table)
	from, to := s.cursors.VersionMark(r.label, r.Stored), s.cursors.VersionMark(label, r.Current)
	if from == to || r.label != label && !strings.HasSuffix(r.label, s.syntax.Quote(name)) {
		return nil
	}
	var was, now subscription.Checkpoint
	if len(next) == 0 || was.Apply(r.Cursor) == nil && now.Apply(next) == nil && now.Position.Offset < was.Position.Offset {
		return nil
	}
	move := s.cursors.moveVersions(from, to)
	if s.syntax.MarkIsOID { // a restore may have given the old OID to another table
		move += " and not exists (select from pg_class where oid = " + from + ")"
	}
	return c.Exec(ctx, move)
}

// diagnose rereads the catalog before a classified error is attributed to an event. It returns errAltered if the
// description that the batch relied on is outdated, and ErrCheckpointConflict if the table has been replaced.
func (s *Sink[S]) diagnose(ctx context.Context, c S, w *Work, err error) error {
	var f *subscription.Failure
	if w.Table == nil || !errors.As(err, &f) && !errors.Is(err, subscription.ErrCheckpointConflict) {
		return err
	}
	c.Rollback()
	if f == nil || f.Fault == subscription.FaultEvent || f.Fault == subscription.FaultUnknown || f.Fault == subscription.FaultSink {
		switch now, failed := s.describe(ctx, c); {
		case failed != nil && s.plan.Custom():
			s.known.Store(nil)
		case failed != nil:
			if f != nil && f.Fault == subscription.FaultEvent && errs.AsPanic(err) == nil { // the guard may be the cause
				return failed
			}
		case now.ID != w.Table.ID:
			return subscription.ErrCheckpointConflict // Load decides how to continue
		case !reflect.DeepEqual(now, w.Table):
			s.known.Store(nil)
			return errAltered
		}
	}
	if f != nil {
		s.dialect.Diagnose(ctx, c, w, f)
	}
	return err
}
