package whole

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// read reads either a stream's head or the whole stream.
func (c *client) read(o *op, l *process, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	p := o.parts[0]
	var revision uint64
	var err error
	if c.rng.IntN(2) == 0 {
		var h event.Head
		h, _, err = l.gateway().Head(ctx, simCaller, []byte(p.topic), []byte(p.key))
		revision = h.Revision
	} else {
		revision, err = c.readAll(ctx, l, p)
	}
	o.attempts = append(o.attempts, fmt.Sprintf("%s: %s", l.m.name, outcomeOf(err)))
	switch code := errs.CodeOf(err); {
	case err == nil:
		o.actual = revision
		c.w.record.count(func(s *Stats) { s.Reads++ })
		c.end(o)
	case code == errs.NoLeader, code == errs.Unavailable, code == errs.UnknownOutcome, code == errs.Busy, ctx.Err() != nil, l.dead.Load():
		if !c.w.faultsStopped.Load() || c.stopped() {
			o.read, o.rejected = true, true
			c.end(o)
		}
	default:
		c.w.fail("client %d got an unexpected read error from %s: %v", c.number, l.m.name, err)
	}
}

// readAll reads a whole stream and returns its newest revision.
func (c *client) readAll(ctx context.Context, l *process, p part) (revision uint64, err error) {
	r, err := l.gateway().Read(ctx, simCaller, gateway.FirstShard, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(p.topic), Key: []byte(p.key)})
	if errs.CodeOf(err) == errs.NotFound { // the topic does not exist yet
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return revision, nil
		}
		if err != nil {
			return 0, err
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				return 0, err
			}
			if revision == 0 && v.Begins {
				revision = v.Revision - 1
			}
			if revision++; v.Revision != revision || string(v.Key) != p.key || string(v.Topic) != p.topic {
				c.w.fail("a read of %s/%s at %s returned revision %d of %s/%s, want revision %d", p.topic, p.key, l.m.name, v.Revision, v.Topic, v.Key, revision)
			}
			c.w.recordRead(b.Position.Shard, v.Offset, e, l.m.name)
		}
	}
}

// recordRead compares an event with any earlier read of the same offset, because committed events must never change.
func (w *simulation) recordRead(shard uint32, offset uint64, recorded []byte, where string) {
	r := &w.record
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.seen[shard]
	if at == nil {
		at = map[uint64]string{}
		r.seen[shard] = at
	}
	was, known := at[offset]
	switch {
	case !known:
		at[offset] = string(recorded)
	case was != string(recorded):
		w.fail("offset %d of shard %d was read as %q earlier, but %s returned %q", offset, shard, was, where, recorded)
	}
}
