package subscription

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// Backlog is what a lane has not finished of a shard.
type Backlog struct {
	// Subscription is its name, and Hold how long events wait for it.
	Subscription string
	Hold         time.Duration
	// Reads reports whether it reads a topic.
	Reads func(topic string) bool
	// Since is when it was declared, or began anew: events that are older wait from then on.
	Since time.Time
	// Position is the offset up to which everything is finished but for Held.
	Position uint64
	Held     map[Place]Hold
}

// noted is when workers were asked last to write their places.
type noted struct {
	mu sync.Mutex
	at map[laneOf]time.Time
}

// noteEvery is how often a worker is asked for that at most: one that is really behind has no other.
const noteEvery = time.Minute

func (n *noted) due(at laneOf) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.at[at]) < noteEvery {
		return false
	}
	if n.at == nil {
		n.at = map[laneOf]time.Time{}
	}
	n.at[at] = time.Now()
	return true
}

func (n *noted) forget(shard uint32, want map[laneOf]subscription) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for at := range n.at {
		if _, there := want[at]; !there && at.shard == shard {
			delete(n.at, at)
		}
	}
}

// Backlogs lists what the lanes that read a shard have not finished up to an offset. What counts is where their next workers would begin.
func (m *Subscriptions) Backlogs(ctx context.Context, shard uint32, log Log, upTo uint64) (all []Backlog, err error) {
	declared, _, _ := m.o.Declared("subscription")
	topics, _ := m.topics()
	want := lanesOf(m.subscriptions(declared), topics, map[uint32]Log{shard: log})
	m.noted.forget(shard, want)
	for at, s := range want {
		lane := Lane{Subscription: s.id, Shard: shard, Number: at.lane}
		c, err := m.placeOf(ctx, at, &s, log, upTo)
		if err != nil {
			return nil, err
		}
		b := Backlog{
			Subscription: s.name, Hold: time.Duration(s.spec.Hold), Reads: s.topics(lane), Since: s.declared, Position: c.Position.Offset, Held: map[Place]Hold{},
		}
		if again := time.UnixMilli(c.Restart); again.After(b.Since) {
			b.Since = again
		}
		for at, h := range c.Holds {
			if h.Offset <= upTo {
				b.Held[at] = h
			}
		}
		if b.Position < upTo || len(b.Held) > 0 {
			all = append(all, b)
		}
	}
	return all, nil
}

// placeOf finds how far a lane came, for who reads beside the shard's leader. One that has finished nothing has its place written too: whoever
// leads next knows by it what the lane has not had.
func (m *Subscriptions) placeOf(ctx context.Context, at laneOf, s *subscription, log Log, upTo uint64) (Cursor, error) {
	lane := Lane{Subscription: s.id, Shard: at.shard, Number: at.lane}
	c, found, err := placeIn(ctx, log, lane, s)
	passed := c.Position.Offset >= upTo && s.spec.To.SQLite == nil // who sends a file's lane back cannot write that here
	if err != nil || passed || found && !m.noted.due(at) {
		return c, err
	}
	if s.exact() {
		if there, known := m.atReceiver(ctx, at); known && there.Position.Offset != c.Position.Offset {
			return there, m.copyPlace(ctx, lane, log, there)
		}
	} else if r := m.lane(at); r != nil && !s.paused {
		r.notePlace(ctx)
		c, found, err = placeIn(ctx, log, lane, s)
	}
	if found || err != nil {
		return c, err
	}
	if c.Position, err = beginning(ctx, log, &Source{Lane: lane, Start: c.Position}); err != nil {
		return c, err
	}
	return c, m.copyPlace(ctx, lane, log, c)
}

// placeIn reads a lane's cursor, or where it begins without one.
func placeIn(ctx context.Context, log Log, lane Lane, s *subscription) (c Cursor, found bool, err error) {
	k := logCursor{log: log, key: cursorKey(lane), here: true}
	if c, found, err = k.load(ctx); !found {
		c.Position = s.start(lane)
	}
	return c, found, err
}

func (m *Subscriptions) lane(at laneOf) *running {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lanes[at]
}

// copyPlace has the log know where a lane is whose receiver keeps the cursor.
func (m *Subscriptions) copyPlace(ctx context.Context, lane Lane, log Log, at Cursor) error {
	k := logCursor{log: log, key: cursorKey(lane)}
	if _, _, err := k.load(ctx); err != nil {
		return err
	}
	if err := k.write(ctx, at); !errors.Is(err, ErrMoved) {
		return err
	}
	return nil // its worker has written a newer one
}

// methodPlace asks another node for the cursor that a lane has at its receiver.
const methodPlace = "subscriptions.place"

// placeQuestion names the lane.
type placeQuestion struct {
	ID    string `json:"id"`
	Shard uint32 `json:"shard"`
	Lane  int    `json:"lane,omitempty"`
}

// atReceiver finds the cursor of a lane that is kept at its receiver: the worker knows it, which may be on another node.
func (m *Subscriptions) atReceiver(ctx context.Context, at laneOf) (c Cursor, known bool) {
	if c, known = m.placeHere(ctx, at); known || m.o.Nodes == nil {
		return c, known
	}
	question, err := json.Marshal(placeQuestion{at.id, at.shard, at.lane})
	if err != nil {
		return c, false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*statusWait)
	defer cancel()
	for _, node := range m.o.Nodes.Others() {
		answer, err := m.o.Nodes.Call(ctx, node, methodPlace, question)
		if err == nil && len(answer) > 0 && c.Fold(answer) == nil {
			return c, true
		}
	}
	return Cursor{}, false
}

// placeHere finds it on this node.
func (m *Subscriptions) placeHere(ctx context.Context, at laneOf) (c Cursor, known bool) {
	r := m.lane(at)
	if r == nil {
		return c, false
	}
	r.notePlace(ctx)
	w, _ := r.state()
	if w == nil {
		c, known, err := m.kept(ctx, r)
		r.supervisor.Stop(err)
		return c, known && err == nil
	}
	got := make(chan []byte, 1)
	if !w.post(func() { got <- w.core.known.Cursor }) {
		return c, false
	}
	cursor := <-got
	return c, len(cursor) > 0 && c.Fold(cursor) == nil
}

// answerPlace answers another node.
func (m *Subscriptions) answerPlace(ctx context.Context, body []byte) ([]byte, error) {
	var q placeQuestion
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, errs.New(errs.Invalid, "malformed peer request: %w", err)
	}
	c, known := m.placeHere(ctx, laneOf{q.ID, q.Shard, q.Lane})
	if !known {
		return nil, nil
	}
	return c.Encode(), nil
}
