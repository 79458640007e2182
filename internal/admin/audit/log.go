// Package audit records administrative operations as events in the topic that the audit resource names.
//
// Each attempt is one stream: Requested, then Completed or Failed. The events carry the operation's caller with
// [event.ViaAudit], which no client can set, and shards refuse any other write to the topic.
//
// # Guarantees
//
//   - On a node that knows the audit resource, no operation starts before its Requested event is durable, unless it is
//     essential. A crash at any point therefore leaves either no effect, or a record.
//   - A stream without a second event means that the outcome is unknown.
//   - Any other record that cannot be stored goes to the node's log, and raises the problem audit_gap, unless
//     the node stops while the record waits for its shard.
//   - A record has only the fields that calls.go lists, and the definitions of access rules.
package audit

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// writeTimeout is how long a record may wait for its shard. It covers an election.
	writeTimeout = 10 * time.Second
	// busyDelay is the pause before a record is sent again to a shard that is throttling writes.
	busyDelay = 100 * time.Millisecond
	// optionalTimeout limits each wait after which an operation continues regardless.
	optionalTimeout = time.Second
	// gapDuration is how long a gap is reported.
	gapDuration = 24 * time.Hour
)

// Options holds the dependencies of a Log.
type Options struct {
	// Policy returns the audit policy as this node knows it, and Refresh waits until that is current.
	Policy  func() *event.AuditPolicy
	Refresh func(ctx context.Context) error
	// Resource returns a stored resource.
	Resource func(kind, name string) (resource.Resource, bool)
	// Submit routes commits to their shards, and retries them until their deadlines, unless a shard is busy.
	Submit func(calls []*event.Call)
	// EventBytes is the limit for an event's data.
	EventBytes int
	Node       string
	Clock      clock.Clock
	Logger     *slog.Logger
}

// Log writes the audit log. It is safe for concurrent use. A nil Log runs operations without recording them.
type Log struct {
	o Options

	mu  sync.Mutex
	gap gap
}

// gap summarizes the recent records that were not stored.
type gap struct {
	records     int
	first, last time.Time
}

// New returns a Log.
func New(o Options) *Log { return &Log{o: o} }

// Policy returns the current audit policy, which may be nil.
func (l *Log) Policy() *event.AuditPolicy {
	if l == nil {
		return nil
	}
	return l.o.Policy()
}

// Operation describes an administrative operation.
type Operation struct {
	Name string
	// Essential means that the operation runs even if it cannot be recorded, because it may be needed to repair the
	// audit log's shard or to lock out an intruder.
	Essential bool
	// Describe returns the affected object and the options. It is called only if there is an audit log.
	Describe func() (target string, request Fields)
}

// Run records an authorized operation, performs it and records its outcome.
func (l *Log) Run(ctx context.Context, caller admin.Caller, op Operation, perform func() (Fields, error)) error {
	if l == nil {
		_, err := perform()
		return err
	}
	newRecord := sync.OnceValue(func() record {
		r := record{attempt: rand.Text(), Operation: op.Name, Subject: caller.Subject(), Address: caller.Addr}
		r.Target, r.Request = op.Describe()
		return r
	})
	if !op.Essential {
		l.refresh(ctx)
	}
	topic := l.Policy().LogTopic()
	if topic != "" {
		if err := l.recordRequest(ctx, topic, newRecord(), op.Essential); err != nil {
			return err
		}
	}
	result, err := perform()
	if err != nil && (ctx.Err() != nil || errs.CodeOf(err) == errs.UnknownOutcome) {
		return err // the operation may still take effect
	}
	if topic != "" {
		l.recordOutcome(ctx, topic, newRecord(), result, err)
	}
	// A log starts with the outcome of the operation that has enabled it.
	if next := l.Policy().LogTopic(); next != "" && next != topic {
		l.recordOutcome(ctx, next, newRecord(), result, err)
	}
	return err
}

// refresh lets a node that has missed a change of the audit resource catch up. A failure must not stop the operation,
// because most clusters have no audit log.
func (l *Log) refresh(ctx context.Context) {
	ctx, cancel := withShareOfTimeout(ctx, optionalTimeout)
	defer cancel()
	_ = l.o.Refresh(ctx)
}

