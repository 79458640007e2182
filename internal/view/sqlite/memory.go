package sqlite

import (
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	"modernc.org/memory"
	lib "modernc.org/sqlite/lib"
)

// SQLite's own heap limit applies to the whole process, so it would fail the writers of views and SQLite sinks too. This
// allocator counts only the blocks of sandboxed connections. It must be installed before any package opens a database.
var errAllocator = installAllocator()

// sandboxMemory is the footprint of all blocks that sandboxed connections have allocated, plus the reservations.
var sandboxMemory atomic.Int64

// ReserveMemory counts memory outside SQLite toward Limits.Memory until release is called. It returns ErrMemory if the
// total would exceed limit.
func ReserveMemory(bytes, limit int64) (release func(), err error) {
	total := sandboxMemory.Add(bytes)
	release = func() { sandboxMemory.Add(-bytes) }
	if total > limit {
		release()
		return nil, ErrMemory
	}
	return release, nil
}

const (
	headerBytes = 8
	// libc maps regions of at least regionBytes, each with a header. Blocks of up to maxSlotBytes share one.
	regionBytes       = 64 << 10
	regionHeaderBytes = 32
	maxSlotBytes      = regionBytes / 4
	// largeBytes is the size above which a block comes from largeBlocks. It exceeds the buffer of a sort.
	largeBytes = 2<<20 - regionHeaderBytes - headerBytes
)

// largeBlocks returns each freed block to the operating system. libc would retain one of every power of two.
var largeBlocks struct {
	sync.Mutex
	memory.Allocator
}

// blockHeader precedes each block. The flag is needed because connections pass cached pages to each other.
type blockHeader struct {
	size    int32
	counted bool
}

func (h blockHeader) isLarge() bool { return h.size > largeBytes }

// footprint returns the resident memory that a block can occupy. libc rounds sizes up to a power of two, and reuses
// memory that is already resident. A large block is a new mapping, of which only the written part becomes resident.
func (h blockHeader) footprint() int64 {
	size := uint32(h.size) + headerBytes
	switch {
	case h.isLarge():
		return int64(size)
	case size > maxSlotBytes:
		return max(regionBytes, int64(1)<<bits.Len32(size+regionHeaderBytes-1))
	}
	slots := uint32(regionBytes-regionHeaderBytes) >> bits.Len32(size-1)
	return int64(regionBytes / slots)
}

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

// sandboxedConn returns nil unless the caller is a sandboxed connection.
func sandboxedConn(tls *libc.TLS) *Conn {
	if c := connOf(tls); c != nil && c.sandbox != nil {
		return c
	}
	return nil
}

// charge counts an allocation, unless it must be refused.
func (c *Conn) charge(size int32, footprint int64) (ok bool) {
	box := c.sandbox
	total := sandboxMemory.Add(footprint)
	if box.allocated+int64(size) > box.MemoryReserve && (total > box.Memory || c.interrupted()) {
		sandboxMemory.Add(-footprint)
		c.cause = ErrMemory
		return false
	}
	box.allocated += int64(size)
	return true
}

// refund reverses the charges for a block.
func refund(tls *libc.TLS, h blockHeader) {
	if !h.counted {
		return
	}
	sandboxMemory.Add(-h.footprint())
	if c := sandboxedConn(tls); c != nil {
		c.sandbox.allocated -= int64(h.size)
	}
}

func onMalloc(tls *libc.TLS, size int32) uintptr {
	c := sandboxedConn(tls)
	h := blockHeader{size: size, counted: c != nil}
	if h.counted && !c.charge(size, h.footprint()) {
		return 0
	}
	var p uintptr
	if h.isLarge() {
		largeBlocks.Lock()
		p, _ = largeBlocks.UintptrMalloc(int(size) + headerBytes) // p is 0 after an error
		largeBlocks.Unlock()
	} else {
		p = libc.Xmalloc(tls, libc.Tsize_t(size)+headerBytes)
	}
	if p == 0 {
		refund(tls, h)
		return 0
	}
	*at[blockHeader](p) = h
	return p + headerBytes
}

// onRealloc never shrinks a block, whose memory would stay resident. While a block is moved, both copies count.
func onRealloc(tls *libc.TLS, p uintptr, size int32) uintptr {
	old := at[blockHeader](p - headerBytes)
	if size <= old.size {
		return p
	}
	c := sandboxedConn(tls)
	grown := blockHeader{size: size, counted: c != nil}
	if grown.counted == old.counted && int(size) <= capacity(p) {
		if grown.counted && !c.charge(size-old.size, grown.footprint()-old.footprint()) {
			return 0
		}
		*old = grown
		return p
	}
	moved := onMalloc(tls, size)
	if moved != 0 {
		copy(slice[byte](moved, size), slice[byte](p, old.size))
		onFree(tls, p)
	}
	return moved
}

// capacity returns the size to which a block can grow in place. libc uses the same kind of allocator as largeBlocks.
func capacity(p uintptr) int {
	usable := memory.UintptrUsableSize(p-headerBytes) - headerBytes
	if at[blockHeader](p - headerBytes).isLarge() {
		return usable
	}
	return min(usable, largeBytes)
}

func onFree(tls *libc.TLS, p uintptr) {
	p -= headerBytes
	h := *at[blockHeader](p)
	if h.isLarge() {
		largeBlocks.Lock()
		_ = largeBlocks.UintptrFree(p) // SQLite cannot handle a failure to unmap
		_ = largeBlocks.Trim()
		largeBlocks.Unlock()
	} else {
		libc.Xfree(tls, p)
	}
	refund(tls, h)
}

func onSize(_ *libc.TLS, p uintptr) int32     { return at[blockHeader](p - headerBytes).size }
func onRoundup(_ *libc.TLS, size int32) int32 { return (size + 7) &^ 7 }
func onShutdown(*libc.TLS, uintptr)           {}
func succeed(*libc.TLS, uintptr) int32        { return lib.SQLITE_OK }
