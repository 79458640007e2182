package runner

import (
	"fmt"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Condition is a compiled filter expression. MatchStrict returns an error if the expression cannot be evaluated for an
// event, for example because a field is missing.
type Condition interface {
	MatchStrict(recorded []byte, v *eventwire.View) (bool, error)
}

// condition applies the filters that the index cannot evaluate: topic patterns, lanes and the subscription's expression.
// It is safe for concurrent use by several readers. An event on which the expression fails is counted and does not match.
type condition struct {
	topics   func(topic string) bool // reports whether the lane reads a topic
	all      bool                    // the read is already limited to the right topics
	inLane   func(key []byte) bool   // reports whether a stream belongs to the lane; nil if there is only one lane
	migrator *migrator               // nil if events are filtered as stored, without migration
	// removals makes events that delete a stream's history match regardless of the expression.
	removals bool

	mu    sync.Mutex
	where Condition // nil if the subscription has no expression
	// matches caches the results of topics.
	matches map[string]bool

	errorsMu     sync.Mutex // separate from mu, so that a slow evaluation does not block status requests
	filterErrors lane.FilterErrors
	// failed is signaled after each error, because an event that does not match would not wake an idle worker.
	failed chan struct{}
}

// maxErrorTypes limits the length of FilterErrors.Types.
const maxErrorTypes = 10

// Match reports whether the subscription selects an event. It returns an error only after a panic, which must not
// unwind through the calling shard reader.
func (c *condition) Match(recorded []byte, v *eventwire.View) (_ bool, err error) {
	defer errs.Recover(&err)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.all && !c.readsTopic(v.Topic), c.inLane != nil && !c.inLane(v.Key):
		return false, nil
	case c.removals && subscription.DeletesHistory(v):
		return true, nil
	case c.migrator != nil && !c.migrator.wants(v):
		return false, nil
	case c.where == nil:
		return true, nil
	}
	if c.migrator != nil {
		newest := *v // copied because the reader still uses v
		if recorded, err = c.migrator.migrate(recorded, &newest); err != nil {
			return true, nil // select the event, so that its delivery reports the error
		}
		v = &newest
	}
	ok, err := c.where.MatchStrict(recorded, v)
	if errs.AsPanic(err) != nil {
		return false, err
	}
	if err != nil && !subscription.DeletesHistory(v) { // a tombstone has no data, so errors are expected
		c.recordError(v, err)
	}
	return ok && err == nil, nil
}

// readsTopic reports whether the lane reads the topic. It caches the results, because matching patterns is slow.
func (c *condition) readsTopic(topic []byte) bool {
	match, known := c.matches[string(topic)]
	if !known {
		if c.matches == nil || len(c.matches) == maxCachedTopics {
			c.matches = map[string]bool{}
		}
		match = c.topics(string(topic))
		c.matches[string(topic)] = match
	}
	return match
}

// maxCachedTopics limits the size of condition.matches.
const maxCachedTopics = 1024

// recordError counts an event on which the expression failed, unless it has been counted before.
func (c *condition) recordError(v *eventwire.View, reason error) {
	c.errorsMu.Lock()
	defer c.errorsMu.Unlock()
	u := &c.filterErrors
	if v.Offset <= u.Offset {
		return
	}
	u.Count++
	u.Offset = v.Offset
	u.Last = fmt.Sprintf("revision %d of %s/%s: %s", v.Revision, v.Topic, v.Key,
		sensitive.Mark(lane.SubjectOf(v), "the filter could not be evaluated", lane.TruncateReason(reason.Error())))
	if t := string(v.Type); len(u.Types) < maxErrorTypes && !slices.Contains(u.Types, t) {
		u.Types = append(u.Types, t)
	}
	signal(c.failed)
}

// filterFailed returns the channel that is signaled after a filter error. It is nil if the lane has no filter.
func (s *Pipeline) filterFailed() <-chan struct{} {
	if c, is := s.Spec.Where.(*condition); is {
		return c.failed
	}
	return nil
}

// filterErrors returns the lane's filter errors. Types is append-only, so it need not be copied.
func (s *Pipeline) filterErrors() (u lane.FilterErrors) {
	if c, is := s.Spec.Where.(*condition); is {
		c.errorsMu.Lock()
		defer c.errorsMu.Unlock()
		u = c.filterErrors
	}
	return u
}
