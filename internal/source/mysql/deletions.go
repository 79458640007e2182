package mysql

import (
	"context"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// recordStartOffset records the log's end offset when a snapshot starts for a table that already has rows in the log.
// Every row that exists upstream gets an event after that offset, from the snapshot or from the stream.
func (s *snapshotter) recordStartOffset(ctx context.Context, name string, of *cdc.Relation) error {
	known, err := s.streams.HasRows(ctx, of)
	if err != nil || !known {
		return err
	}
	if err = s.streams.Flush(ctx); err != nil {
		return err
	}
	end, err := s.connector.written.End(ctx)
	if err != nil {
		return err
	}
	if s.began == nil {
		s.began = map[string]uint64{}
	}
	s.began[name] = end
	return s.queue.WaitLoaded(ctx, checkpointBatch(patch{"began": patch{name: end}}))
}

// finishSnapshot records in the checkpoint that a table's snapshot is complete. It first deletes the rows that are in
// the log but no longer in the table, because they were deleted while the source was not capturing.
func (s *snapshotter) finishSnapshot(ctx context.Context, name string, m *tableState, of *cdc.Relation) error {
	if since := s.began[name]; since != 0 && of != nil && s.streams.Keyed(of) != nil {
		err := s.streams.Flush(ctx)
		if err == nil {
			err = s.checkMassDeletion(ctx, of, since)
		}
		if err == nil {
			err = s.streams.DeleteStale(ctx, of, since, s.translator, &changePos{})
		}
		if err != nil {
			return err
		}
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	if s.at.Tables[name] != m {
		return nil
	}
	done := *m
	done.Unread, done.Again, done.After, done.Read = m.Again, false, nil, time.Now().Unix()
	if done.Unread {
		s.deferred.add(name, time.Now())
	}
	s.at.Tables[name] = &done
	delete(s.began, name)
	state := patch{"after": nil, "unread": done.Unread, "again": nil, "read": done.Read}
	_, err := s.queue.Put(ctx, checkpointBatch(patch{"tables": patch{name: state}, "began": patch{name: nil}}), 0)
	return err
}

// maxUnconfirmedDeletes is the number of rows that a resync may always delete without an operator's confirmation.
const maxUnconfirmedDeletes = 1000

// checkMassDeletion stops the source until an operator confirms if the resync would delete more rows than the table
// contains.
func (s *snapshotter) checkMassDeletion(ctx context.Context, of *cdc.Relation, since uint64) error {
	gone := 0
	for _, err := range s.streams.Stale(ctx, of, since) {
		if err != nil {
			return err
		}
		gone++
	}
	if gone <= maxUnconfirmedDeletes || s.accepted {
		return nil
	}
	all, err := queryRows(ctx, s.sql, "select count(*) from (select 1 from "+quoted(of.Schema, of.Table)+" limit "+strconv.Itoa(gone)+") r")
	if err != nil {
		return err
	}
	if there, err := strconv.Atoi(all[0][0]); err != nil || there >= gone {
		return err
	}
	return stop("the resync of %s.%s found %s rows and would delete %d previously captured rows. If this is expected, "+
		"resume the source with --accept-history; otherwise check that it connects to the right database", of.Schema, of.Table, all[0][0], gone)
}
