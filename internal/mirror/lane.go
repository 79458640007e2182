package mirror

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// lane caches the records and the catalog for one checkpoint. One call uses it at a time.
type lane[C sqlsink.Conn] struct {
	*Sink[C]
	id subscription.Lane
	// known is the worker's copy of the checkpoint, and events the size of the current batch.
	known  subscription.Row
	events int
	naming Naming
	// tables holds the lane's tables by the names of their records. It is nil until they have been read.
	tables map[string]*mirrored
	// foreign holds the names of the records that belonged to other lanes when tables was read.
	foreign map[string]bool
	// unfinished holds the tables that finish must examine.
	unfinished map[*mirrored]bool
	// settingsFailure is why Load could not apply the subscription's settings.
	settingsFailure error
}

// mirrored is a table's record together with what the lane has derived from it.
type mirrored struct {
	*record
	// cached is the table's layout, or nil. It is at least as recent as version, the last result of Pin.
	cached  *layout
	version string
	// nullRows holds, by column name, the key of a row that was last seen to prevent a NOT NULL constraint.
	nullRows map[string]tabledef.Row
	// retryAt is when finish may try again, and failure is why its last attempt failed.
	retryAt time.Time
	failure error
	// replayChecked is set once resetIfEmpty has examined the table.
	replayChecked bool
}

// fenced calls f in a transaction that has locked the checkpoint and found it unchanged. f must commit its writes.
func (l *lane[C]) fenced(ctx context.Context, f func(c C) error) error {
	return l.WithConn(ctx, func(c C) error {
		r, err := l.dialect.LockCheckpoint(ctx, c, l.id, func() {})
		if err != nil {
			return err
		}
		if err := r.Check(l.known, l.events); err != nil {
			return err
		}
		return f(c)
	})
}

// open reads the lane's records and applies the settings, unless that has been done. It also carries out an operator's
// decision to continue after tables were lost.
func (l *lane[C]) open(ctx context.Context) error {
	if l.tables != nil && l.settingsFailure == nil {
		return nil
	}
	l.settingsFailure = nil
	err := l.fenced(ctx, func(c C) error {
		if err := l.readRecords(ctx, c); err != nil || !l.known.Lost {
			return err
		}
		lost, err := l.lostTables(ctx, c)
		if err != nil {
			return err
		}
		return l.acceptLoss(ctx, c, lost)
	})
	if err != nil {
		return err
	}
	return l.applySettings(ctx)
}

func (l *lane[C]) readRecords(ctx context.Context, c C) error {
	all, err := l.dialect.ReadRecords(ctx, c, "")
	if err != nil {
		return err
	}
	l.naming, l.tables, l.unfinished = l.dialect.Naming(c), map[string]*mirrored{}, map[*mirrored]bool{}
	l.foreign = map[string]bool{}
	for _, data := range all {
		r, err := decodeRecord(data)
		if err != nil {
			return err
		}
		if r.Owner.ID == l.id.Subscription && r.Owner.Shard == l.id.Shard {
			l.remember(r)
		} else {
			l.foreign[l.naming.recordName(r.Name)] = true
		}
	}
	return nil
}

// remember caches a record.
func (l *lane[C]) remember(r *record) *mirrored {
	name := l.naming.recordName(r.Name)
	m := l.tables[name]
	if m == nil {
		m = &mirrored{}
		l.tables[name] = m
	}
	m.record, m.cached, m.nullRows = r, nil, nil
	l.unfinished[m] = true
	return m
}

// all returns the lane's tables in the order of their names.
func (l *lane[C]) all() []*mirrored {
	return slices.SortedFunc(maps.Values(l.tables), func(a, b *mirrored) int {
		return strings.Compare(a.Name.String(), b.Name.String())
	})
}

// lostTables returns the tables that were dropped or replaced in the target, but not in the source.
func (l *lane[C]) lostTables(ctx context.Context, c C) (lost []*mirrored, err error) {
	tables := l.all()
	if len(tables) == 0 {
		return nil, nil
	}
	names := make([]Name, len(tables))
	for i, m := range tables {
		names[i] = m.Name
	}
	ids, err := l.dialect.Identify(ctx, c, names)
	for i, id := range ids {
		m := tables[i]
		if m.lost(id) && m.Renaming != (Name{}) && err == nil {
			var renamed []sqlsink.TableID
			if renamed, err = l.dialect.Identify(ctx, c, []Name{m.Renaming}); err == nil {
				id = renamed[0]
			}
		}
		if m.lost(id) && !m.Definition.Dropped {
			lost = append(lost, m)
		}
	}
	return lost, err
}

// acceptLoss notes that tables must be created or adopted again, and commits.
func (l *lane[C]) acceptLoss(ctx context.Context, c C, lost []*mirrored) error {
	for _, m := range lost {
		m.forgetTable()
		if err := l.save(ctx, c, m.record); err != nil {
			return err
		}
	}
	return sqlsink.CommitRepeatable(ctx, c)
}

func (l *lane[C]) save(ctx context.Context, c C, r *record) error {
	return l.dialect.SaveRecord(ctx, c, l.naming.recordName(r.Name), r.encode())
}

