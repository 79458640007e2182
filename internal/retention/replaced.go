package retention

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// compactor is the job that deletes events superseded by newer events or snapshots. It covers the topics with a
// compaction policy and all system topics. It scans each segment once per term, when the segment is old enough and its
// readers have received it. Superseded events accumulate until they are worth a removal, because each removal seals a
// segment.
type replaced struct {
	*Worker
	looked map[string]looked // by topic
	own    ownStreams
	found  shard.Selection
	finds  map[string]shard.Portion // by user topic, the newest segment whose scan may have selected events
	since  time.Time                // when the first event was selected
	urgent bool                     // set if an operator requested immediate deletion
	open   map[string]*opened
	lost   map[string]loss // by topic
	// restored is set once the previous leader's scan progress has been loaded.
	recalled bool
}

// scanState records the last segment scanned for a topic, and the policy and compaction mode used.
type looked struct {
	segment uint64
	by      Rule
	how     *shard.Replacing
}

// sameCompaction reports whether two policies supersede the same events.
func (r *Rule) like(other *Rule) bool {
	return r.Newest == other.Newest && r.State == other.State && r.Spares == other.Spares && r.After == other.After
}

func removeReplaced(w *Worker) func(context.Context) error {
	c := &replaced{Worker: w, looked: map[string]looked{}, finds: map[string]shard.Portion{}, own: newOwnStreams(), open: map[string]*opened{}, lost: map[string]loss{}}
	return c.round
}

const (
	// maxPendingEvents is the number of selected events that triggers a removal immediately.
	enoughFound = 4 << 20
	// A removal is worthwhile at 1/compactDivisor of the log's size, clamped between minCompactBytes and
	// maxCompactBytes, or at minSystemBytes of system events.
	leastFound   = 1 << 20
	mostFound    = 256 << 20
	replacedPart = 8
	leastOwn     = 16 << 20
	// smallCompactDelay is how long a smaller selection waits.
	foundPatience = 24 * time.Hour
)

func (c *replaced) round(ctx context.Context) error {
	portions, err := c.Shard.Portions()
	if err != nil || len(portions) == 0 {
		return err
	}
	c.topics.forgetBefore(portions[0].Segment)
	rules, err := c.rules(ctx)
	if err != nil {
		return err
	}
	if c.forgetOthers(rules); !c.recalled && len(rules) > len(event.SystemTopics) {
		c.recall(rules)
	}
	waiting, err := c.waiting(ctx, rules, portions)
	if err != nil {
		return err
	}
	for i := range portions {
		if err := c.look(ctx, &portions[i], rules, waiting); err != nil {
			return err
		}
		if c.found.Len() >= enoughFound {
			if err := c.remove(ctx, portions); err != nil || c.found.Len() > 0 {
				return err
			}
		}
	}
	if err := c.say(rules, &waiting, portions); err != nil {
		return err
	}
	c.note()
	if rolled, err := c.roll(ctx, portions, rules); rolled || err != nil {
		c.Again(hurry) // compact the new segment together with the others
		return err
	}
	if c.worth(portions) {
		return c.remove(ctx, portions)
	}
	return nil
}

// rules returns the compaction policies that are currently in effect. System topics always have one.
func (c *replaced) rules(ctx context.Context) (map[string]*Rule, error) {
	all := map[string]*Rule{}
	for _, topic := range event.SystemTopics {
		all[topic] = &ownRule
	}
	now := c.Clock.Now()
	for topic := range c.Rules {
		r := c.Rules[topic]
		if r, some := r.followed(now); some {
			all[topic] = &r
		}
	}
	if len(all) == len(event.SystemTopics) {
		return all, nil
	}
	return all, c.tellTime(ctx)
}

// resetIfRulesChanged discards the selection if a policy that produced it no longer applies, so that those events are
// kept.
func (c *replaced) forgetOthers(rules map[string]*Rule) {
	for topic, at := range c.looked {
		if r := rules[topic]; r == nil || !r.like(&at.by) {
			c.forget()
			return
		}
	}
}

// reset discards the selection and the scan progress, so that all segments are scanned again.
func (c *replaced) forget() {
	c.removed()
	c.looked = map[string]looked{}
}

func (c *replaced) removed() {
	c.found, c.finds, c.since, c.urgent = shard.Selection{}, map[string]shard.Portion{}, time.Time{}, false
}

