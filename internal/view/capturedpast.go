package view

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// CheckCapturedPast returns a warning if a view of a captured table may not show a state that its database had at a point.
// It refuses a point before the end of the initial snapshot. The caller has a snapshot of the view for that point.
func (s *Store) CheckCapturedPast(ctx context.Context, view *tables.Entry, at coveragelog.Point) ([]notice.Notice, error) {
	t := view.Table
	l := t.Capture.NewestLayout.Load()
	if l == nil || t.Capture.Coverage == nil {
		return nil, nil
	}
	u, err := t.Capture.Coverage.CheckCapture(ctx, t.Plan.Topic, at)
	if err == nil && u == nil {
		u, err = checkPastTakeover(ctx, t, l, at.Position)
	}
	switch {
	case err != nil:
		return nil, err
	case u == nil && l.Caveat != "" && at.Offset >= l.Offset:
		return []notice.Notice{tables.DiffersFromTable(view.Name, l.Caveat)}, nil
	case u == nil:
		return nil, nil
	}
	u.Source = cmp.Or(u.Source, l.Source)
	switch {
	case u.Reason == coverage.Initial && u.IsOpen():
		err = errSnapshotRunning(view.Name, u.Source)
	case u.Reason == coverage.Initial:
		err = errBeforeSnapshot(view.Name, u.After)
	case u.Reason == coverage.Unrecorded && u.From == 0:
		err = s.checkUnrecordedSnapshot(ctx, view, at.Offset)
	}
	return []notice.Notice{tables.DiffersFromTable(view.Name, coveragelog.Explain(u, true))}, err
}

func errSnapshotRunning(view, sourceName string) error {
	return errs.New(errs.Invalid, "view %s has no complete past yet, because source %s has not finished the table's "+
		"initial snapshot; see gesta sources describe %[2]s", view, sourceName).With("field", "at").With("view", view)
}

// errBeforeSnapshot refuses a point before the end of an initial snapshot. end is zero if its time is unknown.
func errBeforeSnapshot(view string, end time.Time) error {
	remedy := "use a later point"
	if !end.IsZero() {
		remedy = "use " + coveragelog.FormatTime(end) + " or later"
	}
	return errs.New(errs.Invalid, "view %s has no complete past before the end of its table's initial snapshot; "+
		"%s, or query %[1]s_history", view, remedy).With("field", "at").With("view", view)
}

// checkUnrecordedSnapshot refuses an offset that package fallback places inside the initial snapshot.
func (s *Store) checkUnrecordedSnapshot(ctx context.Context, view *tables.Entry, offset uint64) (err error) {
	t := view.Table
	var running string
	if !t.Capture.HasInitialRows.Load() {
		running, err = s.sourceWithPendingSnapshot(ctx, t)
		if err != nil {
			return err
		}
		// The inference needs the snapshot's last rows, which can follow the offset.
		n, err := s.Snapshot(ctx, Request{
			Views: []string{view.Stored}, Begin: func(*tables.Catalog) error { return nil }, Interrupt: func(error) {},
		})
		if err != nil {
			return err
		}
		n.Release()
	}
	var known fallback.InitialSnapshot
	s.tables.Inspect(func() { known = t.CursorIn(t.Shards[0]).Initial })
	if running != "" && !known.Superseded {
		return errSnapshotRunning(view.Name, running)
	}
	t.Capture.HasInitialRows.Store(true)
	switch {
	case offset >= known.End:
		return nil
	case known.Recorded == 0:
		return errBeforeSnapshot(view.Name, time.Time{})
	}
	return errBeforeSnapshot(view.Name, time.Unix(0, known.Recorded))
}

// sourceWithPendingSnapshot returns the name of the table's source if that has yet to complete a snapshot of it, or "".
func (s *Store) sourceWithPendingSnapshot(ctx context.Context, t *tables.Table) (string, error) {
	capturing, exists := t.SourceOf(t.Capture.NewestLayout.Load())
	if !exists {
		return "", nil
	}
	log, err := s.o.Router.Shard(t.Shards[0])
	if err != nil {
		return "", err
	}
	checkpoint, err := source.LoadCheckpoint(ctx, log, capturing.ID)
	if err != nil {
		return "", err
	}
	pending, err := fallback.HasPendingSnapshot(checkpoint, t.Plan.Topic)
	if err != nil || !pending {
		return "", err
	}
	return capturing.Name, nil
}

// checkPastTakeover returns a finding if the table had rows at a position that an unrecorded takeover had left, or nil.
func checkPastTakeover(ctx context.Context, t *tables.Table, l *rowmap.Layout, at position.Position) (*coverage.Uncovered, error) {
	i := slices.IndexFunc(l.Takeovers, func(o rowmap.Takeover) bool { return o.Offset <= at.Offset })
	if i < 0 || t.Capture.IsClean(l.Takeovers[i], at.Offset) {
		return nil, nil
	}
	last := l.Takeovers[i]
	isRecorded, err := t.Capture.Coverage.WasRecording(ctx, t.Plan.Topic, last.Source, last.Time)
	if err != nil || isRecorded {
		return nil, err
	}
	search := fallback.ForeignRow{Topic: t.Plan.Topic, Source: last.Source, Takeover: last.Offset}
	found, err := t.Capture.Coverage.HadForeignRows(ctx, search, at)
	if err != nil || !found {
		return nil, err
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}, Source: last.Source}, nil
}
