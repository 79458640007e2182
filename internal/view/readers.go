package view

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// readers holds the open read transactions, so that they can be ended when they delay an erasure or the file is closed.
type readers struct {
	mu   sync.Mutex
	open map[*reader]struct{}
}

// reader is a read transaction. interrupt may be nil, and must not block.
type reader struct{ interrupt func(error) }

// add registers a read transaction that has begun.
func (rs *readers) add(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.open == nil {
		rs.open = map[*reader]struct{}{}
	}
	rs.open[r] = struct{}{}
}

// remove undoes Add. It may be called more than once.
func (rs *readers) remove(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.open, r)
}

// track lets a connection be interrupted like a query, until release is called.
func (rs *readers) track(ctx context.Context, conn *sqlite.Conn) (release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	conn.InterruptOn(ctx.Done())
	r := &reader{interrupt: cancel}
	rs.add(r)
	return func() {
		rs.remove(r)
		cancel(nil)
	}
}

// interrupt ends all read transactions with an error.
func (rs *readers) interrupt(cause error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for r := range rs.open {
		if r.interrupt != nil {
			r.interrupt(cause)
		}
	}
}

// read calls visit with a new read-only connection. It takes no lock, and can be interrupted like a query.
func (f *file) read(ctx context.Context, visit func(*sqlite.Conn) error) error {
	conn, err := sqlite.OpenReadOnly(f.path)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer f.readers.track(ctx, conn)()
	return visit(conn)
}
