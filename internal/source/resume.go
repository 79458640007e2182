package source

import (
	"encoding/json"
	"errors"
	"time"
)

// coreMember is the name of the checkpoint member that belongs to the core rather than to the Connector.
const own = "gesta"

// coreState is the value of coreMember.
type owned struct {
	// Writer is the ID of the worker that wrote last.
	Writer string `json:"writer,omitempty"`
	// Resyncs lists the times of recent automatic resyncs.
	Resyncs []time.Time `json:"resyncs,omitempty"`
}

func (d document) owned() (o owned) {
	if inner, is := d[own].(document); is {
		_ = json.Unmarshal(inner.encode(), &o)
	}
	return o
}

func (d document) writer() string { return d.owned().Writer }

// connectorState returns the members that belong to the Connector. It is empty if there is no checkpoint yet.
func (d document) origins() Cursor {
	others := document{}
	for name, value := range d {
		if name != own {
			others[name] = value
		}
	}
	if len(others) == 0 {
		return Cursor{}
	}
	return others.encode()
}

const (
	// maxResyncs limits the automatic resyncs within resyncWindow. More would only add load without fixing the cause.
	mostResyncs = 3
	resyncsIn   = 24 * time.Hour
)

// resumeRequest is a pending resume patch, caused by a gap or requested by an operator. It is written to the checkpoint
// while no feed is open.
type resume struct {
	how     string // a patch such as Resync or Accept, or empty if none is pending
	resyncs []time.Time
	// requested and done count the requests that were made and those that are committed.
	asked, done uint64
}

func (r *resume) wanted() bool { return r.how != "" }

func (r *resume) patch() []byte {
	d := document{}
	_ = d.apply([]byte(r.how))
	if r.resyncs != nil {
		times, _ := json.Marshal(r.resyncs)
		d[own] = document{"resyncs": json.RawMessage(times)}
	}
	return d.encode()
}

func (r *resume) written() { r.how, r.resyncs, r.done = "", nil, r.asked }

// Resume queues a resume patch such as Resync or Accept. Pass the ticket to Resumed to learn when it is committed.
func (c *Core) Resume(how string) (ticket uint64) {
	c.resume.how, c.again, c.wait = how, time.Time{}, 0
	c.resume.asked++
	return c.resume.asked
}

// Retry cancels the backoff, so that the feed is reopened immediately.
func (c *Core) Retry() { c.again, c.wait = time.Time{}, 0 }

// Resumed reports whether the request with the given ticket is committed.
func (c *Core) Resumed(ticket uint64) bool { return c.resume.done >= ticket }

// fail records an upstream error and schedules a retry or an automatic resync.
func (c *Core) fail(now time.Time, err error) {
	c.trouble, c.last, c.lastAt = err, err, now
	c.wait = min(max(2*c.wait, firstWait), maxWait)
	if c.set.Witnessed {
		c.wait = min(c.wait, maxWitnessedWait)
	}
	c.again = now.Add(c.wait)
	var gap *Gap
	var stop *Stop
	switch {
	case errors.As(err, &gap) && gap.Rereadable && c.set.Resync && c.mayResync(now):
		c.Resume(Resync)
	case errors.As(err, &gap), errors.As(err, &stop):
		c.again = now.Add(maxWait)
	}
}

// mayResync reports whether another automatic resync is allowed, and records it if so.
func (c *Core) mayResync(now time.Time) bool {
	recent := []time.Time{}
	for _, at := range c.at.owned().Resyncs {
		if now.Sub(at) < resyncsIn {
			recent = append(recent, at)
		}
	}
	if len(recent) >= mostResyncs {
		return false
	}
	c.resume.resyncs = append(recent, now.UTC().Truncate(time.Second))
	return true
}
