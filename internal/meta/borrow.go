package meta

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/errs"
)

// A replica that has stopped, because its disk failed, takes part in nothing until its node is restarted. Its node goes on: changes are made
// at the leader, and the state is borrowed from there.

// Stopped tells why the replica here takes part in nothing any more; nil: it does, or was closed.
func (m *Meta) Stopped() error {
	select {
	case <-m.stop:
		return nil
	default:
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stopped
}

// elsewhere tells whether a change that was not made here can be made at the leader, and who that is; 0: the other nodes know.
func (m *Meta) elsewhere(err error) (leader uint64, can bool) {
	code := errs.CodeOf(err)
	if err == nil || code == errs.UnknownOutcome || m.o.Forward == nil {
		return 0, false
	}
	if m.Stopped() != nil {
		return 0, true
	}
	leader = m.Status().Leader
	return leader, code == errs.NoLeader && leader != 0 && leader != m.o.Replica
}

// Lend gives the state to a node whose own replica has stopped, with everything that was changed anywhere before the call.
func (m *Meta) Lend(ctx context.Context) ([]byte, error) {
	if err := m.Stopped(); err != nil {
		return nil, errs.New(errs.Unavailable, "meta group is also stopped on this node: %w", err)
	}
	if err := m.Refresh(ctx); err != nil {
		return nil, err
	}
	return json.Marshal(m.state.Load())
}

// borrow takes the state from the leader.
func (m *Meta) borrow(ctx context.Context) error {
	why := m.Stopped()
	if why == nil || m.o.Borrow == nil {
		return errs.New(errs.Unavailable, "meta group is stopped")
	}
	body, err := m.o.Borrow(ctx)
	next := newState()
	if err == nil {
		err = json.Unmarshal(body, next)
	}
	if err != nil {
		return errs.New(errs.Unavailable, "meta group has stopped on this node (%w), and its state cannot be fetched from other nodes: %w; retry, or use another node", why, err)
	}
	m.borrowing.Lock()
	newer := next.Index > m.state.Load().Index
	if newer {
		m.keep(next)
	}
	m.borrowing.Unlock()
	if newer && m.o.Changed != nil {
		m.o.Changed()
	}
	return nil
}
