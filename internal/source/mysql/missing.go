package mysql

import (
	"context"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// begin records the log's end offset when a snapshot starts for a table that already has rows in the log. Every row
// that exists upstream gets an event after that offset, from the snapshot or from the stream.
func (c *chunks) begin(ctx context.Context, name string, of *cdc.Relation) error {
	known, err := c.streams.Have(ctx, of)
	if err != nil || !known {
		return err
	}
	if err = c.streams.InLog(ctx); err != nil {
		return err
	}
	end, err := c.origin.written.End(ctx)
	if err != nil {
		return err
	}
	if c.began == nil {
		c.began = map[string]uint64{}
	}
	c.began[name] = end
	return c.queue.Settle(ctx, moves(patch{"began": patch{name: end}}))
}

// finishSnapshot records in the checkpoint that a table's snapshot is complete. It first deletes the rows that are in
// the log but no longer in the table, because they were deleted while the source was not capturing.
func (c *chunks) isRead(ctx context.Context, name string, m *mark, of *cdc.Relation) error {
	if since := c.began[name]; since != 0 && of != nil && c.streams.Keyed(of) != nil {
		err := c.streams.InLog(ctx)
		if err == nil {
			err = c.allowed(ctx, of, since)
		}
		if err == nil {
			err = c.streams.Drop(ctx, of, since, c.translator, &place{})
		}
		if err != nil {
			return err
		}
	}
	c.beside.mu.Lock()
	defer c.beside.mu.Unlock()
	if c.at.Tables[name] != m {
		return nil
	}
	done := *m
	done.Unread, done.After, done.Read = false, nil, time.Now().Unix()
	c.at.Tables[name] = &done
	delete(c.began, name)
	_, err := c.queue.Put(ctx, moves(patch{"tables": patch{name: patch{"after": nil, "unread": false, "read": done.Read}}, "began": patch{name: nil}}), 0)
	return err
}

// maxUnconfirmedDeletes is the number of rows that a resync may always delete without an operator's confirmation.
const mostGone = 1000

// checkMassDeletion stops the source until an operator confirms if the resync would delete more rows than the table
// contains.
func (c *chunks) allowed(ctx context.Context, of *cdc.Relation, since uint64) error {
	gone := 0
	for _, err := range c.streams.Old(ctx, of, since) {
		if err != nil {
			return err
		}
		gone++
	}
	if gone <= mostGone || c.accepted {
		return nil
	}
	all, err := ask(ctx, c.sql, "select count(*) from (select 1 from "+quoted(of.Schema, of.Table)+" limit "+strconv.Itoa(gone)+") r")
	if err != nil {
		return err
	}
	if there, err := strconv.Atoi(all[0][0]); err != nil || there >= gone {
		return err
	}
	return stop("the resync of %s.%s found %s rows and would delete %d previously captured rows. If this is expected, "+
		"resume the source with --accept-history; otherwise check that it connects to the right database", of.Schema, of.Table, all[0][0], gone)
}
