package postgres

import (
	"context"
	"strconv"

	"github.com/gesta-db/gesta/internal/source"
)

// begin records the log's end offset for each table whose snapshot is about to start and that already has rows in the
// log. Every row that exists upstream gets an event after that offset, from the snapshot or from the stream.
func (c *chunks) begin(ctx context.Context) error {
	began := patch{}
	for _, t := range c.unread() {
		if !t.keyed || c.at.Tables[t.String()].After != nil {
			continue
		}
		of, err := c.kinds.relation(ctx, c.feed.sql, t, nil)
		if err != nil {
			return err
		}
		if known, err := c.streams.Have(ctx, of); err != nil {
			return err
		} else if known {
			began[t.String()] = nil
		}
	}
	if len(began) == 0 {
		return nil
	}
	if err := c.streams.InLog(ctx); err != nil {
		return err
	}
	end, err := c.origin.written.End(ctx)
	if err != nil {
		return err
	}
	if c.at.Began == nil {
		c.at.Began = map[string]uint64{}
	}
	for name := range began {
		began[name], c.at.Began[name] = end, end
	}
	_, err = c.queue.Put(ctx, source.Batch{Due: true, Moved: patch{"began": began}.Bytes()}, 0)
	return err
}

// maxUnconfirmedDeletes is the number of rows that a resync may always delete without an operator's confirmation.
const mostGone = 1000

// deleteMissing runs at the end of a table's snapshot. It deletes the rows that are in the log but no longer in the
// table, because they were deleted while the source was not capturing.
func (c *chunks) missing(ctx context.Context, of *Relation) error {
	began := c.at.Began[of.Schema+"."+of.Table]
	if began == 0 || c.streams.Keyed(of) == nil {
		return nil
	}
	if err := c.streams.InLog(ctx); err != nil {
		return err
	}
	if err := c.allowed(ctx, of, began); err != nil {
		return err
	}
	return c.streams.Drop(ctx, of, began, c.translator, &place{lsn: c.at.At})
}

// checkMassDeletion stops the source until an operator confirms if the resync would delete more rows than the table
// contains.
func (c *chunks) allowed(ctx context.Context, of *Relation, began uint64) error {
	gone := 0
	for _, err := range c.streams.Old(ctx, of, began) {
		if err != nil {
			return err
		}
		gone++
	}
	if gone <= mostGone || c.at.Resume == resumeAccept {
		return nil
	}
	all, err := c.feed.sql.ask(ctx, "select count(*) from (select from "+quoted(of.Schema, of.Table)+" limit "+strconv.Itoa(gone)+") r")
	if err != nil {
		return err
	}
	if there, err := strconv.Atoi(all[0][0]); err != nil || there >= gone {
		return err
	}
	return stop("the resync of %s.%s found %s rows and would delete %d previously captured rows. If this is expected, "+
		"resume the source with --accept-history; otherwise check that it connects to the right database", of.Schema, of.Table, all[0][0], gone)
}
