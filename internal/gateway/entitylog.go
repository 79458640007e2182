package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
)

// entityLog adapts the router for the entity dispatcher. It creates and recreates topics as ordinary appends do.
type entityLog struct {
	*router.Router
	admission *admission
	topics    *topicManager
	appender  *appender
}

// Shard returns the shard that stores an entity.
func (l *entityLog) Shard(topic, key []byte) uint32 { return l.ShardOf(topic, key) }

// constraintRetryDelay delays the next attempt of a command that waits for a change of its constraints to take effect.
const constraintRetryDelay = 25 * time.Millisecond

// Submit queues commits. A commit whose topic no longer exists is handed to a separate goroutine, which recreates the
// topic.
func (l *entityLog) Submit(calls []*event.Call, done func(*event.Call)) {
	if err := l.admission.appendErr.Load(); err != nil {
		for _, c := range calls {
			c.Err = err
			done(c)
		}
		return
	}
	l.topics.orderMu.RLock()
	defer l.topics.orderMu.RUnlock()
	epoch := l.topics.epoch
	finish := func(c *event.Call) {
		epoch.done()
		if event.IsConstraintsChanged(c.Err) {
			time.AfterFunc(constraintRetryDelay, func() { done(c) })
			return
		}
		done(c)
	}
	b := l.Batch(len(calls))
	for _, c := range calls {
		shard, known, err := l.topics.locate(c.Commit)
		if !known {
			go l.recreateAndAppend(c, done)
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
	l.topics.flush(&b)
}

// recreateAndAppend writes a commit whose topic was deleted. The topic was empty, so the commit is either the first of
// its stream or rejected.
func (l *entityLog) recreateAndAppend(c *event.Call, done func(*event.Call)) {
	ctx, cancel := context.WithTimeout(context.Background(), DefaultTimeout)
	defer cancel()
	o, _, err := l.appender.append(ctx, Relay(), c.Commit)
	c.Outcome, c.Err = o, err
	done(c)
}

// Prepare creates a kind's topic if it does not exist.
func (l *entityLog) Prepare(ctx context.Context, kind string) error {
	if _, ok := l.topics.catalog.Topic([]byte(kind)); ok {
		return nil
	}
	if err := l.admission.admitAppend(); err != nil {
		return err
	}
	_, err := l.topics.ensureTopic(ctx, kind, Layout{}, false)
	return err
}

// topicCreated returns when a topic was created, or the zero time if it does not exist.
func (l *entityLog) topicCreated(name string) time.Time {
	topic, _ := l.topics.catalog.Topic([]byte(name))
	return topic.Created
}

const (
	// versionStepTime is how long one call to Versions reads before it lets its caller save the progress.
	versionStepTime = time.Second
	// versionScanTimeout limits a call that waits for another node.
	versionScanTimeout = 10 * time.Second
)

// Versions implements entity.Log.
func (l *entityLog) Versions(ctx context.Context, topic, after string, found func(typ []byte, version uint32, event []byte)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, versionScanTimeout)
	defer cancel()
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
	if after != "" {
		from, err := event.ParsePoint("pos:"+after, false)
		if err != nil {
			return "", entity.ErrMoreEvents
		}
		spec.From = from
	}
	var began time.Time // at the first batch, or a slow barrier would keep a busy topic from ever being finished
	for b, err := range logscan.Batches(ctx, l.Read, spec) {
		switch code := errs.CodeOf(err); {
		case err == nil:
		case after != "" && (code == errs.Invalid || code == errs.Trimmed):
			return "", entity.ErrMoreEvents // retention, a restore or a new topic has invalidated the position
		case code == errs.NotFound || code == errs.NoLeader:
			return after, err
		default:
			return after, errs.New(errs.Unavailable, "cannot scan the events of entity kind %s; attach again shortly: %w", topic, err)
		}
		for e, err := range logscan.EventsOf(b) {
			if err != nil {
				return after, err
			}
			found(e.Type, eventwire.ViewVersion(e.Event), e.Event)
		}
		after = string(b.Position.AppendAmong(nil, b.Others))
		began = cmp.Or(began, time.Now())
		if time.Since(began) >= versionStepTime || ctx.Err() != nil {
			return after, entity.ErrMoreEvents
		}
	}
	return after, nil
}

// methodVersions is the peer method that returns a node's event versions of a kind.
var methodVersions = peer.NewMethod[versionsRequest, entity.SavedVersions]("entity.versions")

type versionsRequest struct {
	Kind string `json:"kind"`
}

func (er *entityRouter) servePeerVersions(_ context.Context, q versionsRequest) (entity.SavedVersions, error) {
	if er.dispatcher == nil {
		return entity.SavedVersions{}, errNoEntities()
	}
	return er.dispatcher.SavedVersions(q.Kind), nil
}
