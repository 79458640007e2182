package runner

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Backlog describes the events of a shard that one lane has not yet completed. Retention uses it to delay deletion.
type Backlog struct {
	// Subscription is the subscription's name, and Hold is the duration of its retention hold.
	Subscription string
	Hold         time.Duration
	// Actions is set for a subscription that delivers actions. Its retention hold never expires.
	Actions bool
	// Reads reports whether the lane reads the topic.
	Reads func(topic string) bool
	// Since is when the subscription was applied or restarted. For older events, the retention hold starts at this
	// time.
	Since time.Time
	// Position is the offset up to which all events are complete, except those in Held.
	Position uint64
	Held     map[subscription.HoldKey]subscription.Hold
}

// flushLimiter records when each lane's worker was last asked to write its checkpoint.
type flushLimiter struct {
	mu sync.Mutex
	at map[laneKey]time.Time
}

// minFlushInterval is the minimum time between such requests. A lagging worker has no newer checkpoint to write.
const minFlushInterval = time.Minute

// due reports whether the lane may be asked to write its checkpoint now, and if so, records the request.
func (n *flushLimiter) due(at laneKey) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.at[at]) < minFlushInterval {
		return false
	}
	if n.at == nil {
		n.at = map[laneKey]time.Time{}
	}
	n.at[at] = time.Now()
	return true
}

// forget drops the entries of a shard's lanes that are not in want.
func (n *flushLimiter) forget(shard uint32, want map[laneKey]definition) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for at := range n.at {
		if _, exists := want[at]; !exists && at.shard == shard {
			delete(n.at, at)
		}
	}
}

// Backlogs returns the backlog up to offset upTo of every lane that reads the shard. It uses stored checkpoints,
// because a lane's next worker would resume from them.
func (m *Subscriptions) Backlogs(ctx context.Context, shard uint32, log Log, upTo uint64) (all []Backlog, err error) {
	declared, _, _ := m.opts.Resources("subscription")
	topics, _ := m.topics()
	want := lanesOf(m.subscriptions(declared), topics, map[uint32]Log{shard: log})
	m.flushLimiter.forget(shard, want)
	for at, s := range want {
		lane := subscription.Lane{Subscription: s.id, Shard: shard, Number: at.lane}
		c, err := m.laneCheckpoint(ctx, at, &s, log, upTo)
		if err != nil {
			return nil, err
		}
		b := Backlog{
			Subscription: s.name, Hold: time.Duration(s.spec.Hold), Reads: s.topics(lane), Since: s.appliedAt, Position: c.Position.Offset, Held: map[subscription.HoldKey]subscription.Hold{},
		}
		if b.Actions = s.deliversActions(); b.Actions && b.Position < upTo {
			if b.Position, err = beforeNextAction(ctx, log, &s, c.Position, upTo); err != nil {
				return nil, err
			}
		}
		if again := time.UnixMilli(c.Restart); again.After(b.Since) {
			b.Since = again
		}
		for at, h := range c.Holds {
			if h.Offset <= upTo && !h.Refused {
				b.Held[at] = h
			}
		}
		if b.Position < upTo || len(b.Held) > 0 {
			all = append(all, b)
		}
	}
	return all, nil
}

// beforeNextAction returns the offset that precedes the subscription's first action after a position, or upTo if there
// is none. A lane that is paused or stalled thus does not hold back the actions of other kinds.
func beforeNextAction(ctx context.Context, log Log, s *definition, at position.Position, upTo uint64) (uint64, error) {
	offset, err := firstLocalOffset(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Outbox), Types: toBytes(s.spec.Types), From: event.Point{Kind: event.AtPosition, Position: at},
	})
	if offset == 0 {
		return upTo, err
	}
	return offset - 1, err
}

