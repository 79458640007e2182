package subscription

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
)

// Condition is a compiled expression. An error says that it has no answer for an event, as when a field is missing.
type Condition interface {
	Answer(recorded []byte, v *eventwire.View) (bool, error)
}

// condition is what a subscription wants beyond what the index finds: topics by pattern, and its expression. Several
// readers use it. An event on which the expression fails is counted, and is not wanted.
type condition struct {
	topics func(topic string) bool
	all    bool                       // topics are chosen already
	keep   func(*eventwire.View) bool // what another lane reads is not asked about here; nil: there is none
	latest *latest                    // nil: events are seen as they are stored
	// removals: events that remove all that their streams had are wanted, whatever the expression says.
	removals bool

	mu    sync.Mutex
	where Condition
	last  []byte
	reads bool

	noting     sync.Mutex // an evaluation may take long, and nobody who asks waits for it
	unanswered Unanswered
}

// Unanswered are the events on which a condition failed, so that they did not go out.
type Unanswered struct {
	Count uint64
	// Types are those of the events, in the order in which they came, at most mostTypes.
	Types []string
	// Last is the newest one, with the reason.
	Last string

	offset uint64 // of the last one: a reader that begins again meets the same events
}

const mostTypes = 10

// Match reports whether an event is wanted. It fails only after a panic, which must not unwind through the shard's
// reader that calls it.
func (c *condition) Match(recorded []byte, v *eventwire.View) (_ bool, err error) {
	defer errs.Recover(&err)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.all && !c.readsTopic(v.Topic):
		return false, nil
	case c.removals && removes(v):
		return c.keep == nil || c.keep(v), nil
	case c.latest != nil && !c.latest.wants(v):
		return false, nil
	case c.where == nil:
		return true, nil
	case c.keep != nil && !c.keep(v):
		return false, nil
	}
	if c.latest != nil {
		newest := *v // the reader goes on with its own
		if recorded, err = c.latest.form(recorded, &newest); err != nil {
			return true, nil // it goes out, and fails there
		}
		v = &newest
	}
	ok, err := c.where.Answer(recorded, v)
	if errs.AsPanic(err) != nil {
		return false, err
	}
	if err != nil && !removes(v) { // that one has no data by nature
		c.note(v, err)
	}
	return ok && err == nil, nil
}

// readsTopic remembers the last answer: events of a topic come in rows.
func (c *condition) readsTopic(topic []byte) bool {
	if c.last == nil || !bytes.Equal(c.last, topic) {
		c.last, c.reads = bytes.Clone(topic), c.topics(string(topic))
	}
	return c.reads
}

func (c *condition) note(v *eventwire.View, why error) {
	c.noting.Lock()
	defer c.noting.Unlock()
	u := &c.unanswered
	if v.Offset <= u.offset {
		return
	}
	u.Count++
	u.offset = v.Offset
	u.Last = fmt.Sprintf("revision %d of %s/%s: %s", v.Revision, v.Topic, v.Key, short(why.Error()))
	if t := string(v.Type); len(u.Types) < mostTypes && !slices.Contains(u.Types, t) {
		u.Types = append(u.Types, t)
	}
}

// short bounds what is kept of a reason.
func short(reason string) string {
	if len(reason) > maxReason {
		return strings.ToValidUTF8(reason[:maxReason], "")
	}
	return reason
}

// unanswered gives what a lane's condition had no answer for. Types only grow, so they need no copy.
func (s *Source) unanswered() (u Unanswered) {
	if c, is := s.Spec.Where.(*condition); is {
		c.noting.Lock()
		defer c.noting.Unlock()
		u = c.unanswered
	}
	return u
}
