package source

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// coreMember is the name of the checkpoint member that belongs to the core rather than to the Connector.
const coreMember = "gesta"

// coreState is the value of coreMember.
type coreState struct {
	coverage.Heartbeat
	// Checked is the SyncPoint.Checked of the last heartbeat, in Unix milliseconds.
	Checked int64 `json:"checked,omitempty"`
	// Resyncs lists the times of recent automatic resyncs.
	Resyncs []time.Time `json:"resyncs,omitempty"`
}

// coreState decodes the checkpoint member that belongs to the core.
func (d document) coreState() (o coreState) {
	if inner, is := d[coreMember].(document); is {
		_ = json.Unmarshal(inner.encode(), &o)
	}
	return o
}

// writer returns the ID of the worker that wrote the checkpoint last.
func (d document) writer() string { return d.coreState().Writer }

// writerPatch returns the patch with which a writer takes over the checkpoint. If an earlier release has written last,
// the mismatch with the recorder remains until a heartbeat has recorded that span.
func (d document) writerPatch(id string) []byte {
	next := coverage.Heartbeat{Writer: id}
	if state := d.coreState(); state.Recorder != "" && state.Recorder == state.Writer {
		next.Recorder = id
	}
	patch, _ := json.Marshal(map[string]coverage.Heartbeat{coreMember: next}) // cannot fail
	return patch
}

// connectorState returns the members that belong to the Connector. It is empty if there is no checkpoint yet.
func (d document) connectorState() Checkpoint {
	others := maps.Clone(d)
	delete(others, coreMember)
	if len(others) == 0 {
		return Checkpoint{}
	}
	return others.encode()
}

const (
	// maxResyncs limits the automatic resyncs within resyncWindow. More would only add load without fixing the cause.
	maxResyncs   = 3
	resyncWindow = 24 * time.Hour
)

// resumeRequest is a pending resume patch, caused by a gap or requested by an operator. It is written to the checkpoint
// while no feed is open.
type resumeRequest struct {
	mode    string // a patch such as Resync or Accept, or empty if none is pending
	resyncs []time.Time
	// requested and done count the requests that were made and those that are committed.
	requested, done uint64
}

func (r *resumeRequest) pending() bool { return r.mode != "" }

// patch returns the merge patch for the request, including the times of recent automatic resyncs.
func (r *resumeRequest) patch() []byte {
	d := document{}
	_ = d.apply([]byte(r.mode))
	if r.resyncs != nil {
		times, _ := json.Marshal(r.resyncs)
		d[coreMember] = document{"resyncs": json.RawMessage(times)}
	}
	return d.encode()
}

// written records that the pending request is committed.
func (r *resumeRequest) written() { r.mode, r.resyncs, r.done = "", nil, r.requested }

// Resume queues a resume patch such as Resync or Accept. Pass the ticket to Resumed to learn when it is committed.
func (c *Core) Resume(mode string) (ticket uint64) {
	c.resume.mode, c.reopenAt, c.upstreamBackoff = mode, time.Time{}, 0
	c.resume.requested++
	return c.resume.requested
}

// Retry cancels the backoff, so that the feed is reopened immediately.
func (c *Core) Retry() { c.reopenAt, c.upstreamBackoff = time.Time{}, 0 }

// Resumed reports whether the request with the given ticket is committed.
func (c *Core) Resumed(ticket uint64) bool { return c.resume.done >= ticket }

// fail records an upstream error and schedules a retry or an automatic resync.
func (c *Core) fail(now time.Time, err error) {
	if errors.Is(err, ErrReopen) { // back off only if the feeds commit nothing
		c.reopenAt, c.upstreamBackoff = now.Add(c.upstreamBackoff), min(max(2*c.upstreamBackoff, initialLogBackoff), maxUpstreamBackoff)
		return
	}
	c.recordFailure(err)
	c.upstreamErr, c.lastErr, c.lastErrAt = err, err, now
	c.upstreamBackoff = min(max(2*c.upstreamBackoff, initialUpstreamBackoff), maxUpstreamBackoff)
	if c.settings.Observed {
		c.upstreamBackoff = min(c.upstreamBackoff, maxObservedBackoff)
	}
	c.reopenAt = now.Add(c.upstreamBackoff)
	var gap *GapError
	var stopped *StopError
	switch {
	case errors.As(err, &stopped) && stopped.LoginRejected:
		c.reopenAt, c.upstreamBackoff = now.Add(initialUpstreamBackoff), 0
	case errors.As(err, &gap) && gap.Resyncable && c.settings.Resync && c.mayResync(now):
		c.Resume(Resync)
	case NeedsOperator(err):
		c.reopenAt = now.Add(maxUpstreamBackoff)
	}
}

// mayResync reports whether another automatic resync is allowed, and records it if so.
func (c *Core) mayResync(now time.Time) bool {
	recent := slices.DeleteFunc(c.checkpoint.coreState().Resyncs, func(at time.Time) bool { return now.Sub(at) >= resyncWindow })
	if len(recent) >= maxResyncs {
		return false
	}
	c.resume.resyncs = append(recent, now.UTC().Truncate(time.Second))
	return true
}
