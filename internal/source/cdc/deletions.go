package cdc

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Streams queries the row streams that a source has written, in order to generate deletions.
type Streams struct {
	Events  *Events             // nil if rows do not have their own streams
	Written source.StreamLister // nil if the log cannot be queried
	Queue   *Queue
	// MaxEvents, if set, lowers the number of deletions in a batch below SnapshotEvents.
	MaxEvents int
}

// DeleteTruncated generates a deletion for each row that a TRUNCATE removes. Databases do not report these rows, so
// they are taken from the log and from pending, the transaction's events so far. The deletions precede the TRUNCATE
// event in the same transaction. If that transaction is split and interrupted between two parts, the TRUNCATE is
// replayed and deletes the remaining rows. Committed entities outlive a TRUNCATE.
func (s *Streams) DeleteTruncated(ctx context.Context, rel *Relation, pending []source.Event, add func(*Change) error) error {
	t := s.Keyed(rel)
	if t == nil || t.entities != nil {
		return nil
	}
	if err := s.Flush(ctx); err != nil {
		return err
	}
	changed := t.changed(pending)
	for found, err := range s.Written.Streams(ctx, t.topic, t.prefix, math.MaxUint64) {
		if err != nil {
			return err
		}
		if _, later := changed[found.Key]; later || noRow(found) {
			continue
		}
		if err := t.EmitDelete(rel, found.Key, add); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(changed)) {
		if changed[key] {
			if err := t.EmitDelete(rel, key, add); err != nil {
				return err
			}
		}
	}
	return nil
}

// Keyed returns the Table for a relation if its rows have their own streams and the log can be queried. Otherwise, it
// returns nil.
func (s *Streams) Keyed(rel *Relation) *Table {
	if s.Events == nil || s.Written == nil {
		return nil
	}
	if t := s.Events.Table(rel); len(t.keys) > 0 && t.refused == "" {
		return t
	}
	return nil
}

// Flush waits until all queued batches are committed.
func (s *Streams) Flush(ctx context.Context) error {
	return s.Queue.PutAndWait(ctx, source.Batch{ForceCheckpoint: true, Patch: Patch{}.Bytes()})
}

// HasRows reports whether the log contains rows of a table, from this source or another.
func (s *Streams) HasRows(ctx context.Context, rel *Relation) (bool, error) {
	t := s.Keyed(rel)
	if t == nil {
		return false, nil
	}
	for _, err := range s.Written.Streams(ctx, t.topic, t.prefix, math.MaxUint64) {
		return true, err
	}
	for _, err := range s.Written.ForeignStreams(ctx, t.topic, t.prefix, math.MaxUint64) {
		return true, err
	}
	return false, nil
}

// hasForeignRows reports whether a table's topic has rows that a source of another name wrote last, before an offset.
func (s *Streams) hasForeignRows(ctx context.Context, t *Table, before uint64) (bool, error) {
	for found, err := range s.Written.ForeignStreams(ctx, t.topic, t.prefix, before) {
		if err != nil || found.Type == tabledef.RowRead || found.Type == tabledef.RowInserted || found.Type == tabledef.RowUpdated {
			return true, err
		}
	}
	return false, nil
}

// reportReread queues the Batch.Reread of a snapshot that began at an offset.
// The rows of other sources are not deleted, because they may come from another database.
func (s *Streams) reportReread(ctx context.Context, t *Table, since uint64) error {
	found, err := s.hasForeignRows(ctx, t, since)
	if err != nil {
		return err
	}
	reread := &source.Reread{Rows: coverage.Rows{Topic: t.topic, KeyPrefix: t.prefix}, HasForeignRows: found}
	b := source.Batch{ForceCheckpoint: true, Patch: Patch{}.Bytes(), Reread: reread}
	_, err = s.Queue.Put(ctx, b, 0)
	return err
}

// Stale iterates over the rows that exist according to the log and have had no event since the given offset.
func (s *Streams) Stale(ctx context.Context, rel *Relation, since uint64) iter.Seq2[source.Stream, error] {
	t := s.Keyed(rel)
	return func(yield func(source.Stream, error) bool) {
		for found, err := range s.Written.Streams(ctx, t.topic, t.prefix, since) {
			if err == nil && (noRow(found) || t.KeyTexts(found.Key) == nil) {
				continue
			}
			if !yield(found, err) {
				return
			}
		}
	}
}

// noRow reports whether a stream does not currently represent a row. The stream with the empty key also holds
// table-level events.
func noRow(s source.Stream) bool {
	return isDeletion(s.Type) || s.Key == "" && tabledef.IsRowless(s.Type)
}

// isDeletion reports whether events of a type delete a row.
func isDeletion(typ string) bool { return typ == tabledef.RowDeleted || typ == resource.TypeDelete }

// DeleteStale generates deletions for the rows that Stale returns, which were deleted upstream while the source was not
// capturing. Each deletion expects the stream's current revision, so a row that reappears concurrently is kept.
func (s *Streams) DeleteStale(ctx context.Context, rel *Relation, since uint64, to Translator, at Position) error {
	if err := s.reportReread(ctx, s.Keyed(rel), since); err != nil {
		return err
	}
	stale := s.Stale(ctx, rel, since)
	if t := s.Keyed(rel); t.entities != nil && len(t.entities.keys) < len(t.keys) {
		stale = s.withoutLiveEntities(ctx, rel, stale)
	}
	return s.delete(ctx, rel, stale, to, at)
}

