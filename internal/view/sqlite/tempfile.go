package sqlite

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// tempFile holds what a sort or a temporary table of a sandboxed connection cannot keep in memory.
type tempFile struct {
	*os.File
	size    int64
	removed bool
}

// sandboxSpilled is the size of all temporary files.
var sandboxSpilled atomic.Int64

// tempMethods is global so that its address is stable.
var tempMethods = lib.Tsqlite3_io_methods{
	FiVersion: 1, FxClose: callback(onTempClose), FxRead: callback(onTempRead), FxWrite: callback(onTempWrite),
	FxTruncate: callback(onTempTruncate), FxFileSize: callback(onTempSize), FxFileControl: callback(onTempControl),
	FxSync: callback(onTempIgnore), FxLock: callback(onTempIgnore), FxUnlock: callback(onTempIgnore),
	FxDeviceCharacteristics: callback(succeed),
}

// openTemp opens a temporary file for a sandboxed connection.
func (c *Conn) openTemp(file uintptr, flags int32, outFlags uintptr) int32 {
	at[lib.Tsqlite3_file](file).FpMethods = 0
	f, err := c.sandbox.CreateTemp()
	if err != nil {
		return c.failIO(err)
	}
	// Where an open file can be removed, not even a crash leaves its data behind.
	c.objects[file] = &tempFile{File: f, removed: os.Remove(f.Name()) == nil}
	at[lib.Tsqlite3_file](file).FpMethods = uintptr(unsafe.Pointer(&tempMethods))
	if outFlags != 0 {
		*at[int32](outFlags) = flags
	}
	return lib.SQLITE_OK
}

// failIO returns the result code for err. It also reports an interruption, because a sort is a single instruction.
func (c *Conn) failIO(err error) int32 {
	switch {
	case err != nil:
		c.cause = err
		return lib.SQLITE_IOERR
	case c.checkProgress():
		return lib.SQLITE_INTERRUPT
	}
	return lib.SQLITE_OK
}

func tempFileOf(tls *libc.TLS, file uintptr) (*Conn, *tempFile) {
	c := connOf(tls)
	return c, c.objects[file].(*tempFile)
}

func (f *tempFile) resize(box *sandbox, size int64) {
	sandboxSpilled.Add(size - f.size)
	box.spilled += size - f.size
	f.size = size
}

func onTempClose(tls *libc.TLS, file uintptr) int32 {
	c, f := tempFileOf(tls, file)
	delete(c.objects, file)
	f.resize(c.sandbox, 0)
	if err := f.Close(); err != nil || !f.removed && os.Remove(f.Name()) != nil {
		return lib.SQLITE_IOERR_CLOSE
	}
	return lib.SQLITE_OK
}

func onTempRead(tls *libc.TLS, file, p uintptr, size int32, offset int64) int32 {
	c, f := tempFileOf(tls, file)
	buffer := slice[byte](p, size)
	n, err := f.ReadAt(buffer, offset)
	if errors.Is(err, io.EOF) {
		clear(buffer[n:])
		return lib.SQLITE_IOERR_SHORT_READ
	}
	return c.failIO(err)
}

func onTempWrite(tls *libc.TLS, file, p uintptr, size int32, offset int64) int32 {
	c, f := tempFileOf(tls, file)
	if growth := offset + int64(size) - f.size; growth > 0 {
		if err := c.sandbox.Spill(sandboxSpilled.Load()+growth, c.sandbox.spilled+growth); err != nil {
			return c.failIO(err)
		}
		f.resize(c.sandbox, f.size+growth)
	}
	_, err := f.WriteAt(slice[byte](p, size), offset)
	return c.failIO(err)
}

func onTempTruncate(tls *libc.TLS, file uintptr, size int64) int32 {
	c, f := tempFileOf(tls, file)
	f.resize(c.sandbox, size)
	return c.failIO(f.Truncate(size))
}

func onTempSize(tls *libc.TLS, file, out uintptr) int32 {
	_, f := tempFileOf(tls, file)
	*at[int64](out) = f.size
	return lib.SQLITE_OK
}

func onTempControl(*libc.TLS, uintptr, int32, uintptr) int32 { return lib.SQLITE_NOTFOUND }
func onTempIgnore(*libc.TLS, uintptr, int32) int32           { return lib.SQLITE_OK }
