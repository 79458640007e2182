package subscriptiontest

import (
	"context"
	"fmt"
	"sync"

	"github.com/gesta-db/gesta/internal/subscription"
)

// RejectingSink rejects the events of one key, or of all keys if it is "*".
type RejectingSink struct {
	mu        sync.Mutex
	RejectKey string
	Failure   *subscription.Failure
	Received  map[string]int
	attempts  int
}

// Deliver implements subscription.Sink.
func (p *RejectingSink) Deliver(_ context.Context, events []subscription.Event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts++
	for _, e := range events {
		if key := string(e.View.Key); p.RejectKey == "*" || key == p.RejectKey {
			if p.Failure != nil {
				return p.Failure
			}
			return &subscription.Failure{Code: "500"}
		}
	}
	for _, e := range events {
		if p.Received == nil {
			p.Received = map[string]int{}
		}
		p.Received[string(e.View.Key)]++
	}
	return nil
}

// AttemptCount returns the number of calls of Deliver.
func (p *RejectingSink) AttemptCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.attempts
}

// Close implements subscription.Sink.
func (p *RejectingSink) Close() {}

// Accept makes the sink accept all events.
func (p *RejectingSink) Accept() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.RejectKey = ""
}

// Count returns the number of accepted events of a key.
func (p *RejectingSink) Count(key string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Received[key]
}

// Total returns the number of accepted events.
func (p *RejectingSink) Total() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.Received {
		n += of
	}
	return n
}

// LaneTables is a TxSink with one row per lane.
type LaneTables struct{ byLane sync.Map }

func (l *LaneTables) lane(lane subscription.Lane) *MemTable {
	table, _ := l.byLane.LoadOrStore(lane, NewMemTable())
	return table.(*MemTable)
}

// Load implements subscription.TxSink.
func (l *LaneTables) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	return l.lane(lane).Load(ctx, lane)
}

// Pause implements subscription.TxSink.
func (l *LaneTables) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return l.lane(lane).Pause(ctx, lane, paused)
}

// Commit implements subscription.TxSink.
func (l *LaneTables) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	return l.lane(lane).Commit(ctx, lane, known, next, events)
}

// Close implements subscription.TxSink.
func (l *LaneTables) Close() {}

// Len returns the sum of MemTable.Len over all lanes.
func (l *LaneTables) Len() (n int) {
	l.byLane.Range(func(_, table any) bool {
		n += table.(*MemTable).Len()
		return true
	})
	return n
}

// MemTable is an in-memory TxSink with one checkpoint row and a count per event.
type MemTable struct {
	Mu     sync.Mutex
	Row    subscription.Row
	Counts map[string]int
	Reject func(*subscription.Event) error
	// DropResponse reports whether to drop the response to a committed transaction.
	DropResponse func() bool
	// Replaced simulates a checkpoint whose table has been replaced.
	Replaced bool
}

// NewMemTable returns an empty table.
func NewMemTable() *MemTable { return &MemTable{Counts: map[string]int{}} }

// Load implements subscription.TxSink.
func (m *MemTable) Load(context.Context, subscription.Lane) (subscription.Row, error) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	if m.Replaced && !m.Row.Paused {
		return m.Row, &subscription.Failure{Fault: subscription.FaultStop, Message: "another table"}
	}
	return m.Row, nil
}

// Peek returns the row, like the SQLite sink.
func (m *MemTable) Peek(context.Context, subscription.Lane) (subscription.Row, error) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	return m.Row, nil
}

// Pause implements subscription.TxSink.
func (m *MemTable) Pause(_ context.Context, _ subscription.Lane, paused bool) error {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	if paused || m.Row.Paused {
		m.Row.Counter, m.Row.Paused = m.Row.Counter+1, paused
	}
	return nil
}

// Commit implements subscription.TxSink.
func (m *MemTable) Commit(_ context.Context, _ subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	if known.Counter != m.Row.Counter || m.Row.Paused && len(events) > 0 || m.Replaced && !known.Lost {
		return subscription.ErrCheckpointConflict
	}
	m.Replaced = false
	for i := range events {
		if m.Reject != nil {
			if err := m.Reject(&events[i]); err != nil {
				return err
			}
		}
	}
	for _, e := range events {
		m.Counts[fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	if m.Row = (subscription.Row{Counter: m.Row.Counter + 1, Cursor: next, Paused: m.Row.Paused}); m.DropResponse != nil && m.DropResponse() {
		return subscription.ErrOutcomeUnknown
	}
	return nil
}

// Close implements subscription.TxSink.
func (m *MemTable) Close() {}

// Times returns how often an event has been applied.
func (m *MemTable) Times(event string) int {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	return m.Counts[event]
}

// Len returns the number of distinct events that have been applied.
func (m *MemTable) Len() int {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	return len(m.Counts)
}

// MemSink is an in-memory Sink.
type MemSink struct {
	mu  sync.Mutex
	Got []subscription.Event
}

// Deliver implements subscription.Sink.
func (m *MemSink) Deliver(_ context.Context, events []subscription.Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Got = append(m.Got, events...)
	return nil
}

// Close implements subscription.Sink.
func (m *MemSink) Close() {}
