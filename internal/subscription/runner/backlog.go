package runner

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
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

// minFlushInterval is the minimum time between two requests that a lane's worker write its checkpoint. A lagging worker
// has no newer one to write.
const minFlushInterval = time.Minute

// flushDue reports whether the lane may be asked to write its checkpoint now, and if so, records the request.
func (t *totals) flushDue(at laneKey) bool {
	if last, known := t.flushed.Load(at); known && time.Since(last.(time.Time)) < minFlushInterval {
		return false
	}
	t.flushed.Store(at, time.Now())
	return true
}

// Backlogs returns the backlog up to offset upTo of every lane that reads the shard. It uses stored checkpoints,
// because a lane's next worker would resume from them.
// It includes the subscriptions to the given deleted topics, whose events are still in the shard, and
// stores their checkpoints regardless of minFlushInterval.
func (m *Subscriptions) Backlogs(
	ctx context.Context, shard uint32, log Log, upTo uint64, deleted ...string,
) (all []Backlog, err error) {
	declared, _, _ := m.opts.Resources("subscription")
	topics, _ := m.topics()
	logs := map[uint32]Log{shard: log}
	definitions := m.subscriptions(declared)
	lanes := lanesOf(definitions, topics, logs)
	for _, s := range definitions {
		if slices.ContainsFunc(deleted, s.spec.Reads) {
			maps.Copy(lanes, lanesOf([]definition{s}, nil, logs))
		}
	}
	for at, s := range lanes {
		lane := subscription.Lane{Subscription: s.id, Shard: shard, Number: at.lane}
		if slices.ContainsFunc(deleted, s.spec.Reads) {
			m.totalsOf(s.id).flushed.Delete(at)
		}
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
	stored := checkpointsOf(log, lane)
	stored.noBarrier = true
	c, found, err := stored.loadOr(ctx, s.start(lane))
	passed := c.Position.Offset >= upTo && s.spec.To.SQLite == nil // rewinding a SQLite lane does not update this log
	if err != nil || passed || found && !m.totalsOf(s.id).flushDue(at) {
		return c, err
	}
	if s.isTransactional() {
		if newer, known := m.sinkCheckpoint(ctx, at); known && newer.Position.Offset != c.Position.Offset {
			return newer, copyCheckpoint(ctx, lane, log, newer)
		}
	} else if r := m.lanes.Get(at); r != nil && !s.paused {
		r.flushCheckpoint(ctx)
		c, found, err = stored.loadOr(ctx, s.start(lane))
	}
	if found || err != nil {
		return c, err
	}
	if c, err = initialCheckpoint(ctx, log, &Pipeline{Lane: lane, Start: c.Position, Spec: s.readScope(lane)}); err != nil {
		return c, err
	}
	return c, copyCheckpoint(ctx, lane, log, c)
}

// copyCheckpoint writes a copy of a transactional sink's checkpoint to the log.
func copyCheckpoint(ctx context.Context, lane subscription.Lane, log Log, at subscription.Checkpoint) error {
	if err := checkpointsOf(log, lane).replace(ctx, at); !errors.Is(err, subscription.ErrCheckpointConflict) {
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
	checkpoint, _ := ask(ctx, w, func(reply chan<- []byte) { reply <- w.core.StoredCheckpoint() })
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
