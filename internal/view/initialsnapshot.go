package view

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/source"
)

// A captured table has no complete past before the end of its initial snapshot, which the log does not mark. However, a
// snapshot's event that starts a stream shows that the row was missing until then. The last such event counts as the end,
// unless it belongs to a later snapshot, which is recognized by reading a row for the second time.

// initialSnapshot is what a table with history has learned about the first snapshot of its captured table.
type initialSnapshot struct {
	Source string `json:"source"`
	// End is the offset of its last row or, if it has none, of the table's first definition. Recorded is that row's time.
	End      uint64 `json:"end"`
	Recorded int64  `json:"recorded,omitempty"`
	// Superseded is set once a later snapshot has begun, so that End is final.
	Superseded bool `json:"superseded,omitempty"`
}

// followInitialSnapshot returns what is known about a table's initial snapshot after its next records.
func (r *runner) followInitialSnapshot(ctx context.Context, m member, records []*record) (initialSnapshot, error) {
	known := m.Initial
	if !m.history || !m.plan.captured {
		return known, nil
	}
	definitions := m.lanes[r.shard].definitions.versions
	known.Source = definitions[len(definitions)-1].Source
	known.End = max(known.End, definitions[0].offset)
	earlier := known // before the current commit, whose first rows may be new even in a later snapshot
	for i, e := range records {
		if known.Superseded {
			break
		}
		if i > 0 && e.Recorded != records[i-1].Recorded {
			earlier = known
		}
		if string(e.Type) != typeRead {
			continue
		}
		if e.Revision == 1 {
			known.End = max(known.End, e.Offset)
			known.Recorded = e.Recorded
			continue
		}
		repeated, err := r.wasReadBefore(ctx, m, e)
		if err != nil {
			return known, err
		}
		if repeated {
			known = earlier
			known.Superseded = true
		}
	}
	return known, nil
}

// wasReadBefore reports whether a snapshot has read the row of a record earlier.
func (r *runner) wasReadBefore(ctx context.Context, m member, e *record) (wasRead bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: e.Topic, Key: e.Key, Types: [][]byte{e.Type}}
	first, err := logscan.First(ctx, r.readerSince(m.Removal), spec)
	return first != nil && first.Offset < e.Offset, err
}

// CheckPast returns an error if a view is that of a captured table whose initial snapshot was incomplete at a position.
func (s *Store) CheckPast(ctx context.Context, view *Table, at position.List) error {
	name := view.Name
	t := view.t
	if !t.plan.captured || len(t.shards) == 0 {
		return nil
	}
	shard := t.shards[0] // a source writes to one shard
	initial := func() (known initialSnapshot) {
		s.tables.inspect(func() { known = t.progress.Cursors[shard].Initial })
		return known
	}
	catchUp := func() error {
		n, err := s.Snapshot(ctx, Request{Views: []string{name}, Begin: func(*Catalog) error { return nil }})
		if err == nil {
			n.Release()
		}
		return err
	}
	if !t.isCaptured.Load() {
		if err := catchUp(); err != nil {
			return err
		}
		if err := t.checkSnapshotEnded(ctx, s.o, name, initial()); err != nil {
			return err
		}
		if err := catchUp(); err != nil { // with the snapshot's last rows
			return err
		}
		t.isCaptured.Store(initial().Source != "")
	}
	known := initial()
	if p, _ := at.In(shard); known.Source != "" && p.Offset >= known.End {
		return nil
	}
	remedy := "use a later point"
	if known.Recorded != 0 {
		remedy = "use " + event.Point{Kind: event.AtTime, Time: time.Unix(0, known.Recorded).UTC()}.String() + " or later"
	}
	return errs.New(errs.Invalid, "view %s has no complete past before the end of its table's initial snapshot, "+
		"or of a later one that found only new keys; %s, or query %[1]s_history", name, remedy).
		With("field", "at").With("view", name)
}

// checkSnapshotEnded returns an error while the source is taking a table's initial snapshot.
func (t *table) checkSnapshotEnded(ctx context.Context, o *Options, name string, known initialSnapshot) error {
	capturing, exists := sourceOf(o.Meta, known.Source, t.plan.topic)
	if known.Superseded || !exists {
		return nil
	}
	log, err := o.Router.Shard(t.shards[0])
	if err != nil {
		return err
	}
	pending, err := source.HasPendingSnapshot(ctx, log, capturing.ID, t.plan.topic)
	if err != nil || !pending {
		return err
	}
	return errs.New(errs.Invalid, "view %s has no complete past yet, because source %s has not finished the table's initial "+
		"snapshot; see gesta sources describe %[2]s", name, capturing.Name).With("field", "at").With("view", name)
}
