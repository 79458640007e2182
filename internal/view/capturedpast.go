package view

import (
	"cmp"
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// CheckCapturedPast returns a warning if a view of a captured table may not show a state that its database had at a point.
// It refuses a point that precedes the end of the initial snapshot, or the first record of the table's sources. The caller
// has a snapshot of the view for that point.
func (s *Store) CheckCapturedPast(ctx context.Context, view *tables.Entry, at coveragelog.Point) ([]notice.Notice, error) {
	t := view.Table
	l := t.Capture.NewestLayout.Load()
	if l == nil || t.Capture.Coverage == nil {
		return nil, nil
	}
	u, err := t.Capture.Coverage.CheckCapture(ctx, t.Plan.Topic, l.Takeovers, at)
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
	case u.PrecedesRecords:
		err = errBeforeRecords(view.Name, u.Source, u.After)
	}
	return []notice.Notice{tables.DiffersFromTable(view.Name, coveragelog.Explain(u, true))}, err
}

func errSnapshotRunning(view, sourceName string) error {
	return errs.New(errs.Invalid, "view %s has no complete past yet, because source %s has not finished the table's "+
		"initial snapshot; see gesta sources describe %[2]s", view, sourceName).With("field", "at").With("view", view)
}

// errBeforeSnapshot refuses a point before the end of an initial snapshot. end is zero if its time is unknown.
func errBeforeSnapshot(view string, end time.Time) error {
	return errs.New(errs.Invalid, "view %s has no complete past before the end of its table's initial snapshot; "+
		"%s, or query %[1]s_history", view, useLaterPoint(end)).With("field", "at").With("view", view)
}

// errBeforeRecords refuses a point that precedes the records of a table. covered is the first covered time, or zero.
func errBeforeRecords(view, sourceName string, covered time.Time) error {
	return errs.New(errs.Invalid, "view %s has no complete past before source %s began to record its progress, because "+
		"the end of the table's initial snapshot is not recorded; %s, or query %[1]s_history, which keeps every version",
		view, sourceName, useLaterPoint(covered)).With("field", "at").With("view", view)
}

// useLaterPoint returns the remedy that names the first usable time, unless that is zero.
func useLaterPoint(first time.Time) string {
	if first.IsZero() {
		return "use a later point"
	}
	return "use " + coveragelog.FormatTime(first) + " or later"
}
