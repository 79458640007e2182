package sqlite

import (
	"errors"
	"os"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Limits bounds the statements of a sandboxed connection.
type Limits struct {
	// ValueBytes limits the length of a string, a BLOB or a stored row.
	ValueBytes int32
	// TextWork limits the product of the lengths of two arguments, for the functions whose time depends on it.
	TextWork int64
	// Memory limits the real memory of all sandboxed connections in the process. Others are neither counted nor
	// refused. A statement that has allocated less than MemoryReserve is not refused either, so that the statement that
	// exhausts the budget is the one that fails.
	Memory, MemoryReserve int64
	// CreateTemp creates a temporary file, which the connection removes.
	CreateTemp func() (*os.File, error)
	// Spill is called before temporary files grow, with their new size for all sandboxed connections in the process and
	// for this one. Its error fails the statement.
	Spill func(total, own int64) error
}

// Access is something that a statement does, as reported by SQLite's authorizer.
type Access struct {
	// Table is a table that the statement reads. Column is empty if it reads none of the columns.
	Table, Column string
	// Function is a function that the statement calls.
	Function string
}

// ErrNotQuery is returned for a statement that does anything but read.
var ErrNotQuery = errors.New("the statement is not a query")

// ErrReadAsNull is the result of an authorizer that replaces a column with NULL instead of failing the statement.
var ErrReadAsNull = errors.New("the column is read as NULL")

type sandbox struct {
	Limits
	authorize func(Access) error
	allocated int64 // since the last call of Authorize
	spilled   int64
}

// OpenSandbox opens an existing database for untrusted statements. The connection cannot write to a file, and it is subject to
// limits.
func OpenSandbox(path string, limits Limits) (*Conn, error) {
	if errAllocator != nil {
		return nil, errAllocator
	}
	flags := int32(lib.SQLITE_OPEN_READONLY)
	if path == Memory {
		flags = lib.SQLITE_OPEN_READWRITE
	}
	c, err := open(path, flags, &sandbox{Limits: limits})
	if err != nil {
		return nil, err
	}
	if err := c.useCache(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	lib.Xsqlite3_limit(c.tls, c.db, lib.SQLITE_LIMIT_LENGTH, limits.ValueBytes)
	// Remove dbstat and sqlite_dbpage, among others. SQLite adds json_each and json_tree on demand.
	fts5, free := c.cString("fts5")
	defer free()
	*at[[2]uintptr](c.scratch) = [2]uintptr{fts5, 0}
	lib.Xsqlite3_drop_modules(c.tls, c.db, c.scratch)
	lib.Xsqlite3_set_authorizer(c.tls, c.db, callback(onAuthorize), 0)
	if err := errors.Join(c.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 1), c.guardFunctions()); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Authorize restricts a sandboxed connection to queries, and calls authorize for each access of a statement that is being
// compiled. That includes the statements that FTS5 runs, and a statement that is compiled again after a schema change. An
// error fails the statement. A nil function lifts the restriction. Each call starts a new Limits.MemoryReserve.
func (c *Conn) Authorize(authorize func(Access) error) {
	c.sandbox.authorize, c.sandbox.allocated = authorize, 0
}

func onAuthorize(tls *libc.TLS, _ uintptr, action int32, first, second, _, _ uintptr) int32 {
	c := connOf(tls)
	if action == lib.SQLITE_FUNCTION && libc.GoString(second) == "glob" {
		c.planWithParameters(true)
	}
	authorize := c.sandbox.authorize
	var err error
	switch {
	case authorize == nil, action == lib.SQLITE_SELECT, action == lib.SQLITE_RECURSIVE:
	case action == lib.SQLITE_READ:
		err = authorize(Access{Table: libc.GoString(first), Column: libc.GoString(second)})
	case action == lib.SQLITE_FUNCTION:
		err = authorize(Access{Function: libc.GoString(second)})
	case action == lib.SQLITE_PRAGMA && libc.GoString(first) == "data_version": // FTS5 uses it
	default:
		err = ErrNotQuery
	}
	if err == nil {
		return lib.SQLITE_OK
	}
	if errors.Is(err, ErrReadAsNull) {
		return lib.SQLITE_IGNORE
	}
	if c.cause == nil {
		c.cause = err
	}
	return lib.SQLITE_DENY
}
