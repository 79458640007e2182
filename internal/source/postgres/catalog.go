package postgres

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
)

// catalog holds the latest known layouts of the selected tables. The stream, the snapshot and the watcher share it, so
// that they all derive the same definition of a table.
//
// The stream keeps each layout at least as recent as the rows that it has received, and changes the layout's version
// if those rows do not match it. A layout may therefore become a table's definition at a watermark that was emitted
// after it was read, provided that its version is still the latest: older rows cannot follow, because ALTER TABLE
// waits for their transactions, and newer rows have not preceded.
type catalog struct {
	feed *feed

	mu      sync.Mutex
	entries map[tableName]catalogEntry
	// version is the highest version of any entry. It changes only while mu is held.
	version atomic.Uint64
}

// catalogEntry is the latest known layout of one table.
type catalogEntry struct {
	*layout          // nil if the table does not exist
	seen    snapshot // the transactions whose schema changes the layout includes
	version uint64
}

// open reads the layouts of the feed's tables.
func (c *catalog) open(ctx context.Context, f *feed) error {
	c.feed, c.entries = f, map[tableName]catalogEntry{}
	c.version.Store(1)
	return c.refresh(ctx, f.sql, f.names()...)
}

// entry returns what is known about a table.
func (c *catalog) entry(name tableName) catalogEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[name]
}

// refresh reads the layouts of the given tables. An outbox has none.
func (c *catalog) refresh(ctx context.Context, sql session, names ...tableName) error {
	if c.feed.connector.outbox {
		return nil
	}
	seen, err := beginAndSnapshot(ctx, sql, beginReadOnly)
	if err != nil {
		return err
	}
	layouts, err := c.feed.readLayouts(ctx, sql, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		c.record(name, layouts[name], seen)
	}
	_, err = sql.run(ctx, "rollback")
	return err
}

// record stores a layout that was read in the given snapshot. It returns the layout's version, or 0 if a more recent
// read has found a different layout.
func (c *catalog) record(name tableName, l *layout, seen snapshot) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[name]
	same := e.version != 0 && reflect.DeepEqual(e.layout, l)
	switch {
	case !seen.precedes(&e.seen):
		if e.seen = seen; !same {
			e.layout, e.version = l, c.version.Add(1)
		}
		c.entries[name] = e
	case !same:
		return 0
	}
	return e.version
}

// invalidate assigns a new version to a table's layout, because the stream has delivered rows that do not match it.
func (c *catalog) invalidate(name tableName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[name]
	e.version = c.version.Add(1)
	c.entries[name] = e
}
