package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// DefaultTimeout is how long an append waits for its outcome if the caller sets no deadline.
const DefaultTimeout = 10 * time.Second

// maxDeadlineMargin is the maximum time by which a call's deadline precedes its caller's.
const maxDeadlineMargin = 250 * time.Millisecond

// InnerDeadline returns a deadline slightly before the caller's deadline. The margin lets a call that times out report
// its cause while the caller is still waiting.
func InnerDeadline(now, until time.Time) time.Time {
	return until.Add(-max(0, min(until.Sub(now)/8, maxDeadlineMargin)))
}

// Call is an append in flight.
type Call struct {
	// Commit, Deadline and Done are set by the caller. A zero Deadline means DefaultTimeout from now. Done is called
	// once, possibly before Submit returns, and must not block.
	Commit   *event.Commit
	Deadline time.Time
	Done     func(*Call)
	// User is reserved for the caller's use.
	User any

	// Either Outcome or Err holds the result when Done is called. In both cases, Created lists the topics that the call
	// created.
	Outcome *event.Outcome
	Err     error
	Created []string

	started time.Time
	epoch   *appendEpoch
	inner   event.Call
}

// Submit queues one caller's calls in order and returns when each is queued or done. It blocks, at most until ctx ends,
// only if a topic must be created or is being deleted, or if a call is the first to import history into the cluster.
func (g *Gateway) Submit(ctx context.Context, caller Caller, calls []*Call) {
	now := g.clock.Now()
	b := g.log.Batch(len(calls))
	g.orderMu.RLock()
	defer func() { g.orderMu.RUnlock() }()
	for _, c := range calls {
		g.start(c, now)
		err := g.check(caller, c.Commit)
		if err == nil && g.forms != nil {
			g.forms.Encode(c.Commit)
		}
		var shard uint32
		if allow := g.histories.Load(); err == nil && allow != nil && c.Commit.BringsHistory() {
			g.flush(&b)
			g.orderMu.RUnlock()
			err = g.enableHistoryImport(ctx, c, *allow)
			g.orderMu.RLock()
		}
		for known := false; err == nil; {
			if shard, known, err = g.locate(c.Commit); known || err != nil {
				break
			}
			// Flush earlier calls first to preserve order. Release the lock, because creating a topic writes to disk.
			g.flush(&b)
			g.orderMu.RUnlock()
			err = g.createTopics(ctx, c)
			g.orderMu.RLock()
		}
		if err == nil {
			err = b.Add(shard, &c.inner)
		}
		if err != nil {
			g.end(c, err)
			continue
		}
		c.epoch = g.epoch
	}
	g.flush(&b)
}

// locate returns the shard of a commit. The result known is false if a topic does not exist or is being created or
// deleted. The caller must hold g.orderMu.
func (g *Gateway) locate(commit *event.Commit) (shard uint32, known bool, err error) {
	for i := range commit.Streams {
		if g.names.locked(commit.Streams[i].Topic) {
			return 0, false, nil
		}
	}
	return g.log.Locate(commit)
}

// flush submits the batch and adds its calls to the current epoch, which topic deletion waits for. The caller must hold
// g.orderMu.
func (g *Gateway) flush(b *router.Batch) {
	g.epoch.add(b.Len())
	b.Flush()
}

// Append submits one commit and waits for its outcome. It returns the topics that it created, even if the append then
// failed.
func (g *Gateway) Append(ctx context.Context, caller Caller, commit *event.Commit) (outcome event.Outcome, created []string, err error) {
	if g.tracer == nil {
		return g.append(ctx, caller, commit)
	}
	ctx, span := g.tracer.Step(ctx, "commit")
	annotateCommit(span, commit)
	outcome, created, err = g.append(ctx, caller, commit)
	if err == nil {
		annotateOutcome(span, &outcome)
	}
	span.End(err)
	return outcome, created, err
}

func (g *Gateway) append(ctx context.Context, caller Caller, commit *event.Commit) (outcome event.Outcome, created []string, err error) {
	done := make(chan struct{})
	c := &Call{Commit: commit, Done: func(*Call) { close(done) }}
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(g.clock.Now(), d)
	}
	g.Submit(ctx, caller, []*Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		return outcome, nil, errs.New(errs.UnknownOutcome, "outcome of the append is unknown; retry with the same IDs: %w", ctx.Err())
	}
	if c.Err != nil {
		return outcome, c.Created, c.Err
	}
	return *c.Outcome, c.Created, nil
}

func (g *Gateway) start(c *Call, now time.Time) {
	c.started = now
	if c.Deadline.IsZero() {
		c.Deadline = now.Add(DefaultTimeout)
	}
	c.inner = event.Call{Commit: c.Commit, Deadline: c.Deadline, Done: g.finish, User: c}
}

// onCallDone is the Done callback of every inner call.
func (g *Gateway) onCallDone(inner *event.Call) {
	c := inner.User.(*Call)
	c.Outcome = &inner.Outcome
	c.epoch.done()
	if errs.CodeOf(inner.Err) == errs.Gone && g.retryAsRecreate(c) {
		return
	}
	g.end(c, inner.Err)
}

func (g *Gateway) end(c *Call, err error) {
	c.Err = err
	if notify := g.listener.AppendDone; notify != nil {
		notify(g.clock.Now().Sub(c.started), countEvents(c.Commit), c.Commit.Bytes, err)
	}
	c.Done(c)
}

func (g *Gateway) check(caller Caller, commit *event.Commit) error {
	if err := g.admitAppend(); err != nil {
		return err
	}
	for i := range commit.Streams {
		topic := commit.Streams[i].Topic
		if err := g.auth.Authorize(caller, authz.Append, topic); err != nil {
			return err
		}
		if g.reserved != nil && g.reserved(topic) {
			return errs.New(errs.Forbidden, "cannot append to topic %s: it has writers: handler, so only its entity handler can write events; send a command instead (gesta send)", topic).
				With("topic", string(topic))
		}
	}
	return nil
}

// createTopics creates the call's missing topics, after waiting for any concurrent creation or deletion of them. A
// deletion may start before the caller reacquires g.orderMu, so the caller must look the topics up again.
func (g *Gateway) createTopics(ctx context.Context, c *Call) error {
	ctx, cancel := context.WithDeadline(ctx, c.Deadline)
	defer cancel()
	for i := range c.Commit.Streams {
		name := string(c.Commit.Streams[i].Topic)
		created, err := g.ensureTopic(ctx, name, Layout{}, c.Commit.NoCreate)
		if err != nil {
			return err
		}
		if created {
			c.Created = append(c.Created, name)
		}
	}
	return nil
}

// enableHistoryImport enables commits that import history in the cluster. After one success, the check is skipped
// permanently.
func (g *Gateway) enableHistoryImport(ctx context.Context, c *Call, allow func(context.Context) error) error {
	ctx, cancel := context.WithDeadline(ctx, c.Deadline)
	defer cancel()
	if err := allow(ctx); err != nil {
		return err
	}
	g.histories.Store(nil)
	return nil
}

func countEvents(commit *event.Commit) (n int) {
	for i := range commit.Streams {
		n += len(commit.Streams[i].Events)
	}
	return n
}
