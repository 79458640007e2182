package sqlite

import (
	"modernc.org/libc"
	"modernc.org/memory"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/view/pages"
)

// Sandboxed connections read pages directly from the cache of the page layer, through SQLite's interface for
// memory-mapped files. No file is mapped, so a failing disk causes an error instead of a crash.

// cacheMemory is a new mapping outside the Go heap. Only the written part becomes resident.
type cacheMemory struct {
	allocator memory.Allocator
	address   uintptr // 0 if there is no cache
}

// ShareCache creates a cache of a number of pages for the connection's file, unless it has one. The sandboxed
// connections that are opened afterward use it. It is freed with the last connection to the file, and is not part of
// Limits.Memory.
func (c *Conn) ShareCache(pageCount int) {
	databasesMu.Lock()
	defer databasesMu.Unlock()
	m := &c.database.cache
	if m.address != 0 {
		return
	}
	size := pageCount * pages.PageBytes
	// The pages are aligned. The second spare page is there because SQLite may read a few bytes beyond a malformed one.
	block, err := m.allocator.UintptrMalloc(size + 2*pages.PageBytes)
	if err != nil {
		return // queries read the file instead
	}
	m.address = (block + pages.PageBytes - 1) &^ (pages.PageBytes - 1)
	c.database.layer.SetCache(slice[byte](m.address, int32(size)))
}

// useCache makes SQLite call onPageFetch before it reads a page, if the file has a cache.
func (c *Conn) useCache() error {
	if c.pages == nil || !c.pages.UseCache() {
		return nil
	}
	return c.Exec("pragma main.mmap_size = 1") // any positive size will do
}

// onPageFetch returns a pinned page. Without one, SQLite looks in the connection's own cache, and then reads the file.
func onPageFetch(tls *libc.TLS, _ uintptr, offset int64, size int32, result uintptr) int32 {
	c := connOf(tls)
	*at[uintptr](result) = 0
	if size != pages.PageBytes {
		return lib.SQLITE_OK
	}
	cached, ok := c.pages.Pin(offset / pages.PageBytes)
	if ok {
		*at[uintptr](result) = c.database.cache.address + uintptr(cached)
	}
	return lib.SQLITE_OK
}

func onPageUnfetch(tls *libc.TLS, _ uintptr, _ int64, page uintptr) int32 {
	if page != 0 { // 0 asks to unmap the file, after another connection's commit
		c := connOf(tls)
		c.pages.Unpin(int(page - c.database.cache.address))
	}
	return lib.SQLITE_OK
}

// onPageControl hides mmap_size from the default file system, so that it never maps the file.
func onPageControl(tls *libc.TLS, file uintptr, operation int32, argument uintptr) int32 {
	if operation == lib.SQLITE_FCNTL_MMAP_SIZE {
		return lib.SQLITE_NOTFOUND
	}
	_, f := pageFileOf(tls, file)
	control := callable[func(*libc.TLS, uintptr, int32, uintptr) int32](f.original.FxFileControl)
	return control(tls, file, operation, argument)
}
