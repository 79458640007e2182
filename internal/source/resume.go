package source

import (
	"encoding/json"
	"errors"
	"time"
)

// own is the member of a cursor that belongs to the core, not to the Origin.
const own = "gesta"

// owned is what stands there.
type owned struct {
	// Writer names the worker that wrote last.
	Writer string `json:"writer,omitempty"`
	// Resyncs are the times at which everything was read anew without a person.
	Resyncs []time.Time `json:"resyncs,omitempty"`
}

func (d document) owned() (o owned) {
	if inner, is := d[own].(document); is {
		_ = json.Unmarshal(inner.encode(), &o)
	}
	return o
}

func (d document) writer() string { return d.owned().Writer }

// origins is the part that belongs to the Origin; empty where there is no cursor yet.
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
	// mostResyncs is how often within resyncsIn everything is read anew without a person: more would be a load that helps nobody.
	mostResyncs = 3
	resyncsIn   = 24 * time.Hour
)

// resume is how a source is to go on after a gap, or because a person says so. It is written into the cursor while there is no feed.
type resume struct {
	how     string // Resync or Accept; empty: nothing is wanted
	resyncs []time.Time
	// asked and done count what was wanted, and what the log has of it.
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

// Resume has the source go on in another way: Resync or Accept. Resumed says when the log has that.
func (c *Core) Resume(how string) (ticket uint64) {
	c.resume.how, c.again, c.wait = how, time.Time{}, 0
	c.resume.asked++
	return c.resume.asked
}

// Retry tries at once again what has failed.
func (c *Core) Retry() { c.again, c.wait = time.Time{}, 0 }

// Resumed reports whether what was wanted stands in the log.
func (c *Core) Resumed(ticket uint64) bool { return c.resume.done >= ticket }

// fail decides what follows an error of the other system.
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

// mayResync notes another reading, unless there were too many.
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
