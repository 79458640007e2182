package subscriptiontest

import (
	"context"
	"fmt"
	"sync"

	"github.com/gesta-db/gesta/internal/subscription"
)

// PickySink rejects the events of one key, or of all keys if it is "*".
type PickySink struct {
	mu      sync.Mutex
	Refuses string
	With    *subscription.Failure
	Got     map[string]int
	tries   int
}

// Deliver implements subscription.Sink.
func (p *PickySink) Deliver(_ context.Context, events []subscription.Event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tries++
	for _, e := range events {
		if key := string(e.View.Key); p.Refuses == "*" || key == p.Refuses {
			if p.With != nil {
				return p.With
			}
			return &subscription.Failure{Code: "500"}
		}
	}
	for _, e := range events {
		if p.Got == nil {
			p.Got = map[string]int{}
		}
		p.Got[string(e.View.Key)]++
	}
	return nil
}

// Tried returns the number of calls of Deliver.
func (p *PickySink) Tried() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tries
}

// Close implements subscription.Sink.
func (p *PickySink) Close() {}

// Accept makes the sink accept all events.
func (p *PickySink) Accept() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Refuses = ""
}

// Count returns the number of accepted events of a key.
func (p *PickySink) Count(key string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Got[key]
}

// Total returns the number of accepted events.
func (p *PickySink) Total() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.Got {
		n += of
	}
	return n
}

// LaneTables is a TxSink with one row per lane.
type LaneTables struct{ of sync.Map }

func (l *LaneTables) lane(lane subscription.Lane) *MemTable {
	table, _ := l.of.LoadOrStore(lane, NewMemTable())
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
	l.of.Range(func(_, table any) bool {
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
	Refuse func(*subscription.Event) error
	// Lose reports whether to drop the response to a committed transaction.
	Lose func() bool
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
		return subscription.ErrMoved
	}
	m.Replaced = false
	for i := range events {
		if m.Refuse != nil {
			if err := m.Refuse(&events[i]); err != nil {
				return err
			}
		}
	}
	for _, e := range events {
		m.Counts[fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	if m.Row = (subscription.Row{Counter: m.Row.Counter + 1, Cursor: next, Paused: m.Row.Paused}); m.Lose != nil && m.Lose() {
		return subscription.ErrUnknown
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

// MemHook is an in-memory Sink.
type MemHook struct {
	mu  sync.Mutex
	Got []subscription.Event
}

// Deliver implements subscription.Sink.
func (m *MemHook) Deliver(_ context.Context, events []subscription.Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Got = append(m.Got, events...)
	return nil
}

// Close implements subscription.Sink.
func (m *MemHook) Close() {}
