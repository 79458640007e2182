package view

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
)

// CheckCapturedPast returns a warning if a view of a captured table may not show a state that its database had at a point.
// It refuses a point before the end of the initial snapshot. The caller has a snapshot of the view for that point.
func (s *Store) CheckCapturedPast(ctx context.Context, view *Table, at coveragelog.Point) ([]notice.Notice, error) {
	t := view.t
	l := t.newestLayout.Load()
	if l == nil || t.coverage == nil {
		return nil, nil
	}
	u, err := t.coverage.CheckCapture(ctx, t.plan.topic, at)
	if err == nil && u == nil {
		u, err = t.checkPastTakeover(ctx, l, at.Position)
	}
	switch {
	case err != nil:
		return nil, err
	case u == nil && l.Caveat != "" && at.Offset >= l.Offset:
		return []notice.Notice{differsFromTable(view.Name, l.Caveat)}, nil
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
	return []notice.Notice{differsFromTable(view.Name, coveragelog.Explain(u, true))}, err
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

// inferInitialSnapshot returns cursor.Initial after a table's next records. Release 0.5 depends on it after a rollback, so
// it is maintained even if the source has recorded the snapshot.
func (r *runner) inferInitialSnapshot(ctx context.Context, m member, records []*record) (fallback.InitialSnapshot, error) {
	known := m.Initial
	if !m.history || !m.plan.captured {
		return known, nil
	}
	definitions := m.lanes[r.shard].definitions.versions
	known.Source = definitions[len(definitions)-1].Source
	known.End = max(known.End, definitions[0].offset)
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return known.After(ctx, r.readerSince(m.Removal), func(yield func(*eventwire.View) bool) {
		for _, e := range records {
			if !yield(&e.View) {
				return
			}
		}
	})
}

// checkUnrecordedSnapshot refuses an offset that package fallback places inside the initial snapshot.
func (s *Store) checkUnrecordedSnapshot(ctx context.Context, view *Table, offset uint64) (err error) {
	t := view.t
	var running string
	if !t.isCaptured.Load() {
		running, err = t.sourceWithPendingSnapshot(ctx, s.o)
		if err != nil {
			return err
		}
		// The inference needs the snapshot's last rows, which can follow the offset.
		n, err := s.Snapshot(ctx, Request{
			Views: []string{view.Stored}, Begin: func(*Catalog) error { return nil }, Interrupt: func(error) {},
		})
		if err != nil {
			return err
		}
		n.Release()
	}
	var known fallback.InitialSnapshot
	s.tables.inspect(func() { known = t.progress.Cursors[t.shards[0]].Initial })
	if running != "" && !known.Superseded {
		return errSnapshotRunning(view.Name, running)
	}
	t.isCaptured.Store(true)
	switch {
	case offset >= known.End:
		return nil
	case known.Recorded == 0:
		return errBeforeSnapshot(view.Name, time.Time{})
	}
	return errBeforeSnapshot(view.Name, time.Unix(0, known.Recorded))
}

// sourceWithPendingSnapshot returns the name of the table's source if that has yet to complete a snapshot of it, or "".
func (t *table) sourceWithPendingSnapshot(ctx context.Context, o *Options) (string, error) {
	capturing, exists := sourceOf(o.Meta, t.newestLayout.Load().Source, t.plan.topic)
	if !exists {
		return "", nil
	}
	log, err := o.Router.Shard(t.shards[0])
	if err != nil {
		return "", err
	}
	checkpoint, err := source.LoadCheckpoint(ctx, log, capturing.ID)
	if err != nil {
		return "", err
	}
	pending, err := fallback.HasPendingSnapshot(checkpoint, t.plan.topic)
	if err != nil || !pending {
		return "", err
	}
	return capturing.Name, nil
}

// columnOrigin is the definition that added a column to an existing table, or last changed its type.
type columnOrigin struct {
	Name    string `json:"name"`
	Offset  uint64 `json:"offset"`
	Time    int64  `json:"time"`
	Retyped bool   `json:"retyped,omitempty"`
}

// originsOf returns the origins of those columns of the newest definition that the oldest lacks in that form.
func originsOf(versions []tableVersion) (origins []columnOrigin) {
	for _, c := range versions[len(versions)-1].Columns {
		for i := len(versions) - 1; i > 0; i-- {
			before := versions[i-1].Columns
			at := slices.IndexFunc(before, func(other tabledef.Column) bool { return other.ID == c.ID })
			if at < 0 || before[at].Type.Kind != c.Type.Kind || before[at].Type.Native != c.Type.Native {
				origins = append(origins, columnOrigin{c.Name, versions[i].offset, versions[i].recorded, at >= 0})
				break
			}
		}
	}
	return origins
}

// CheckPastColumns returns a warning for each captured column that a statement depends on, but that the table did not have
// with its current type at an offset. reads reports whether the statement reads one of the view's columns.
func (t *Table) CheckPastColumns(offset uint64, reads func(column string) bool) (warnings []notice.Notice) {
	l := t.t.newestLayout.Load()
	if l == nil {
		return nil
	}
	for _, origin := range l.Origins {
		if offset >= origin.Offset || !t.t.plan.dependsOn(origin.Name, reads) {
			continue
		}
		change := "did not exist"
		if origin.Retyped {
			change = "had another type"
		}
		since := coveragelog.FormatTime(time.Unix(0, origin.Time))
		cause := "column " + origin.Name + " " + change + " before " + since + "; omit it, or query a later time"
		warnings = append(warnings, differsFromTable(cmp.Or(t.HistoryOf, t).Name, cause))
	}
	return warnings
}

// dependsOn reports whether a column of the captured table selects the rows, or determines a column that is read.
func (p *plan) dependsOn(captured string, reads func(column string) bool) bool {
	for i := range p.source {
		if p.source[i].Name == captured && reads(p.columns[p.builtins+i].Name) {
			return true
		}
	}
	for _, x := range p.values {
		if reads(x.name) && x.readsAny([]string{captured}) {
			return true
		}
	}
	return p.where != nil && p.where.readsAny([]string{captured})
}
