package sim

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// cursors is the number of cursors that the meta clients update.
const cursors = 3

// metaClient updates cursors through one node at a time, like a caller of meta.Meta. If that node is not the leader,
// the update is forwarded in a call whose response can be lost.
type metaClient struct {
	c          *metaSim
	number     int
	count      int
	current    *cursorUpdate
	at         *metaNode
	pending    *meta.Pending
	forwarding bool // a forwarded call is in flight
	applied    uint64
	wait       bool
	attempts   int
}

// cursorUpdate is one update of a cursor.
type cursorUpdate struct {
	client, cursor    int
	position          string
	expect            *string
	invoked, returned int64
	acked, conflict   bool
	notProposed       bool // never proposed, or rejected on every attempt
	actual            string
}

// forwardedCall is an update that is forwarded to another node. It is in transit, pending there, or returning its
// response.
type forwardedCall struct {
	client  *metaClient
	update  *cursorUpdate
	try     int
	to      *metaNode
	payload []byte
	at      *meta.Stepped // the instance that it was proposed to
	pending *meta.Pending
	index   uint64
	err     error
	back    bool
}

func (k *metaClient) act() error {
	switch {
	case k.current == nil:
		return k.begin()
	case k.pending != nil:
		return k.poll()
	case k.wait:
		k.finishIfApplied()
	}
	return nil
}

func (k *metaClient) begin() error {
	at := k.c.nodes[k.c.rng.IntN(len(k.c.nodes))]
	if at.meta == nil || k.c.faultsStopped {
		return nil
	}
	k.count++
	m := &cursorUpdate{client: k.number, cursor: k.c.rng.IntN(cursors), position: fmt.Sprintf("p%d-%d", k.number, k.count), invoked: k.c.next()}
	if k.c.rng.IntN(3) > 0 {
		was, _ := at.meta.Cursor(m.name())
		m.expect = &was.Position
	}
	k.current, k.at, k.attempts = m, at, 0
	k.c.history = append(k.c.history, m)
	return k.attempt()
}

func (m *cursorUpdate) String() string {
	text := fmt.Sprintf("cursor %d to %s", m.cursor, m.position)
	if m.expect != nil {
		text += fmt.Sprintf(" expecting %q", *m.expect)
	}
	switch {
	case m.acked:
		return text + ": done"
	case m.conflict:
		return text + fmt.Sprintf(": conflict at %q", m.actual)
	case m.notProposed:
		return text + ": rejected"
	}
	return text + ": unknown outcome"
}

func (m *cursorUpdate) name() string { return fmt.Sprint("c", m.cursor) }

func (c *metaSim) next() int64 {
	c.moment++
	return c.moment
}

func (k *metaClient) attempt() error {
	payload, err := meta.CursorCommand(k.current.name(), k.current.position, k.current.expect)
	if err != nil {
		return err
	}
	k.attempts++
	k.pending = k.at.meta.Propose(payload)
	return k.c.advance(k.at)
}

// poll checks whether the update has a local result, and forwards it if another node is the leader.
func (k *metaClient) poll() error {
	index, err, decided := k.pending.Outcome()
	if !decided {
		return nil
	}
	k.pending = nil
	leader := k.at.meta.Status().Leader
	if errs.CodeOf(err) == errs.NoLeader && leader != 0 && leader != k.at.id {
		payload, err := meta.CursorCommand(k.current.name(), k.current.position, k.current.expect)
		if err != nil {
			return err
		}
		k.c.stats.Forwarded++
		k.forwarding = true
		k.c.calls = append(k.c.calls, &forwardedCall{client: k, update: k.current, try: k.attempts, to: k.c.nodes[leader-1], payload: payload})
		return nil
	}
	return k.handleResult(index, err)
}

// advanceCall advances a random forwarded call by one step. The request or the response can be lost, and the outcome is
// then unknown.
func (c *metaSim) advanceCall() error {
	if len(c.calls) == 0 {
		return nil
	}
	i := c.rng.IntN(len(c.calls))
	a := c.calls[i]
	lost := !c.faultsStopped && c.rng.IntN(20) == 0
	switch {
	case !a.back && a.pending == nil: // the request is in transit
		if lost || a.to.meta == nil || c.cut[[2]uint64{a.client.at.id, a.to.id}] {
			a.err, a.back = errs.New(errs.UnknownOutcome, "request lost"), true
			return nil
		}
		a.at, a.pending = a.to.meta, a.to.meta.Propose(a.payload)
		return c.advance(a.to)
	case !a.back:
		index, err, decided := a.pending.Outcome()
		if decided {
			a.index, a.err, a.back = index, err, true
		}
		if !decided && a.to.meta != a.at || decided && lost {
			c.stats.ResponsesLost++
			a.err, a.back = errs.New(errs.UnknownOutcome, "response lost"), true
		}
		return nil
	}
	c.calls = append(c.calls[:i], c.calls[i+1:]...)
	k := a.client
	if k.current != a.update || k.attempts != a.try || !k.forwarding {
		return nil
	}
	k.forwarding = false
	return k.handleResult(a.index, a.err)
}

// handleResult processes an update's result. An update that was not proposed is retried or abandoned.
func (k *metaClient) handleResult(index uint64, err error) error {
	switch errs.CodeOf(err) {
	case "":
		k.applied, k.wait = index, true
		k.finishIfApplied()
		return nil
	case errs.Conflict:
		k.current.conflict, k.current.actual = true, errs.As(err).Details["actual_position"]
		k.c.stats.Rejected++
	case errs.UnknownOutcome:
		k.c.stats.Unknown++
	case errs.NoLeader:
		if k.attempts < 5 && k.at.meta != nil {
			return k.attempt()
		}
		k.current.notProposed = true
	default:
		return fmt.Errorf("clerk %d got %w", k.number, err)
	}
	k.end()
	return nil
}

// finishIfApplied completes a successful update once the client's node has applied it, so that the client can read its
// own write.
func (k *metaClient) finishIfApplied() {
	if k.at.meta == nil || k.at.meta.Status().Applied < k.applied {
		return
	}
	k.current.acked = true
	k.c.stats.Acked++
	k.end()
}

func (k *metaClient) end() {
	k.current.returned = k.c.next()
	k.c.trace("clerk %d at node %d: %s", k.number, k.at.id, k.current)
	k.current, k.wait, k.pending, k.forwarding = nil, false, nil, false
}

// crashed notifies the client that a node has crashed. A pending update on that node gets an unknown outcome.
func (k *metaClient) crashed(s *metaNode) {
	if k.current != nil && k.at == s {
		k.c.stats.Unknown++
		k.end()
	}
}
