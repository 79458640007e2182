package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Sink is the mirror for a SQL database. It may be used by several lanes concurrently.
type Sink[C sqlsink.Conn] struct {
	sqlsink.Store[C]
	dialect                     Dialect[C]
	allowDrop, noCreate, refill bool
	settings                    map[resource.TableName]resource.MirroredTable
	// idle maps each subscription.Lane to its *lane between calls. A call takes it out, and puts it back only if it
	// succeeds, so that everything is read again after an error.
	idle sync.Map
	// postponed maps a subscription.Lane to the result of Postponed.
	postponed sync.Map
}

var _ subscription.Mirror = (*Sink[sqlsink.Conn])(nil)

// New returns the mirror for a subscription with the given settings.
func New[C sqlsink.Conn](settings *resource.Table, dialect Dialect[C]) *Sink[C] {
	tables := map[resource.TableName]resource.MirroredTable{}
	for name, table := range settings.Tables {
		tables[resource.ParseTableName(name)] = table
	}
	return &Sink[C]{Store: sqlsink.NewStore[C](dialect), dialect: dialect, settings: tables,
		allowDrop: settings.AllowDrop, noCreate: settings.NoCreate, refill: settings.OnLoss == "refill"}
}

// Reach validates the subscription against the database. It leaves nothing behind.
func (s *Sink[C]) Reach(ctx context.Context) error {
	var types []string
	for _, table := range s.settings {
		types = slices.AppendSeq(types, maps.Values(table.Cast))
	}
	if err := s.WithConn(ctx, func(c C) error { return s.dialect.CheckMirror(ctx, c) }); err != nil || types == nil {
		return err
	}
	err := s.WithConn(ctx, func(c C) error { return s.dialect.CheckMirror(ctx, c, types...) })
	if err != nil {
		return fmt.Errorf("cannot use a cast in the tables field: %w", err)
	}
	return nil
}

// Postponed returns the schema changes of a lane that have failed and will be retried, ordered by table.
func (s *Sink[C]) Postponed(id subscription.Lane) []subscription.PostponedChange {
	stored, _ := s.postponed.Load(id)
	changes, _ := stored.([]subscription.PostponedChange)
	return changes
}

// Load returns the lane's row, after waiting for any transaction that has locked it. If a table has been dropped or
// replaced, it also returns a FaultStop failure. Passing that row to Commit continues with the tables as they are.
func (s *Sink[C]) Load(ctx context.Context, id subscription.Lane) (row subscription.Row, err error) {
	s.idle.Delete(id)
	l := &lane[C]{Sink: s, id: id}
	err = s.WithConn(ctx, func(c C) error {
		if err := s.dialect.CreateRecords(ctx, c); err != nil {
			return err
		}
		r, err := s.dialect.LoadCheckpoint(ctx, c, id)
		if err != nil {
			return err
		}
		err = l.load(ctx, c, r)
		row = r.Row
		return err
	})
	if l.known = row; err == nil && !row.Paused {
		l.settingsFailure = l.applySettings(ctx) // the next Commit tries again
		l.finish(ctx)
	}
	return row, err
}

func (l *lane[C]) load(ctx context.Context, c C, r *sqlsink.Checkpoint) error {
	if err := l.readRecords(ctx, c); err != nil {
		return err
	}
	lost, err := l.lostTables(ctx, c)
	switch {
	case err != nil:
		return err
	case len(lost) == 0 || r.Paused:
		return sqlsink.CommitRepeatable(ctx, c)
	case !l.refill:
		return lossFailure(lost)
	}
	r.Counter, r.Cursor = r.Counter+1, nil
	if err := l.dialect.ResetCheckpoint(ctx, c, l.id); err != nil {
		return err
	}
	return l.acceptLoss(ctx, c, lost)
}

func lossFailure(lost []*mirrored) error {
	name, others := lost[0].Name.String(), ""
	if len(lost) > 1 {
		others = fmt.Sprintf(" (and %d more)", len(lost)-1)
	}
	return &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Table: name, Message: fmt.Sprintf(
		"the table%s was dropped or replaced in the target; resume the subscription to continue with the next event, "+
			"then run `gesta sources resync %s` to copy the rows again", others, lost[0].Definition.Source)}
}

// Commit applies the definitions among the events, and then writes the rows and the next checkpoint in one transaction.
func (s *Sink[C]) Commit(ctx context.Context, id subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) error {
	l := &lane[C]{Sink: s, id: id}
	if idle, ok := s.idle.LoadAndDelete(id); ok && !known.Lost && idle.(*lane[C]).known.Counter == known.Counter {
		l = idle.(*lane[C])
	}
	l.known, l.events = known, len(events)
	if err := l.open(ctx); err != nil {
		return err
	}
	b, err := l.plan(ctx, events)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		err := s.WithConn(ctx, func(c C) error { return l.commit(ctx, c, b, next) })
		if err == nil {
			break
		}
		if !errors.Is(err, errObstacles) || attempt == maxAttempts {
			return err
		}
		if err := l.removeObstacles(ctx, b); err != nil {
			return err
		}
	}
	l.known = subscription.Row{Counter: known.Counter + 1, Cursor: next, Paused: known.Paused}
	l.finish(ctx)
	return nil
}

// maxAttempts limits how often Commit tries to write a batch while another session keeps altering its tables.
const maxAttempts = 3

// errObstacles reports that a table must be altered before a batch can be written. It is a Failure so that dialects
// pass it on unchanged.
var errObstacles = &subscription.Failure{Fault: subscription.FaultTransient, Message: "a table must be altered first"}

// commit writes a batch and the next checkpoint.
func (l *lane[C]) commit(ctx context.Context, c C, b *batch, next []byte) error {
	r, err := l.dialect.LockCheckpoint(ctx, c, l.id, b.mergeEarly)
	if err != nil {
		return err
	}
	if err := r.Check(l.known, l.events); err != nil {
		return err
	}
	if err := l.prepare(ctx, c, b); err != nil {
		return err
	}
	if err := l.write(ctx, c, b); err != nil {
		return err
	}
	if err := l.dialect.SaveCheckpoint(ctx, c, l.id, r, next); err != nil {
		return err
	}
	return c.Commit(ctx)
}
