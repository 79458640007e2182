package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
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
	epoch   *appendEpoch // epoch in which the call was queued
	inner   event.Call   // the call as the router sees it
	resumes bool         // continue an incomplete search for a condition instead of reporting it
}

// appender authorizes appends, creates their topics if necessary and submits them to the router. It is safe for
// concurrent use.
type appender struct {
	log        *router.Router
	topics     *topicManager
	admission  *admission
	auth       Authorizer
	clock      clock.Clock
	listener   Listener
	converter  PayloadConverter        // may be nil
	tracer     Tracer                  // may be nil
	audit      *audit.Log              // may be nil
	isReserved func(topic []byte) bool // see Options.IsReserved; may be nil
	// constraintsOf is EntityOptions.Constraints.
	constraintsOf func(kind string) entity.Constraints
	// canRecreate reports whether deleted entities of a kind may be recreated.
	canRecreate func(kind string) bool
	finish      func(*event.Call) // onCallDone, cached because a method value allocates
}

// Submit queues one caller's calls in order and returns when each is queued or done. It blocks, at most until ctx ends,
// only if a topic must be created, looked up or deleted.
func (a *appender) Submit(ctx context.Context, caller Caller, calls []*Call) {
	now := a.clock.Now()
	b := a.log.Batch(len(calls))
	a.topics.orderMu.RLock()
	defer func() { a.topics.orderMu.RUnlock() }()
	for _, c := range calls {
		a.start(c, now)
		a.setCaller(&caller, c.Commit)
		err := a.check(caller, c.Commit)
		if err == nil && a.converter != nil {
			a.converter.Encode(c.Commit)
		}
		var shard uint32
		if err == nil && slices.ContainsFunc(c.Commit.Guards, func(g event.Append) bool { return !a.topics.HasTopic(g.Topic) }) {
			a.topics.flush(&b)
			a.topics.orderMu.RUnlock()
			err = a.refreshGuardedTopics(ctx, c)
			a.topics.orderMu.RLock()
		}
		for known := false; err == nil; {
			if shard, known, err = a.topics.locate(c.Commit); known || err != nil {
				break
			}
			// Flush earlier calls first to preserve order. Release the lock, because creating a topic writes to disk.
			a.topics.flush(&b)
			a.topics.orderMu.RUnlock()
			err = a.createTopics(ctx, c)
			a.topics.orderMu.RLock()
		}
		if err == nil {
			err = b.Add(shard, &c.inner)
		}
		if err != nil {
			a.end(c, err)
			continue
		}
		c.epoch = a.topics.epoch
	}
	a.topics.flush(&b)
}

// Append submits one commit and waits for its outcome. It returns the topics that it created, even if the append then
// failed.
func (a *appender) Append(ctx context.Context, caller Caller, commit *event.Commit) (outcome event.Outcome, created []string, err error) {
	if a.tracer == nil {
		return a.append(ctx, caller, commit)
	}
	ctx, span := a.tracer.StartChildSpan(ctx, "commit")
	annotateCommit(span, commit)
	outcome, created, err = a.append(ctx, caller, commit)
	if err == nil {
		annotateOutcome(span, &outcome)
	}
	span.End(err)
	return outcome, created, err
}

// append is Append without tracing.
func (a *appender) append(ctx context.Context, caller Caller, commit *event.Commit) (outcome event.Outcome, created []string, err error) {
	done := make(chan struct{})
	c := &Call{Commit: commit, Done: func(*Call) { close(done) }, resumes: true}
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(a.clock.Now(), d)
	}
	a.Submit(ctx, caller, []*Call{c})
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

// start applies the default deadline to c and prepares the call that the router receives.
func (a *appender) start(c *Call, now time.Time) {
	c.started = now
	if c.Deadline.IsZero() {
		c.Deadline = now.Add(DefaultTimeout)
	}
	c.inner = event.Call{Commit: c.Commit, Deadline: c.Deadline, Done: a.finish, User: c}
}

// onCallDone completes an append when its shard has responded, unless the append must be resubmitted to recreate a
// deleted entity or to continue a search.
func (a *appender) onCallDone(inner *event.Call) {
	c := inner.User.(*Call)
	c.Outcome = &inner.Outcome
	c.epoch.done()
	if errs.CodeOf(inner.Err) == errs.Gone && a.retryAsRecreate(c) || c.resumes && a.resumeSearch(c) {
		return
	}
	a.end(c, inner.Err)
}

// end completes c with err, which is nil on success, and notifies the listener.
func (a *appender) end(c *Call, err error) {
	c.Err = err
	if notify := a.listener.AppendDone; notify != nil {
		notify(a.clock.Now().Sub(c.started), countEvents(c.Commit), c.Commit.Bytes, err)
	}
	c.Done(c)
}

// check returns an error if the node rejects writes, or if the caller may not append to one of the commit's topics or
// read one that has a guard or a condition.
func (a *appender) check(caller Caller, commit *event.Commit) error {
	if err := a.admission.admitAppend(); err != nil {
		return err
	}
	for i := range commit.Streams {
		topic := commit.Streams[i].Topic
		if err := a.auth.Authorize(caller, authz.Append, topic); err != nil {
			return err
		}
		if a.isReserved != nil && a.isReserved(topic) && !a.releasesClaims(commit) {
			return errs.New(errs.Forbidden, "cannot append to topic %s: it is configured with \"writers: handler\", "+
				"so only its entity handler can write events; send a command instead (gesta send), "+
				"or load a file with gesta import --command", topic).
				With("topic", string(topic))
		}
	}
	for i := range commit.Guards {
		if err := a.auth.Authorize(caller, authz.Read, commit.Guards[i].Topic); err != nil {
			return err
		}
	}
	for i := range commit.Conditions { // a conflict reveals an event
		if err := a.auth.Authorize(caller, authz.Read, commit.Conditions[i].Topic); err != nil {
			return err
		}
	}
	return nil
}

// refreshGuardedTopics makes sure that this node knows each guarded topic that exists. A guard would otherwise be
// checked on the wrong shard, where its stream is empty.
func (a *appender) refreshGuardedTopics(ctx context.Context, c *Call) error {
	ctx, cancel := context.WithDeadline(ctx, c.Deadline)
	defer cancel()
	for i := range c.Commit.Guards {
		if _, exists, err := a.log.Topic(ctx, c.Commit.Guards[i].Topic); err != nil || !exists {
			return err // one refresh covers all topics
		}
	}
	return nil
}

// createTopics creates the call's missing topics, after waiting for any concurrent creation or deletion of them. A
// deletion may start before the caller reacquires a.topics.orderMu, so the caller must look the topics up again.
func (a *appender) createTopics(ctx context.Context, c *Call) error {
	ctx, cancel := context.WithDeadline(ctx, c.Deadline)
	defer cancel()
	if err := a.requireConditionTopics(ctx, c.Commit); err != nil {
		return err
	}
	for i := range c.Commit.Streams {
		if event.IsSystem(c.Commit.Streams[i].Topic) {
			continue
		}
		name := string(c.Commit.Streams[i].Topic)
		created, err := a.topics.ensureTopic(ctx, name, Layout{}, c.Commit.NoCreate)
		if err != nil {
			return err
		}
		if created {
			c.Created = append(c.Created, name)
		}
	}
	return nil
}

// countEvents returns the number of events in all streams of a commit.
func countEvents(commit *event.Commit) (n int) {
	for i := range commit.Streams {
		n += len(commit.Streams[i].Events)
	}
	return n
}
