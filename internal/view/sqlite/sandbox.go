package sqlite

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Limits bounds the statements of a sandboxed connection.
type Limits struct {
	// ValueBytes limits the length of a string, a BLOB or a stored row.
	ValueBytes int32
	// TextWork limits the product of the lengths of two arguments, for the functions whose time depends on it.
	TextWork int64
	// Memory limits the memory of all sandboxed connections in the process. Other connections are neither counted nor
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
	c, err := open(path, flags, sandboxVFS(), &sandbox{Limits: limits})
	if err != nil {
		return nil, err
	}
	lib.Xsqlite3_limit(c.tls, c.db, lib.SQLITE_LIMIT_LENGTH, limits.ValueBytes)
	lib.Xsqlite3_limit(c.tls, c.db, lib.SQLITE_LIMIT_ATTACHED, 0)
	// Remove dbstat and sqlite_dbpage, among others. SQLite adds json_each and json_tree on demand.
	fts5, free := c.cString("fts5")
	defer free()
	*at[[2]uintptr](c.scratch) = [2]uintptr{fts5, 0}
	lib.Xsqlite3_drop_modules(c.tls, c.db, c.scratch)
	lib.Xsqlite3_set_authorizer(c.tls, c.db, callback(onAuthorize), 0)
	// With the planner's stability guarantee, a statement is not compiled again for each value of a parameter.
	if err := errors.Join(c.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 1), c.configure(lib.SQLITE_DBCONFIG_ENABLE_QPSG, 1), c.guardFunctions()); err != nil {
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
	if c.cause == nil {
		c.cause = err
	}
	return lib.SQLITE_DENY
}

// SQLite's own heap limit applies to the whole process, so it would fail the writers of views and SQLite sinks too. This
// allocator counts only the blocks of sandboxed connections. It must be installed before any package opens a database.
var errAllocator = installAllocator()

// sandboxMemory is the size of all blocks that sandboxed connections have allocated.
var sandboxMemory atomic.Int64

// blockHeader precedes each block. The flag is needed because connections pass cached pages to each other.
type blockHeader struct {
	size    int32
	counted bool
}

const headerBytes = 8

func installAllocator() error {
	tls := libc.NewTLS()
	defer tls.Close()
	const size = int(unsafe.Sizeof(lib.Tsqlite3_mem_methods{}))
	methods := tls.Alloc(size + 8)
	defer tls.Free(size + 8)
	*at[lib.Tsqlite3_mem_methods](methods) = lib.Tsqlite3_mem_methods{
		FxMalloc: callback(onMalloc), FxFree: callback(onFree), FxRealloc: callback(onRealloc), FxSize: callback(onSize),
		FxRoundup: callback(onRoundup), FxInit: callback(succeed), FxShutdown: callback(onShutdown),
	}
	if rc := lib.Xsqlite3_config(tls, lib.SQLITE_CONFIG_MALLOC, libc.VaList(methods+uintptr(size), methods)); rc != lib.SQLITE_OK {
		return fmt.Errorf("cannot limit the memory of queries (SQLite error %d): open other SQLite databases in main, not during package initialization", rc)
	}
	return nil
}

func onMalloc(tls *libc.TLS, size int32) uintptr { return onRealloc(tls, 0, size) }

func onRealloc(tls *libc.TLS, p uintptr, size int32) uintptr {
	var old blockHeader
	if p != 0 {
		p -= headerBytes
		old = *at[blockHeader](p)
	}
	c := connOf(tls)
	counted := c != nil && c.sandbox != nil
	if growth := int64(size - old.size); counted && growth > 0 {
		box := c.sandbox
		if box.allocated+growth > box.MemoryReserve && (sandboxMemory.Load()+growth > box.Memory || c.interrupted()) {
			return 0
		}
	}
	if p = libc.Xrealloc(tls, p, libc.Tsize_t(size)+headerBytes); p == 0 {
		return 0
	}
	header := blockHeader{size, counted}
	*at[blockHeader](p) = header
	count(c, header.countedBytes()-old.countedBytes())
	return p + headerBytes
}

func onFree(tls *libc.TLS, p uintptr) {
	if header := at[blockHeader](p - headerBytes); header.counted {
		count(connOf(tls), -int64(header.size))
	}
	libc.Xfree(tls, p-headerBytes)
}

func (h blockHeader) countedBytes() int64 { return int64(h.size * libc.Bool32(h.counted)) }

func count(c *Conn, bytes int64) {
	if bytes == 0 {
		return
	}
	sandboxMemory.Add(bytes)
	if c != nil && c.sandbox != nil {
		c.sandbox.allocated += bytes
	}
}

func onSize(_ *libc.TLS, p uintptr) int32     { return at[blockHeader](p - headerBytes).size }
func onRoundup(_ *libc.TLS, size int32) int32 { return (size + 7) &^ 7 }
func onShutdown(*libc.TLS, uintptr)           {}
func succeed(*libc.TLS, uintptr) int32        { return lib.SQLITE_OK }