// laneCheckpoint returns a lane's checkpoint to a caller on the shard's leader. If the lane has none, it writes the
// starting position, so that the next leader can tell which events the lane has not received.
func (m *Subscriptions) laneCheckpoint(ctx context.Context, at laneKey, s *definition, log Log, upTo uint64) (subscription.Checkpoint, error) {
	lane := subscription.Lane{Subscription: s.id, Shard: at.shard, Number: at.lane}
	c, found, err := logCheckpoint(ctx, log, lane, s)
	passed := c.Position.Offset >= upTo && s.spec.To.SQLite == nil // rewinding a SQLite lane does not update this log
	if err != nil || passed || found && !m.flushLimiter.due(at) {
		return c, err
	}
	if s.isTransactional() {
		if stored, known := m.sinkCheckpoint(ctx, at); known && stored.Position.Offset != c.Position.Offset {
			return stored, m.copyCheckpoint(ctx, lane, log, stored)
		}
	} else if r := m.lanes.Get(at); r != nil && !s.paused {
		r.flushCheckpoint(ctx)
		c, found, err = logCheckpoint(ctx, log, lane, s)
	}
	if found || err != nil {
		return c, err
	}
	if c, err = initialCheckpoint(ctx, log, &Pipeline{Lane: lane, Start: c.Position, Spec: s.readScope(lane)}); err != nil {
		return c, err
	}
	return c, m.copyCheckpoint(ctx, lane, log, c)
}

// logCheckpoint reads a lane's checkpoint from the log. If there is none, it returns the lane's starting position.
func logCheckpoint(ctx context.Context, log Log, lane subscription.Lane, s *definition) (c subscription.Checkpoint, found bool, err error) {
	k := checkpointLog{log: log, key: checkpointKey(lane), noBarrier: true}
	if c, found, err = k.load(ctx); !found {
		c.Position = s.start(lane)
	}
	return c, found, err
}

// copyCheckpoint writes a copy of a transactional sink's checkpoint to the log.
func (m *Subscriptions) copyCheckpoint(ctx context.Context, lane subscription.Lane, log Log, at subscription.Checkpoint) error {
	k := checkpointLog{log: log, key: checkpointKey(lane)}
	if _, _, err := k.load(ctx); err != nil {
		return err
	}
	if err := k.write(ctx, at); !errors.Is(err, subscription.ErrCheckpointConflict) {
		return err
	}
	return nil // the lane's worker has written a newer checkpoint
}

// methodCheckpoint is the peer method that returns the checkpoint that a lane has stored in its sink.
var methodCheckpoint = peer.NewMethod[checkpointRequest, peer.Raw]("subscriptions.place")

// checkpointRequest identifies the lane in a methodCheckpoint call.
type checkpointRequest struct {
	ID    string `json:"id"`
	Shard uint32 `json:"shard"`
	Lane  int    `json:"lane,omitempty"`
}

// sinkCheckpoint returns a checkpoint that is stored in a transactional sink. It asks the lane's worker, which may run
// on another node.
func (m *Subscriptions) sinkCheckpoint(ctx context.Context, at laneKey) (c subscription.Checkpoint, known bool) {
	if c, known = m.localCheckpoint(ctx, at); known || m.opts.Nodes == nil {
		return c, known
	}
	ctx, cancel := context.WithTimeout(ctx, 2*StatusTimeout)
	defer cancel()
	for _, node := range m.opts.Nodes.Others() {
		resp, err := methodCheckpoint.Send(ctx, peer.To(m.opts.Nodes, node), checkpointRequest{at.id, at.shard, at.lane})
		if err == nil && len(resp) > 0 && c.Apply(resp) == nil {
			return c, true
		}
	}
	return subscription.Checkpoint{}, false
}

// localCheckpoint is like sinkCheckpoint, but considers only the lanes on this node.
func (m *Subscriptions) localCheckpoint(ctx context.Context, at laneKey) (c subscription.Checkpoint, known bool) {
	r := m.lanes.Get(at)
	if r == nil {
		return c, false
	}
	r.flushCheckpoint(ctx)
	w, _ := r.state()
	if w == nil {
		err := r.Guard(func() (err error) {
			c, known, err = m.peekCheckpoint(ctx, r)
			return err
		})
		return c, known && err == nil
	}
	got := make(chan []byte, 1)
	if !w.post(func() { got <- w.core.StoredCheckpoint() }) {
		return c, false
	}
	checkpoint := <-got
	return c, len(checkpoint) > 0 && c.Apply(checkpoint) == nil
}

// handleCheckpoint serves methodCheckpoint.
func (m *Subscriptions) handleCheckpoint(ctx context.Context, q checkpointRequest) (peer.Raw, error) {
	c, known := m.localCheckpoint(ctx, laneKey{q.ID, q.Shard, q.Lane})
	if !known {
		return nil, nil
	}
	return c.Encode(), nil
}
