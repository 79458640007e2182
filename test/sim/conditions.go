package sim

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// With Config.Conditions, events have types and tags, and most appends have conditions on them. The invariants are
// checked by scanning the final log:
//
//   - No commit follows an event that fails one of its conditions. Only a condition without a position ignores the
//     events that were removed before the commit.
//   - A conflict names an event that is in the log and fails the condition. Without removals, it is the first such event.
//   - An append with a lasting conflict is not in the log.

// randomType returns one of a few event types.
func (w *simulation) randomType() string { return fmt.Sprint("Type", w.rng.IntN(4)) }

// randomTags returns up to n distinct tags. The set in use moves on during a run, so that some tags are new.
func (w *simulation) randomTags(n int) (tags []string) {
	for _, i := range w.rng.Perm(5)[:w.rng.IntN(n+1)] {
		tags = append(tags, fmt.Sprint("tag:", len(w.history)/8+i))
	}
	return tags
}

// randomConditions returns up to two conditions. Their positions come from any node, and may be stale.
func (w *simulation) randomConditions() (conditions []event.Condition) {
	for range w.rng.IntN(3) {
		c := event.Condition{Topic: []byte(topic)}
		for range w.rng.IntN(3) {
			var item event.QueryItem
			for range w.rng.IntN(3) {
				item.Types = append(item.Types, []byte(w.randomType()))
			}
			for _, tag := range w.randomTags(3) {
				item.Tags = append(item.Tags, []byte(tag))
			}
			c.Query = append(c.Query, item)
		}
		if n := w.nodes[w.rng.IntN(len(w.nodes))]; n.shard != nil && w.rng.IntN(5) > 0 {
			s := n.shard.Status()
			c.After = &position.Position{Shard: 1, History: s.History, Offset: s.LastOffset}
		}
		conditions = append(conditions, c)
	}
	return conditions
}

// handleCondition handles an error that one of an append's conditions caused.
func (c *client) handleCondition(o *op, e *errs.Error) {
	switch {
	case e.Code == errs.Busy:
		o.commit = o.commit.Resumed(e)
		return
	case e.Code == errs.Conflict:
		o.unmet = e
		c.w.stats.UnmetConditions++
	case e.Code != errs.Trimmed || !c.w.cfg.Removals:
		c.w.failed = fmt.Errorf("client %d got %w", c.number, e)
		return
	}
	o.rejected = !o.outcomeUnknown || e.Details["lasting"] != ""
	c.end(o)
}

// matches reports whether the event matches an item, independently of the shard code.
func (f *finalEvent) matches(item event.QueryItem) bool {
	for _, tag := range item.Tags {
		if !slices.Contains(f.tags, string(tag)) {
			return false
		}
	}
	return len(item.Types) == 0 || slices.ContainsFunc(item.Types, func(t []byte) bool { return string(t) == f.typ })
}

// fails reports whether the event fails a condition.
func (f *finalEvent) fails(c *event.Condition) bool {
	return f.topic == string(c.Topic) && (c.After == nil || f.offset > c.After.Offset) && (len(c.Query) == 0 || slices.ContainsFunc(c.Query, f.matches))
}

// checkConditions checks every write of a commit with conditions, and every conflict, against the log.
func (w *simulation) checkConditions(events []finalEvent) error {
	byFirstID := map[string]*event.Commit{}
	for _, o := range w.history {
		if o.read {
			continue
		}
		if byFirstID[o.ids[0]] = o.commit; o.unmet != nil {
			if err := w.checkConflict(o, events); err != nil {
				return fmt.Errorf("%s got %w: %w", o.ids[0], o.unmet, err)
			}
		}
	}
	for i, f := range events {
		if commit := byFirstID[f.id]; commit != nil && len(commit.Conditions) > 0 {
			w.stats.MetConditions++
			if err := w.checkAccepted(commit, &f, events[:i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkAccepted checks the conditions of a commit against the events before its first one.
func (w *simulation) checkAccepted(commit *event.Commit, first *finalEvent, before []finalEvent) error {
	removed, err := w.upTo(first.entry)
	for i := 0; i < len(commit.Conditions) && err == nil; i++ {
		c := &commit.Conditions[i]
		for _, f := range before {
			if f.fails(c) && (c.After != nil || !removed.isRemoved(f.offset)) {
				return fmt.Errorf("%s was written at offset %d, although the event at offset %d fails its condition %d", first.id, first.offset, f.offset, i)
			}
		}
	}
	return err
}

// checkConflict checks the event that the conflict of an operation names.
func (w *simulation) checkConflict(o *op, events []finalEvent) error {
	number := func(detail string) int { n, _ := strconv.Atoi(o.unmet.Details[detail]); return n }
	c, offset := &o.commit.Conditions[number(event.ConditionDetail)], number("offset")
	if offset < 1 || offset > len(events) {
		return fmt.Errorf("the log has %d events", len(events))
	}
	f := &events[offset-1]
	if !f.fails(c) || f.key != o.unmet.Details["key"] || f.typ != o.unmet.Details["type"] || len(c.Query) > 0 && !f.matches(c.Query[number("item")]) {
		return fmt.Errorf("that event is %s in %s with the tags %v", f.typ, f.key, f.tags)
	}
	if i := slices.IndexFunc(events, func(f finalEvent) bool { return f.fails(c) }); i+1 < offset && !w.cfg.Removals {
		return fmt.Errorf("the first match is at offset %d", i+1)
	}
	return nil
}
