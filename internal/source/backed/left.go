package backed

import (
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// left is what decisions have left beside events that are on their way, by the keys of their streams: there is one at a time for each.
type left struct {
	mu  sync.Mutex
	all map[string]leftover
}

type leftover struct {
	name   string
	beside *event.Beside
}

// leave keeps what a commit has beside its event.
func (w *worker) leave(c *event.Commit, b *event.Beside) {
	s := &c.Streams[0]
	w.left.mu.Lock()
	defer w.left.mu.Unlock()
	if w.left.all == nil {
		w.left.all = map[string]leftover{}
	}
	w.left.all[string(s.Key)] = leftover{nameOf(s.Key, s.Events[0].Bytes, s.Events[0].ID), b}
}

// join adds it to the events that have come back.
func (l *left) join(c *event.Commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) == 0 {
		return
	}
	for i := 1; i < len(c.Streams); i++ {
		s := &c.Streams[i]
		found, some := l.all[string(s.Key)]
		if !some {
			continue
		}
		for j := range s.Events {
			if nameOf(s.Key, s.Events[j].Bytes, s.Events[j].ID) == found.name {
				b := *found.beside
				b.At = j
				s.Beside = []event.Beside{b}
			}
		}
	}
}

// forget drops what the log has with its event.
func (l *left) forget(c *event.Commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := 1; i < len(c.Streams); i++ {
		if s := &c.Streams[i]; len(s.Beside) > 0 {
			delete(l.all, string(s.Key))
		}
	}
}
