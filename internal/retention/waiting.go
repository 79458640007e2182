package retention

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// readersOf are those of a shard who may not have had everything, as a round finds them.
type readersOf struct {
	all []Waiting
	now time.Time // how late it is at least
}

// eachDue calls f with the users' topics that may lose by now what their events in a segment have replaced, if nobody waits: segment by segment, the oldest first.
func (c *replaced) eachDue(rules map[string]*Rule, portions []shard.Portion, f func(topic string, e *shard.Portion)) error {
	due := func(topic string, e *shard.Portion) bool {
		rule := rules[topic]
		return rule != nil && !event.IsSystem([]byte(topic)) && c.due(topic, rule, e, readersOf{}) != nil
	}
	for i := range portions {
		e, some := &portions[i], false
		for topic := range rules {
			some = some || e.Sealed && due(topic, e)
		}
		if !some {
			continue
		}
		if err := c.topicsIn(e, func(topic string, events uint64) {
			if events > 0 && due(topic, e) {
				f(topic, e)
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// waiting finds who has not had what the rules of users' topics would let go.
func (c *replaced) waiting(ctx context.Context, rules map[string]*Rule, portions []shard.Portion) (r readersOf, err error) {
	r.now = c.Clock.Now().Add(-c.keeper.ahead())
	upTo := uint64(0)
	err = c.eachDue(rules, portions, func(_ string, e *shard.Portion) { upTo = max(upTo, e.LastOffset) })
	if err == nil && upTo > 0 {
		err = c.ask(ctx, &r, upTo, portions)
	}
	return r, err
}

// ask finds who has not had everything up to an offset.
func (c *replaced) ask(ctx context.Context, r *readersOf, upTo uint64, portions []shard.Portion) (err error) {
	if r.all, err = c.Readers(ctx, c.Number, c.Log, upTo); err != nil {
		return err
	}
	for i := range r.all {
		reader := &r.all[i]
		over := func(recorded int64) bool { return !r.holds(reader, recorded) }
		for _, h := range reader.Held {
			if !over(h.Recorded) {
				continue
			}
			next, some, err := c.next(h, portions, over)
			if err != nil {
				return err
			}
			if some {
				reader.Held = append(reader.Held, next)
			}
		}
	}
	return nil
}

// askOfFound finds who has not had everything up to the segments by which something was found.
func (c *replaced) askOfFound(ctx context.Context, portions []shard.Portion) (r readersOf, err error) {
	upTo := uint64(0)
	for _, e := range c.finds {
		upTo = max(upTo, e.LastOffset)
	}
	if upTo == 0 {
		return r, nil
	}
	r.now = c.Clock.Now().Add(-c.keeper.ahead())
	err = c.ask(ctx, &r, upTo, portions)
	return r, err
}

// wanted reports whether somebody waits for what was found: who was declared, or restarted, since it was.
func (c *replaced) wanted(r *readersOf) bool {
	for topic, e := range c.finds {
		if r.want(topic, &e) {
			return true
		}
	}
	return false
}

// want reports whether somebody waits for an event of a topic in a segment or before it, and has not done so for too long.
func (r *readersOf) want(topic string, e *shard.Portion) bool {
	return slices.ContainsFunc(r.all, func(reader Waiting) bool {
		_, _, waits := r.waits(&reader, topic, e)
		return waits
	})
}

// waits reports whether a reader does, and when the first and the last of the events were recorded that decide it.
func (r *readersOf) waits(reader *Waiting, topic string, e *shard.Portion) (first, last int64, waits bool) {
	if !reader.Reads(topic) {
		return 0, 0, false
	}
	if reader.Position < e.LastOffset && r.holds(reader, e.Ends) {
		return e.Begins, e.Ends, true
	}
	for _, h := range reader.Held {
		if h.Topic == topic && h.Offset <= e.LastOffset && r.holds(reader, h.Recorded) {
			return h.Recorded, h.Recorded, true
		}
	}
	return 0, 0, false
}

// holds reports whether a reader may still wait for what was recorded at a time.
func (r *readersOf) holds(reader *Waiting, recorded int64) bool {
	return r.now.Sub(reader.since(recorded)) < reader.Hold
}

// holding names those for whose sake events stay that others have replaced: of each topic, those who wait for the first segment that was not looked at.
func (c *replaced) holding(rules map[string]*Rule, r *readersOf, portions []shard.Portion) (all []Keeper, err error) {
	if len(r.all) == 0 {
		return nil, nil
	}
	said := map[string]bool{}
	err = c.eachDue(rules, portions, func(topic string, e *shard.Portion) {
		if said[topic] {
			return
		}
		said[topic] = true
		for i := range r.all {
			reader := &r.all[i]
			if first, last, waits := r.waits(reader, topic, e); waits {
				all = append(all, Keeper{
					Kind: reader.Kind, Name: reader.Name, Replaced: topic, Since: reader.since(first), Until: reader.since(last).Add(reader.Hold),
				})
			}
		}
	})
	return all, err
}

// loss is what was said last of a topic that has lost events: by which rule they went, and which readers had not had them.
type loss struct {
	by      Rule
	readers map[string]bool
}

// warnOfLoss says once of each rule and reader that events go which the reader has not had, since others have replaced them.
func (c *replaced) warnOfLoss(r *readersOf) {
	for topic := range c.finds {
		newest, said := c.found.Newest(topic), c.lost[topic]
		now := loss{c.looked[topic].by, map[string]bool{}}
		for i := range r.all {
			reader := &r.all[i]
			name := reader.Kind + " " + reader.Name
			late := reader.Position < newest || slices.ContainsFunc(reader.Held, func(h Held) bool { return h.Topic == topic && h.Offset <= newest })
			if !late || !reader.Reads(topic) || now.readers[name] {
				continue
			}
			if now.readers[name] = true; !said.readers[name] || !said.by.like(&now.by) {
				c.Logger.Warn("compacting undelivered events: a reader has lagged or kept them parked for longer than its retention hold",
					"topic", topic, "reader", name, "hold", reader.Hold.String())
			}
		}
		c.lost[topic] = now
	}
}
