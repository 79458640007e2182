package dbfile

import (
	"errors"

	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// MaxStatements limits the cached statements. A view has one for each combination of missing fields.
const MaxStatements = 1024

// Conn is the only connection that writes to a file. A function that receives it runs under the file lock.
type Conn struct {
	file       *File
	conn       *sqlite.Conn
	statements map[string]*sqlite.Stmt
}

// Raw returns the connection without its cache, for statements that run once and for the access to b-trees.
func (c *Conn) Raw() *sqlite.Conn { return c.conn }

// Query runs a statement, which it prepares only once.
func (c *Conn) Query(sql string, row func(*sqlite.Stmt) error, args ...any) (err error) {
	statement := c.statements[sql]
	if statement == nil {
		if len(c.statements) == MaxStatements {
			c.CloseStatements()
		}
		if statement, err = c.conn.Prepare(sql); err != nil {
			return err
		}
		c.statements[sql] = statement
	}
	return statement.Query(row, args...)
}

// Exec is like query, for a statement without rows.
func (c *Conn) Exec(sql string, args ...any) error { return c.Query(sql, nil, args...) }

// Integer returns the first column of a statement's last row.
func (c *Conn) Integer(sql string, args ...any) (n int64, err error) {
	err = c.Query(sql, func(row *sqlite.Stmt) error { n = row.Column(0).Int(); return nil }, args...)
	return n, err
}

// CloseStatements empties the cache of statements, whose names a change of the schema makes outdated.
func (c *Conn) CloseStatements() {
	for _, statement := range c.statements {
		statement.Close()
	}
	clear(c.statements)
}

// Transact runs write in a transaction, and then calls commit, which must call Conn.Commit. After an error, it rolls
// back.
func (c *Conn) Transact(write, commit func() error) (err error) {
	defer func() {
		if c.conn.InTransaction() {
			err = errors.Join(err, c.conn.Exec("rollback"))
		}
		c.file.NoteError(err)
	}()
	if err := c.Exec("begin"); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	if c.file.LogBytes() > CheckpointBytes {
		c.checkpoint()
	}
	return nil
}

// Commit is the last step of Transact.
func (c *Conn) Commit() error { return c.Exec("commit") }

// checkpoint copies the part of the write-ahead log that no reader prevents.
func (c *Conn) checkpoint() {
	c.file.NoteError(c.Exec("pragma wal_checkpoint(passive)")) // after other errors, the next commit retries
}

// UsedBytes returns the size of the pages that are not free.
func (c *Conn) UsedBytes() (int64, error) {
	all, err := c.Integer("pragma page_count")
	if err != nil {
		return 0, err
	}
	free, err := c.Integer("pragma freelist_count")
	return (all - free) * pages.PageBytes, err
}

// TruncateLog waits up to checkpointWait for readers, and empties the write-ahead log. Unless that is urgent, it gives up
// when a runner needs the writer. It fails with sqlite.ErrBusy if readers have prevented it.
//
// Every truncation removes the deleted data from the cache of queries. An urgent one, as for an erasure, also clears the
// rest. The others do not, because a topic whose events expire continuously would keep the cache empty.
func (c *Conn) TruncateLog(urgent bool) (err error) {
	c.conn.SetBusyTimeout(yieldInterval)
	defer c.conn.SetBusyTimeout(checkpointWait)
	for range checkpointWait / yieldInterval {
		err = c.conn.TruncateLog()
		if !errors.Is(err, sqlite.ErrBusy) || (!urgent && c.file.HasWaitingRunners()) {
			break
		}
	}
	if urgent && err == nil {
		c.file.pages.ClearCache()
	}
	c.file.NoteError(err)
	return err
}
