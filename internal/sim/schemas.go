package sim

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// With Config.Schemas what events may look like changes on the way. Each node learns of it in its own time, and whoever leads brings it into the log: from
// there on, no event is written that does not fit, whoever leads and however little that node knows.

const (
	// mostChanges is how often schemas change: each change forbids one more of the values that n may have by as many as forms.
	mostChanges = 6
	forms       = 16
)

var errMisfit = errs.New(errs.Invalid, "data.n has a forbidden value")

// fits reports whether data fit the schemas as they are after a change.
func fits(data []byte, change uint64) bool {
	var n uint64
	_, err := fmt.Sscanf(string(data), `{"n":%d,`, &n)
	return err == nil && n%forms >= change
}

// holdAgainst makes a node's check of commits. What the node does not know yet it may not learn in time.
func (w *world) holdAgainst(n *node) func(*event.Commit, uint64) (event.Checked, error) {
	return func(c *event.Commit, least uint64) (event.Checked, error) {
		if n.knows < least {
			if !w.calm && w.rng.IntN(4) == 0 {
				return event.Checked{}, errs.New(errs.NoLeader, "the schemas are not loaded yet")
			}
			n.knows = w.declared
		}
		checked := event.Checked{By: n.knows}
		for i := range c.Streams {
			for _, e := range c.Streams[i].Events {
				if _, _, data := eventwire.ViewPayload(e.Bytes); !fits(data, n.knows) {
					checked.Refusal = errMisfit
				}
			}
		}
		return checked, nil
	}
}

// declare changes the schemas, or lets a node know, or bring what it knows into the log.
func (w *world) declare(n *node) error {
	switch x := w.rng.IntN(30); {
	case x == 0:
		w.declared = min(w.declared+1, mostChanges)
		return nil
	case x < 10:
		n.knows = w.declared
		return nil
	}
	if n.shard == nil || n.knows == 0 {
		return nil
	}
	call := &event.Call{Commit: event.NewSchemas(n.knows), Deadline: w.now.Add(n.skew + 3*time.Second), Done: func(call *event.Call) {
		if call.Err == nil && !call.Outcome.Repeated {
			w.stats.Entered++
		}
	}}
	if err := n.shard.Submit(call); err != nil {
		return w.met(n, err)
	}
	return w.advance(n)
}

// heldToSchemas looks for events that the log may not have behind the schemas that it says hold.
func heldToSchemas(facts []fact) error {
	change := uint64(0)
	for _, f := range facts {
		if event.IsSystem([]byte(f.topic)) {
			change = max(change, event.SchemasIn([]byte(f.topic), []byte(f.key), []byte(f.id)))
		} else if !fits(f.data, change) {
			return fmt.Errorf("%s/%s at offset %d violates the schemas of resource version %d, which were already enforced", f.key, f.id, f.offset, change)
		}
	}
	return nil
}
