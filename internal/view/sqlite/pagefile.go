package sqlite

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/view/pages"
)

// Every connection reads and writes its database and write-ahead log through package pages. SQLite's default file
// system still opens and locks them, and performs the I/O.

// database is what the connections to one path share.
type database struct {
	path  string
	layer *pages.Layer
	conns int
	cache cacheMemory
	// intercept lets a test observe or fail the I/O below the layer. It may be nil.
	intercept func(name string, f pages.File) pages.File
}

var (
	databases   = map[string]*database{}
	databasesMu sync.Mutex
)

func acquireDatabase(path string) (*database, error) {
	databasesMu.Lock()
	defer databasesMu.Unlock()
	d := databases[path]
	if d == nil {
		layer, err := pages.Open(vfs.OS(), path)
		if err != nil {
			return nil, asError(err)
		}
		d = &database{path: path, layer: layer}
		databases[path] = d
	}
	d.conns++
	return d, nil
}

func (d *database) release() error {
	databasesMu.Lock()
	defer databasesMu.Unlock()
	d.conns--
	if d.conns > 0 {
		return nil
	}
	delete(databases, d.path)
	return errors.Join(d.layer.Close(), d.cache.allocator.Close())
}

// Pages returns the page layer of a connection to a file.
func (c *Conn) Pages() *pages.Layer { return c.database.layer }

// These variables are global so that their addresses are stable.
var (
	viewsVFS     lib.Tsqlite3_vfs
	viewsVFSName = [...]byte{'v', 'i', 'e', 'w', 's', 0}
	defaultVFS   uintptr
)

// registerVFS returns the name of the file system of all connections. A copy of its methods follows each open file.
var registerVFS = sync.OnceValue(func() uintptr {
	tls := libc.NewTLS()
	defer tls.Close()
	defaultVFS = lib.Xsqlite3_vfs_find(tls, 0)
	viewsVFS = *at[lib.Tsqlite3_vfs](defaultVFS)
	viewsVFS.FzName = uintptr(unsafe.Pointer(&viewsVFSName))
	viewsVFS.FszOsFile += int32(unsafe.Sizeof(lib.Tsqlite3_io_methods{}))
	viewsVFS.FxOpen = callback(onOpen)
	lib.Xsqlite3_vfs_register(tls, uintptr(unsafe.Pointer(&viewsVFS)), 0)
	return viewsVFS.FzName
})

func onOpen(tls *libc.TLS, _, name, file uintptr, flags int32, outFlags uintptr) int32 {
	c := connOf(tls)
	if name == 0 && c.sandbox != nil {
		return c.openTemp(file, flags, outFlags)
	}
	base := at[lib.Tsqlite3_vfs](defaultVFS)
	open := callable[func(*libc.TLS, uintptr, uintptr, uintptr, int32, uintptr) int32](base.FxOpen)
	rc := open(tls, defaultVFS, name, file, flags, outFlags)
	if rc != lib.SQLITE_OK || flags&(lib.SQLITE_OPEN_MAIN_DB|lib.SQLITE_OPEN_WAL) == 0 {
		return rc
	}
	raw := rawFile{tls, file, at[lib.Tsqlite3_io_methods](at[lib.Tsqlite3_file](file).FpMethods)}
	below := pages.File(raw)
	if c.database.intercept != nil {
		below = c.database.intercept(libc.GoString(name), raw)
	}
	wrap := c.pages.Database
	if flags&lib.SQLITE_OPEN_WAL != 0 {
		wrap = c.pages.Log
	}
	c.objects[file] = &pageFile{wrap(below), raw.methods}

	address := file + uintptr(base.FszOsFile)
	methods := at[lib.Tsqlite3_io_methods](address)
	*methods = *raw.methods
	methods.FxFetch = callback(onPageFetch) // the original would map the database, which would bypass the reads
	methods.FxUnfetch = callback(onPageUnfetch)
	methods.FxFileControl = callback(onPageControl)
	methods.FxClose = callback(onPageClose)
	methods.FxRead = callback(onPageRead)
	methods.FxWrite = callback(onPageWrite)
	methods.FxTruncate = callback(onPageTruncate)
	methods.FxSync = callback(onPageSync)
	methods.FxDeviceCharacteristics = callback(onPageCharacteristics)
	at[lib.Tsqlite3_file](file).FpMethods = address
	return lib.SQLITE_OK
}

// pageFile is a database or its write-ahead log, above the page layer.
type pageFile struct {
	pages.File
	original *lib.Tsqlite3_io_methods
}

func pageFileOf(tls *libc.TLS, file uintptr) (*Conn, *pageFile) {
	c := connOf(tls)
	return c, c.objects[file].(*pageFile)
}

