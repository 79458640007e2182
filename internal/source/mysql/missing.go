package mysql

import (
	"context"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// begin notes where the log is when the reading of a table begins of which it has rows already. All that is there gets an event
// behind that place, from the reading or from the stream.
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

// isRead notes in the cursor that nothing is left to be read of a table. Rows that the log has and the table has not went while nobody
// listened, and get their deletion.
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

// mostGone is how many rows can go without a person's word, whatever part of the table they are.
const mostGone = 1000

// allowed stops the source where more rows would go than the table has, until a person has looked.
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
