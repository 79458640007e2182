package view

import (
	"errors"

	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// maxStatements limits the cached statements. A view has one for each combination of missing fields.
const maxStatements = 1024

// writeConn is the only connection that writes to a file. A function that receives it runs under the file lock.
type writeConn struct {
	file       *file
	conn       *sqlite.Conn
	statements map[string]*sqlite.Stmt
}

// raw returns the connection without its cache, for statements that run once and for the access to b-trees.
func (c *writeConn) raw() *sqlite.Conn { return c.conn }

// query runs a statement, which it prepares only once.
func (c *writeConn) query(sql string, row func(*sqlite.Stmt) error, args ...any) (err error) {
	statement := c.statements[sql]
	if statement == nil {
		if len(c.statements) == maxStatements {
			c.closeStatements()
		}
		if statement, err = c.conn.Prepare(sql); err != nil {
			return err
		}
		c.statements[sql] = statement
	}
	return statement.Query(row, args...)
}

// exec is like query, for a statement without rows.
func (c *writeConn) exec(sql string, args ...any) error { return c.query(sql, nil, args...) }

// integer returns the first column of a statement's last row.
func (c *writeConn) integer(sql string, args ...any) (n int64, err error) {
	err = c.query(sql, func(row *sqlite.Stmt) error { n = row.Column(0).Int(); return nil }, args...)
	return n, err
}

// closeStatements empties the cache of statements, whose names a change of the schema makes outdated.
func (c *writeConn) closeStatements() {
	for _, statement := range c.statements {
		statement.Close()
	}
	clear(c.statements)
}

// transact runs write in a transaction, and then calls commit, which must call Conn.Commit. After an error, it rolls
// back.
func (c *writeConn) transact(write, commit func() error) (err error) {
	defer func() {
		if c.conn.InTransaction() {
			err = errors.Join(err, c.conn.Exec("rollback"))
		}
		c.file.noteError(err)
	}()
	if err := c.exec("begin"); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	if c.file.logBytes() > checkpointBytes {
		c.checkpoint()
	}
	return nil
}

// commit is the last step of Transact.
func (c *writeConn) commit() error { return c.exec("commit") }

// checkpoint copies the part of the write-ahead log that no reader prevents.
func (c *writeConn) checkpoint() {
	c.file.noteError(c.exec("pragma wal_checkpoint(passive)")) // after other errors, the next commit retries
}

// usedBytes returns the size of the pages that are not free.
func (c *writeConn) usedBytes() (int64, error) {
	all, err := c.integer("pragma page_count")
	if err != nil {
		return 0, err
	}
	free, err := c.integer("pragma freelist_count")
	return (all - free) * pages.PageBytes, err
}

// truncateLog waits up to checkpointWait for readers, and empties the write-ahead log. Unless that is urgent, it gives up
// when a runner needs the writer. It fails with sqlite.ErrBusy if readers have prevented it.
func (c *writeConn) truncateLog(urgent bool) (err error) {
	c.conn.SetBusyTimeout(yieldInterval)
	defer c.conn.SetBusyTimeout(checkpointWait)
	for range checkpointWait / yieldInterval {
		err = c.conn.TruncateLog()
		if !errors.Is(err, sqlite.ErrBusy) || (!urgent && c.file.hasWaitingRunners()) {
			break
		}
	}
	c.file.noteError(err)
	return err
}
