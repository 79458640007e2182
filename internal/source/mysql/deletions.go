package mysql

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// prepareSnapshot precedes the first chunk. It removes the rows that the snapshot cannot replace, and records the log's
// end offset if the table already has rows in the log. Every row that exists upstream gets an event after that offset,
// from the snapshot or from the stream.
func (s *snapshotter) prepareSnapshot(ctx context.Context, name string, m *tableState, of *cdc.Relation) error {
	if m.Unkeyed {
		truncate := &cdc.Change{Op: cdc.Truncate, Relation: &cdc.Relation{Schema: of.Schema, Table: of.Table}}
		if _, err := s.queue.Put(ctx, source.Batch{Events: s.translator.Append(nil, truncate, &changePos{})}, 0); err != nil {
			return err
		}
	}
	known, err := s.streams.HasRows(ctx, of)
	if err != nil || !known {
		return err
	}
	if err = s.streams.Flush(ctx); err != nil {
		return err
	}
	if err = s.deleteFormerKeys(ctx, of, m.FormerKeys); err != nil {
		return err
	}
	end, err := s.connector.written.End(ctx)
	if err != nil {
		return err
	}
	if s.snapshotStarts == nil {
		s.snapshotStarts = map[string]uint64{}
	}
	s.snapshotStarts[name] = end
	return s.queue.PutAndWait(ctx, checkpointBatch(patch{"began": patch{name: end}}))
}

// deleteFormerKeys deletes a table's streams that are named after an earlier key. The snapshot cannot replace them.
func (s *snapshotter) deleteFormerKeys(ctx context.Context, of *cdc.Relation, keys [][]string) error {
	for _, key := range slices.Backward(keys) {
		if err := s.streams.DeleteFormer(ctx, keyRelation(of, key), of, s.translator, &changePos{}); err != nil {
			return err
		}
		if err := s.streams.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// keyRelation returns a table's relation with only the given key columns, which are entries of tableState.Columns.
func keyRelation(of *cdc.Relation, key []string) *cdc.Relation {
	rel := &cdc.Relation{Schema: of.Schema, Table: of.Table}
	for _, entry := range key {
		parts := strings.SplitN(entry, " ", 3)
		dataType, _, _ := strings.Cut(strings.ReplaceAll(parts[0], "_", "("), "(") // as in int_unsigned or char(9)
		form := columnOf(&catalogColumn{dataType: dataType}).form
		rel.Columns = append(rel.Columns, cdc.Column{Name: parts[2], Type: uint32(form), Key: true})
	}
	return rel
}

// finishSnapshot records in the checkpoint that a table's snapshot is complete. It first deletes the rows that are in
// the log but no longer in the table, because they were deleted while the source was not capturing.
func (s *snapshotter) finishSnapshot(ctx context.Context, name string, m *tableState, of *cdc.Relation) error {
	if err := s.awaitTransaction(ctx); err != nil {
		return err
	}
	if since := s.snapshotStarts[name]; since != 0 && of != nil && s.streams.Keyed(of) != nil {
		err := s.streams.Flush(ctx)
		s.merger.mu.Lock()
		current, explained := s.checkpoint.Tables[name] == m, m.Explained
		s.merger.mu.Unlock()
		if err == nil && current && !explained && !s.accepted {
			query := func(sql string) ([][]string, error) { return queryRows(ctx, s.sql, sql) }
			err = s.streams.CheckMassDeletion(ctx, of, since, quoted(of.Schema, of.Table), query)
		}
		if err == nil && current {
			err = s.streams.DeleteStale(ctx, of, since, s.translator, &changePos{})
		}
		if err != nil {
			return err
		}
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	if s.checkpoint.Tables[name] != m {
		return nil
	}
	done := *m
	done.NeedsSnapshot, done.RepeatSnapshot, done.ResumeKey, done.SnapshotAt = m.RepeatSnapshot, false, nil, time.Now().Unix()
	done.Unkeyed, done.Explained = len(m.Key) == 0, m.Explained && m.RepeatSnapshot
	if done.NeedsSnapshot && !s.delays.has(name) {
		s.deferred.add(name, time.Now())
	}
	if tracked, ok := s.tracked[name]; ok {
		if tracked.busy {
			s.wakeWatcher()
		}
		tracked.rows, tracked.busy = s.rows, false
		s.tracked[name] = tracked
	}
	s.state.UpdateTable(name, func(p *source.TableProgress) { p.Done = true })
	s.setState(name, &done)
	if s.completed == nil {
		s.completed = map[string]int{}
	}
	s.completed[name]++
	delete(s.snapshotStarts, name)
	state := patch{"after": nil, "unread": done.NeedsSnapshot, "again": nil, "read": done.SnapshotAt, "unkeyed": done.Unkeyed, "explained": done.Explained}
	update := patch{"tables": patch{name: state}, "began": patch{name: nil}}
	if _, retained := s.checkpoint.DroppedKeys[name]; retained {
		delete(s.checkpoint.DroppedKeys, name)
		update["dropped_keys"] = patch{name: nil}
	}
	_, err := s.queue.Put(ctx, checkpointBatch(update), 0)
	return err
}