func onPageClose(tls *libc.TLS, file uintptr) int32 {
	c, f := pageFileOf(tls, file)
	delete(c.objects, file)
	return callable[func(*libc.TLS, uintptr) int32](f.original.FxClose)(tls, file)
}

func onPageRead(tls *libc.TLS, file, p uintptr, size int32, offset int64) int32 {
	c, f := pageFileOf(tls, file)
	_, err := f.ReadAt(slice[byte](p, size), offset)
	return c.resultOf(err)
}

func onPageWrite(tls *libc.TLS, file, p uintptr, size int32, offset int64) int32 {
	c, f := pageFileOf(tls, file)
	_, err := f.WriteAt(slice[byte](p, size), offset)
	return c.resultOf(err)
}

func onPageTruncate(tls *libc.TLS, file uintptr, size int64) int32 {
	c, f := pageFileOf(tls, file)
	return c.resultOf(f.Truncate(size))
}

func onPageSync(tls *libc.TLS, file uintptr, _ int32) int32 {
	c, f := pageFileOf(tls, file)
	return c.resultOf(f.SyncData())
}

// onPageCharacteristics makes SQLite read the ends of long values as whole pages, which can be verified.
func onPageCharacteristics(tls *libc.TLS, file uintptr) int32 {
	_, f := pageFileOf(tls, file)
	all := callable[func(*libc.TLS, uintptr) int32](f.original.FxDeviceCharacteristics)(tls, file)
	return all &^ lib.SQLITE_IOCAP_SUBPAGE_READ
}

// resultOf returns the result code for an error of the page layer.
func (c *Conn) resultOf(err error) int32 {
	if err == nil {
		return lib.SQLITE_OK
	}
	if errors.Is(err, io.EOF) {
		return lib.SQLITE_IOERR_SHORT_READ
	}
	if code, ok := errors.AsType[resultCode](err); ok {
		return int32(code)
	}
	e := asError(err)
	c.cause = e
	return int32(e.Code)
}

// asError classifies an error of the page layer.
func asError(err error) *Error {
	e := &Error{Code: lib.SQLITE_IOERR, Message: err.Error(), Offset: -1}
	if _, corrupt := errors.AsType[*pages.Corruption](err); corrupt {
		e.Code = lib.SQLITE_CORRUPT
	} else if vfs.IsNoSpace(err) {
		e.Code = lib.SQLITE_FULL
	}
	return e
}

// resultCode passes a failure of the default file system through the page layer.
type resultCode int32

func (c resultCode) Error() string { return fmt.Sprint("SQLite error ", int32(c)) }

func errorOf(rc int32) error {
	switch rc {
	case lib.SQLITE_OK:
		return nil
	case lib.SQLITE_IOERR_SHORT_READ: // the rest of the buffer has been zeroed
		return io.EOF
	}
	return resultCode(rc)
}

// rawFile is a file of the default file system. Its buffers must not be on a stack, which can move.
type rawFile struct {
	tls     *libc.TLS
	file    uintptr
	methods *lib.Tsqlite3_io_methods
}

func (f rawFile) transfer(method uintptr, data []byte, offset int64) (int, error) {
	call := callable[func(*libc.TLS, uintptr, uintptr, int32, int64) int32](method)
	rc := call(f.tls, f.file, uintptr(unsafe.Pointer(unsafe.SliceData(data))), int32(len(data)), offset)
	return len(data), errorOf(rc)
}

func (f rawFile) ReadAt(data []byte, offset int64) (int, error) {
	return f.transfer(f.methods.FxRead, data, offset)
}

func (f rawFile) WriteAt(data []byte, offset int64) (int, error) {
	return f.transfer(f.methods.FxWrite, data, offset)
}

func (f rawFile) Truncate(size int64) error {
	return errorOf(callable[func(*libc.TLS, uintptr, int64) int32](f.methods.FxTruncate)(f.tls, f.file, size))
}

func (f rawFile) SyncData() error {
	call := callable[func(*libc.TLS, uintptr, int32) int32](f.methods.FxSync)
	return errorOf(call(f.tls, f.file, lib.SQLITE_SYNC_NORMAL))
}

// TruncateLog copies the write-ahead log into the database and empties it. It returns ErrBusy if a reader prevents
// that. It also empties the connection's cache, whose pages would bring their unallocated space back into the log.
func (c *Conn) TruncateLog() error {
	if err := c.check(lib.Xsqlite3_wal_checkpoint_v2(c.tls, c.db, 0, lib.SQLITE_CHECKPOINT_TRUNCATE, 0, 0)); err != nil {
		return err
	}
	return c.check(lib.Xsqlite3_db_release_memory(c.tls, c.db))
}