// recordRequest stores the first record of an operation, and returns an error if the operation must not start.
func (l *Log) recordRequest(ctx context.Context, topic string, r record, essential bool) error {
	r.eventType = typeRequested
	timeout := writeTimeout
	if essential {
		timeout = optionalTimeout
	}
	stored := make(chan error, 1)
	ctx, stopRetries := context.WithCancel(ctx)
	defer stopRetries() // a later retry could store the request after the outcome
	l.submit(ctx, topic, r, func(err error) { stored <- err })
	err := await(ctx, stored, timeout)
	switch {
	case err == nil:
		return nil
	case essential:
		l.reportGap(r, err)
		return nil
	}
	return errs.New(errs.Unavailable, "%s was not started, because it cannot be recorded in the audit log (topic %s): %s; "+
		"check the topic's shard with gesta status, and retry", r.Operation, topic, err).With("reason", "audit")
}

// recordOutcome submits the second record of an operation. It waits only briefly, so that the caller receives the
// outcome even if the shard is unavailable.
func (l *Log) recordOutcome(ctx context.Context, topic string, r record, result Fields, failure error) {
	r.eventType = typeCompleted
	r.Result = result
	if failure != nil {
		r.eventType = typeFailed
		r.Code = errs.CodeOf(failure)
	}
	_ = await(ctx, l.submitOrReport(topic, r), optionalTimeout)
}

// Denied records a summary of denied requests, without waiting.
func (l *Log) Denied(d authz.Denial) {
	if topic := l.Policy().LogTopic(); topic != "" {
		caller := admin.Caller{Identity: &authz.Identity{Subject: d.Subject}}
		l.submitOrReport(topic, record{
			eventType: event.AuditDenied, attempt: rand.Text(), Operation: d.Action, Target: d.Topic,
			Subject: caller.Subject(), Address: d.Addr, Count: d.Count,
		})
	}
}

// submitOrReport submits a record, and reports a gap if it is not stored. The channel receives the result.
func (l *Log) submitOrReport(topic string, r record) <-chan error {
	stored := make(chan error, 1)
	l.submit(context.Background(), topic, r, func(err error) {
		if err != nil {
			l.reportGap(r, err)
		}
		stored <- err
	})
	return stored
}

// submit starts to append a record, and retries a busy shard until ctx ends. It calls done once, which must not block.
func (l *Log) submit(ctx context.Context, topic string, r record, done func(error)) {
	r.Node = l.o.Node
	now := l.o.Clock.Now()
	deadline := now.Add(writeTimeout)
	var send func()
	finish := func(c *event.Call) {
		if errs.CodeOf(c.Err) != errs.Busy || !l.o.Clock.Now().Add(busyDelay).Before(deadline) {
			done(c.Err)
			return
		}
		time.AfterFunc(busyDelay, func() {
			if ctx.Err() != nil {
				done(c.Err)
				return
			}
			send()
		})
	}
	send = func() {
		commit := event.NewSystem(topic, r.attempt, event.Expect{}, &event.Event{
			ID: r.attempt + "/" + r.eventType, Type: r.eventType, Time: now,
			ContentType: jsondata.TypeJSON, Data: r.encode(l.o.EventBytes),
		}, nil)
		commit.Caller = event.Caller{Subject: r.Subject, Via: event.ViaAudit}
		l.o.Submit([]*event.Call{{Commit: commit, Deadline: deadline, Done: finish}})
	}
	send()
}

// await returns the result of a write, or an error if that takes too long.
func await(ctx context.Context, stored <-chan error, timeout time.Duration) error {
	ctx, cancel := withShareOfTimeout(ctx, timeout)
	defer cancel()
	select {
	case err := <-stored:
		return err
	case <-ctx.Done():
		return errs.New(errs.UnknownOutcome, "the shard did not confirm the record in time")
	}
}

// withShareOfTimeout is like context.WithTimeout, but leaves at least half of the caller's time for the next step.
func withShareOfTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, timeout)
}

// reportGap writes a record to the node's log, and raises audit_gap.
func (l *Log) reportGap(r record, cause error) {
	r.Node = l.o.Node
	// The message is unique, because the node's log limits the rate of equal ones.
	l.o.Logger.Warn("audit record not stored: "+r.attempt+"/"+r.eventType,
		"record", string(r.encode(maxRecordBytes)), "error", cause)
	now := l.o.Clock.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.gap.last) >= gapDuration {
		l.gap = gap{first: now}
	}
	l.gap.records++
	l.gap.last = now
}

// Problems is the health check that reports recent gaps.
func (l *Log) Problems() []health.Problem {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.o.Clock.Now().Sub(l.gap.last) >= gapDuration {
		return nil
	}
	cause := fmt.Sprintf("the audit log may lack records of this node (%d, the last at %s), because its shard did not accept them",
		l.gap.records, l.gap.last.UTC().Format(time.RFC3339))
	return []health.Problem{{Code: health.AuditGap, Subject: l.o.Node, Since: l.gap.first, Cause: cause}}
}
