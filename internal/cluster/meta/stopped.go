package meta

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A replica that has stopped after a disk failure does not participate again until its node restarts. The node keeps
// running in the meantime: it forwards changes to the leader and fetches the state from there.

// forwardTarget reports whether a change that failed locally can be forwarded, and to which leader. A leader of 0 means
// that the other nodes must be asked.
func (m *Meta) forwardTarget(err error) (leader uint64, can bool) {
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

// EncodeState returns the encoded state for a node whose own replica has stopped. It includes every change committed
// before the call.
func (m *Meta) EncodeState(ctx context.Context) ([]byte, error) {
	if err := m.Stopped(); err != nil {
		return nil, errs.New(errs.Unavailable, "cannot send the cluster metadata to a node whose meta group has stopped: the meta group is also stopped on this node: %w", err)
	}
	if err := m.Refresh(ctx); err != nil {
		return nil, err
	}
	return json.Marshal(m.state.Load())
}

// fetchFromLeader replaces the local state with the leader's, if that is newer.
func (m *Meta) fetchFromLeader(ctx context.Context) error {
	reason := m.Stopped()
	if reason == nil || m.o.FetchState == nil {
		return errs.New(errs.Unavailable, "meta group is stopped on this node")
	}
	body, err := m.o.FetchState(ctx)
	next := newState()
	if err == nil {
		err = json.Unmarshal(body, next)
	}
	if err != nil {
		return errs.New(errs.Unavailable, "meta group has stopped on this node (%w), and its state cannot be fetched from other nodes: %w; retry, or use another node", reason, err)
	}
	m.fetchMu.Lock()
	newer := next.Index > m.state.Load().Index
	if newer {
		m.setState(next)
	}
	m.fetchMu.Unlock()
	if newer && m.o.Changed != nil {
		m.o.Changed()
	}
	return nil
}
