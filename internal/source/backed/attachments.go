package backed

import (
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// attachments holds the replies and snapshots that entity decisions attached to events in flight, by stream key. Each
// stream has at most one such event at a time.
type attachments struct {
	mu  sync.Mutex
	all map[string]attachment
}

type attachment struct {
	name string
	data *event.DecisionData
}

// stash keeps the attachment of a commit's event until the event is read back.
func (w *worker) stash(c *event.Commit, b *event.DecisionData) {
	s := &c.Streams[0]
	w.attachments.mu.Lock()
	defer w.attachments.mu.Unlock()
	if w.attachments.all == nil {
		w.attachments.all = map[string]attachment{}
	}
	w.attachments.all[string(s.Key)] = attachment{eventIdentity(s.Key, s.Events[0].Bytes, s.Events[0].ID), b}
}

// attach adds the stashed attachments to the matching events that were read back from Kafka.
func (l *attachments) attach(c *event.Commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) == 0 {
		return
	}
	for i := 1; i < len(c.Streams); i++ {
		s := &c.Streams[i]
		found, ok := l.all[string(s.Key)]
		if !ok {
			continue
		}
		for j := range s.Events {
			if eventIdentity(s.Key, s.Events[j].Bytes, s.Events[j].ID) == found.name {
				b := *found.data
				b.EventIndex = j
				s.Decisions = []event.DecisionData{b}
			}
		}
	}
}

// forget drops the attachments that have been committed with their events.
func (l *attachments) forget(c *event.Commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := 1; i < len(c.Streams); i++ {
		if s := &c.Streams[i]; len(s.Decisions) > 0 {
			delete(l.all, string(s.Key))
		}
	}
}