// DeleteFormer generates deletions for the streams that are named after a table's former key and cannot belong to a row
// under its current one, which is all of them if it has none. It must precede the table's snapshot, because a consumer
// that still identifies rows by the former key removes them.
func (s *Streams) DeleteFormer(ctx context.Context, former, current *Relation, to Translator, at Position) error {
	t := s.Keyed(current)
	if s.Keyed(former) == nil || t == nil && len(s.Events.Table(current).keys) > 0 {
		return nil
	}
	return s.delete(ctx, former, func(yield func(source.Stream, error) bool) {
		for found, err := range s.Stale(ctx, former, math.MaxUint64) {
			if (err != nil || t == nil || !s.isCurrentKey(t, current, found.Key)) && !yield(found, err) {
				return
			}
		}
	}, to, at)
}

// isCurrentKey reports whether a stream key can be the current spelling of a row's key. For example, 1.50 cannot be if
// its column now has three fractional digits, and deleting it after the snapshot would remove the row 1.500 from a SQL
// table. Trailing spaces count as the padding of a former type, because many collations ignore them.
func (s *Streams) isCurrentKey(t *Table, rel *Relation, key string) bool {
	texts := t.KeyTexts(key)
	for i, text := range texts {
		typ := &rel.Columns[t.keys[i]].SQLType
		if !typ.CanFormat(s.Events.db.Engine, text) || !typ.Padded && strings.HasSuffix(text, " ") {
			return false
		}
	}
	return texts != nil
}

// delete queues a deletion for each of the given streams.
func (s *Streams) delete(ctx context.Context, rel *Relation, streams iter.Seq2[source.Stream, error], to Translator, at Position) error {
	t, b := s.Keyed(rel), source.Batch{}
	for found, err := range streams {
		if err != nil {
			return err
		}
		err = t.EmitDelete(rel, found.Key, func(change *Change) error {
			b.Events = to.Append(b.Events, change, at)
			e := &b.Events[len(b.Events)-1]
			e.Revision, e.Table = found.Revision, nil // rel may be older than the table's definition
			if e.Type == resource.TypeDelete && t.entities != nil {
				e.Metadata[resource.MetadataReconciled] = "true"
			}
			return nil
		})
		if err == nil && (len(b.Events) == SnapshotEvents || len(b.Events) == s.MaxEvents) {
			_, err = s.Queue.Put(ctx, b, 0)
			b = source.Batch{}
		}
		if err != nil {
			return err
		}
	}
	if len(b.Events) == 0 {
		return nil
	}
	_, err := s.Queue.Put(ctx, b, 0)
	return err
}

// changed returns the keys of the table's rows in events, and for each whether the row exists afterwards.
func (t *Table) changed(events []source.Event) map[string]bool {
	rows := map[string]bool{}
	for i := range events {
		if e := &events[i]; e.Topic == t.topic && strings.HasPrefix(e.Key, t.prefix) && !tabledef.IsRowless(e.Type) {
			rows[e.Key] = !isDeletion(e.Type)
		}
	}
	return rows
}

// EmitDelete passes to add a deletion of the row that has the given stream key.
func (t *Table) EmitDelete(rel *Relation, key string, add func(*Change) error) error {
	texts := t.KeyTexts(key)
	if texts == nil {
		return nil
	}
	row := make([]Cell, len(rel.Columns))
	for i := range row {
		row[i].Kind = Unchanged
	}
	for n, i := range t.keys {
		row[i] = Cell{Kind: Text, Text: []byte(texts[n])}
	}
	return add(&Change{Op: Delete, Relation: rel, Old: row, OldIsKey: true})
}

// KeyTexts splits a stream key into the values of the key columns. It returns nil if the key does not belong to a row
// or was built from different key columns.
func (t *Table) KeyTexts(key string) []string {
	texts := tabledef.SplitKey(t.prefix, key, len(t.keys))
	if texts == nil {
		return nil
	}
	for i, column := range t.keys {
		if c := t.columns[column].codec; !c.IsValidKey(texts[i]) || c.Key([]byte(texts[i])) != texts[i] {
			return nil
		}
	}
	return texts
}

// maxUnconfirmedDeletes is the number of rows that a resync may always delete without an operator's confirmation.
const maxUnconfirmedDeletes = 1000

// CheckMassDeletion stops the source until an operator confirms if DeleteStale would delete more rows than the table
// contains. table is its quoted name. Committed entities are deleted without a confirmation.
func (s *Streams) CheckMassDeletion(ctx context.Context, rel *Relation, since uint64, table string, query func(sql string) ([][]string, error)) error {
	stale := 0
	for _, err := range s.Stale(ctx, rel, since) {
		if err != nil {
			return err
		}
		stale++
	}
	if stale <= maxUnconfirmedDeletes || len(s.Events.source.Committed) > 0 {
		return nil
	}
	all, err := query(fmt.Sprintf("select count(*) from (select 1 from %s limit %d) r", table, stale))
	if err != nil {
		return err
	}
	if found, err := strconv.Atoi(all[0][0]); err != nil || found >= stale {
		return err
	}
	return &source.StopError{Message: fmt.Sprintf("the resync of %s.%s found %s rows and would delete %d previously captured rows. If this is expected, "+
		"resume the source with --accept-history; otherwise check that it connects to the right database", rel.Schema, rel.Table, all[0][0], stale)}
}