// scan selects the events that a segment's events supersede, for the topics that are due.
func (c *replaced) look(ctx context.Context, e *shard.Portion, rules map[string]*Rule, waiting readersOf) error {
	if !e.Sealed {
		return nil
	}
	due := map[string]*shard.Replacing{}
	has := false
	err := c.topicsIn(e, func(topic string, events uint64) {
		r := rules[topic]
		if r == nil || events == 0 {
			return
		}
		if how := c.due(topic, r, e, waiting); how != nil {
			due[topic], has = how, true
		}
	})
	if err != nil || !has {
		return err
	}
	err = c.Shard.Replaced(ctx, e.Segment, func(topic, key []byte) *shard.Replacing {
		if how := due[string(topic)]; how != &own {
			return how
		}
		return c.own.of(topic, key)
	}, &c.found)
	if err != nil {
		return err
	}
	for topic, how := range due {
		c.urgent = c.urgent || rules[topic].Said.UnixNano() > e.Begins
		c.looked[topic] = looked{e.Segment, *rules[topic], how}
		if !event.IsSystem([]byte(topic)) {
			c.finds[topic] = *e
		}
	}
	if c.found.Len() > 0 && c.since.IsZero() {
		c.since = c.Clock.Now()
	}
	return nil
}

// due returns the compaction mode with which to scan a segment for a topic. It returns nil if the segment is too new,
// is still needed by a reader, or was already scanned.
func (c *replaced) due(topic string, r *Rule, e *shard.Portion, waiting readersOf) *shard.Replacing {
	at, known := c.looked[topic]
	if !known {
		at.how = r.how()
	}
	age, ahead := c.Clock.Now().Sub(time.Unix(0, e.Ends)), c.keeper.ahead()
	if r.Said.After(c.keeper.Doubt) { // an operator has confirmed the clock since the jump
		ahead = 0
	}
	if e.Segment <= at.segment || age < leastAge || r.After > 0 && age-ahead < r.After || waiting.want(topic, e) {
		return nil
	}
	return at.how
}

// mode translates the policy into the shard's compaction mode.
func (r *Rule) how() *shard.Replacing {
	switch {
	case r == &ownRule:
		return &own
	case r.Newest:
		return &shard.Replacing{Newest: true}
	}
	return &shard.Replacing{States: event.States{Type: r.State.Type, Versions: []uint32{r.State.Version}}, Spares: r.Spares}
}

// remove deletes the selected events, unless a reader now needs them.
func (c *replaced) remove(ctx context.Context, portions []shard.Portion) error {
	if current, err := c.current(ctx); !current {
		return err
	}
	waiting, err := c.askOfFound(ctx, portions)
	if err != nil {
		return err
	}
	if c.wanted(&waiting) {
		c.forget()
		return nil
	}
	if err := c.Shard.RemoveSelected(ctx, &c.found, false); err != nil {
		return err
	}
	c.warnOfLoss(&waiting)
	all, _ := c.found.Bytes()
	c.Logger.Info("deleting superseded events", "events", c.found.Len(), "bytes", all)
	c.removed()
	if c.note(); c.recalled {
		return c.keeper.write(ctx, c.Log)
	}
	return nil
}

// worthRemoving reports whether the selection is worth a removal. A request for immediate deletion skips the wait.
func (c *replaced) worth(portions []shard.Portion) bool {
	all, own := c.found.Bytes()
	if own >= leastOwn || all-own >= c.enough(portions) {
		return true
	}
	return all > own && (c.Clock.Now().Sub(c.since) >= foundPatience || c.urgent)
}

// updateStatus reports the readers that block compaction, and the policies that name a state that is never written.
func (c *replaced) say(rules map[string]*Rule, waiting *readersOf, portions []shard.Portion) error {
	holders, err := c.holding(rules, waiting, portions)
	if err != nil {
		return err
	}
	why := map[string]string{}
	for _, h := range holders {
		why[h.Replaced] = whyHeld + h.Kind + " " + h.Name
	}
	for topic, r := range rules {
		if how := c.looked[topic].how; r.State != (State{}) && how != nil && how.Looked > 0 && how.Found == 0 {
			why[topic] = fmt.Sprintf("no state %s/%d is written", r.State.Type, r.State.Version)
		}
	}
	c.of.note(c.Number, noted{holders, why})
	return nil
}