// define brings a table up to date with the definition that an event refers to, unless it has a later one. It returns
// nil if there is no copy to write to.
func (l *lane[C]) define(ctx context.Context, def *tabledef.Table, e *subscription.Event) (*mirrored, error) {
	name := l.target(l.naming, def)
	key := l.naming.recordName(name)
	if def.Dropped && l.tables[key] == nil && !l.foreign[key] {
		return nil, nil // there is no copy to drop or to take over
	}
	by := owner{Subscription: l.id.Name, ID: l.id.Subscription, Cluster: e.Cluster, Shard: l.id.Shard}
	// A table that was kept after a drop may be gone by now, which only follow finds out.
	if m := l.tables[key]; m != nil && !m.Incomplete && !(def.Dropped && e.Removes()) {
		if positionOf(e).before(m.Since) || m.checkWriter(by, def) == nil && !m.replacedBy(def, e) {
			return m, nil
		}
	}
	if err := l.naming.check(def, name); err != nil {
		if def.Dropped {
			return l.tables[key], nil // it was never mirrored
		}
		return nil, err
	}
	err := l.alter(ctx, key, func(m *migration[C]) error {
		if m.record == nil {
			if def.Dropped {
				return nil
			}
			m.record = &record{Name: name, Owner: by, Since: positionOf(e), FirstVersion: def.Version, FormerKeys: def.Version > 1}
			m.Named = l.settingsOf(def).Name != ""
			m.advance(def, positionOf(e))
			return m.run()
		}
		if err := m.checkWriter(by, def); err != nil {
			if def.Dropped {
				return nil // the copy is that of another table
			}
			return err
		}
		return m.follow(by, def, e)
	})
	return l.tables[key], err
}

// replacedBy reports whether def, which is in force at e, is newer than the record's definition.
func (r *record) replacedBy(def *tabledef.Table, e *subscription.Event) bool {
	if r.has(def) || positionOf(e).before(r.Defined) {
		return false
	}
	// After a table has moved to another topic, the source may still clean up the former one.
	cleanup := def.Dropped || string(e.View.Type) == tabledef.RowDeleted || e.Removes()
	return def.StreamKey() == r.Definition.StreamKey() || !cleanup
}

// alter calls f with a migration of the table whose record has the given name, and commits. The migration's record is
// nil if there is none.
func (l *lane[C]) alter(ctx context.Context, key string, f func(*migration[C]) error) error {
	m := &migration[C]{lane: l, ctx: ctx}
	err := l.fenced(ctx, func(c C) error {
		m.conn = c
		if err := l.dialect.LockSchema(ctx, c); err != nil {
			return err
		}
		if err := m.readRecord(key); err != nil {
			return err
		}
		if err := f(m); err != nil {
			return err
		}
		return sqlsink.CommitRepeatable(ctx, c)
	})
	if err != nil {
		return err
	}
	own := m.record != nil && m.Owner.ID == l.id.Subscription && m.Owner.Shard == l.id.Shard
	if !own || l.naming.recordName(m.Name) != key {
		delete(l.unfinished, l.tables[key])
		delete(l.tables, key)
	}
	if own {
		l.remember(m.record)
	}
	return nil
}

// alterOwn is like alter for a table that the lane has been writing. It describes the table before it calls f.
func (l *lane[C]) alterOwn(ctx context.Context, t *mirrored, f func(*migration[C]) error) error {
	return l.alter(ctx, l.naming.recordName(t.Name), func(m *migration[C]) error {
		if m.record == nil || m.Owner != t.Owner {
			return subscription.ErrCheckpointConflict
		}
		if err := m.describe(); err != nil {
			return err
		}
		return f(m)
	})
}

// finishRetry is how long finish leaves a table alone after a failure, since a failed attempt can block its readers.
const finishRetry = time.Minute

// finish completes interrupted migrations and adds the constraints that have become possible, and then caches the lane.
// No batch depends on this work, so a failure only postpones it. Postponed reports the cause.
func (l *lane[C]) finish(ctx context.Context) {
	l.events = 0
	for _, m := range slices.Collect(maps.Keys(l.unfinished)) {
		if time.Now().Before(m.retryAt) {
			continue
		}
		var err error
		if m.Incomplete {
			err = l.alterOwn(ctx, m, (*migration[C]).run)
		}
		if err == nil && m.unfinished() && !m.Definition.Dropped {
			err = l.addPendingNotNull(ctx, m)
		}
		if err == nil && !m.Definition.Dropped {
			err = l.checkCasts(m)
		}
		switch {
		case errors.Is(err, subscription.ErrCheckpointConflict) || ctx.Err() != nil:
			return
		case err != nil:
			m.cached, m.retryAt, m.failure = nil, time.Now().Add(finishRetry), err
		default:
			m.failure = nil
			delete(l.unfinished, m)
		}
	}
	l.publishFailures()
	l.idle.Store(l.id, l)
}

// publishFailures updates the result of Postponed.
func (l *lane[C]) publishFailures() {
	var failed []subscription.PostponedChange
	if l.settingsFailure != nil {
		failed = append(failed, subscription.PostponedChange{Table: subscription.AsFailure(l.settingsFailure).Table, Cause: l.settingsFailure})
	}
	for _, m := range l.tables {
		if cause := cmp.Or(m.checkPartialRows(), m.failure); cause != nil {
			failed = append(failed, subscription.PostponedChange{Table: m.Name.String(), Cause: cause})
		}
	}
	if len(failed) == 0 {
		l.postponed.Delete(l.id)
		return
	}
	slices.SortFunc(failed, func(a, b subscription.PostponedChange) int { return strings.Compare(a.Table, b.Table) })
	l.postponed.Store(l.id, failed)
}
