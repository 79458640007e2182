package gateway

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// entityLog is the log for entities. Their topics are made, and made again, as those of appends are.
type entityLog struct {
	*router.Router
	g *Gateway
}

// Shard is where an entity lives.
func (l *entityLog) Shard(topic, key []byte) uint32 { return l.ShardOf(topic, key) }

// Submit queues commits whose topics exist; those of a topic that does not any more wait for it elsewhere.
func (l *entityLog) Submit(calls []*event.Call, done func(*event.Call)) {
	g := l.g
	if err := g.refusal.Load(); err != nil {
		for _, c := range calls {
			c.Err = err
			done(c)
		}
		return
	}
	g.order.RLock()
	defer g.order.RUnlock()
	under := g.under
	finish := func(c *event.Call) {
		under.done()
		done(c)
	}
	b := l.Batch(len(calls))
	for _, c := range calls {
		shard, known, err := g.locate(c.Commit)
		if !known {
			go l.remake(c, done)
			continue
		}
		c.Done = finish
		if err == nil {
			err = b.Add(shard, c)
		}
		if err != nil {
			c.Err = err
			done(c)
		}
	}
	g.flush(&b)
}

// remake writes a commit whose topic was deleted: it was empty, so the commit is the first of its stream or refused.
func (l *entityLog) remake(c *event.Call, done func(*event.Call)) {
	ctx, cancel := context.WithTimeout(context.Background(), DefaultTimeout)
	defer cancel()
	o, _, err := l.g.append(ctx, Caller{Identity: authz.Server()}, c.Commit)
	c.Outcome, c.Err = o, err
	done(c)
}

// Prepare makes a kind's topic exist.
func (l *entityLog) Prepare(ctx context.Context, kind string) error {
	if _, ok := l.g.topics.Topic([]byte(kind)); ok {
		return nil
	}
	if err := l.g.admitAppend(); err != nil {
		return err
	}
	_, err := l.g.ensureTopic(ctx, kind, Layout{}, false)
	return err
}

// versionsTime is how long one look at what a topic holds may take.
const versionsTime = 10 * time.Second

// Versions reads a topic's events behind a position; empty: all. Past versionsTime it fails with unavailable, and the next call goes on.
func (l *entityLog) Versions(ctx context.Context, topic, after string, found func(typ []byte, version uint32, event []byte)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, versionsTime)
	defer cancel()
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
	if after != "" {
		from, err := event.ParsePoint("pos:"+after, false)
		if err != nil {
			return after, err
		}
		spec.From = from
	}
	r, err := l.Read(ctx, spec)
	if code := errs.CodeOf(err); (code == errs.Invalid || code == errs.Trimmed) && after != "" { // the topic was deleted and made anew elsewhere, or has lost events
		spec.From, after = event.Point{}, ""
		r, err = l.Read(ctx, spec)
	}
	if err != nil {
		return after, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return after, nil
		case err == nil && ctx.Err() != nil:
			err = ctx.Err()
		}
		if errs.CodeOf(err) == errs.Trimmed {
			after = "" // what was to come next is gone
		}
		if err != nil {
			return after, errs.New(errs.Unavailable, "still scanning the events of entity kind %s for schema versions; attach again: %w", topic, err).With("reason", "versions")
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				return after, err
			}
			found(v.Type, eventwire.ViewVersion(v.Event), v.Event)
		}
		after = string(b.Position.AppendAmong(nil, b.Others))
	}
}
