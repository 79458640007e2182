package view

import "sync"

// readers holds the open read transactions, so that they can be ended when they delay a wipe or the file is closed.
type readers struct {
	mu   sync.Mutex
	open map[*reader]struct{}
}

// reader is a read transaction. interrupt may be nil, and must not block.
type reader struct{ interrupt func(error) }

func (rs *readers) add(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.open[r] = struct{}{}
}

func (rs *readers) remove(r *reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.open, r)
}

func (rs *readers) interrupt(cause error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for r := range rs.open {
		if r.interrupt != nil {
			r.interrupt(cause)
		}
	}
}
