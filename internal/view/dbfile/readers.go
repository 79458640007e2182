package dbfile

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Readers holds the open read transactions, so that they can be ended when they delay an erasure or the file is closed.
type Readers struct {
	mu   sync.Mutex
	open map[*Reader]struct{}
}

// Reader is a read transaction. Interrupt may be nil, and must not block.
type Reader struct{ Interrupt func(error) }

// Add registers a read transaction that has begun.
func (rs *Readers) Add(r *Reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.open == nil {
		rs.open = map[*Reader]struct{}{}
	}
	rs.open[r] = struct{}{}
}

// Remove undoes Add. It may be called more than once.
func (rs *Readers) Remove(r *Reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.open, r)
}

// Track lets a connection be interrupted like a query, until release is called.
func (rs *Readers) Track(ctx context.Context, conn *sqlite.Conn) (release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	conn.InterruptOn(ctx.Done())
	r := &Reader{Interrupt: cancel}
	rs.Add(r)
	return func() {
		rs.Remove(r)
		cancel(nil)
	}
}

// Interrupt ends all read transactions with an error.
func (rs *Readers) Interrupt(cause error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for r := range rs.open {
		if r.Interrupt != nil {
			r.Interrupt(cause)
		}
	}
}

// Read calls visit with a new read-only connection. It takes no lock, and can be interrupted like a query.
func (f *File) Read(ctx context.Context, visit func(*sqlite.Conn) error) error {
	conn, err := sqlite.OpenReadOnly(f.Path)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer f.Readers.Track(ctx, conn)()
	return visit(conn)
}
