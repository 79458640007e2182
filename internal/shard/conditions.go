package shard

import (
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// validateConditions checks a task's conditions; see "Append conditions" in the package comment. A violation becomes the
// task's reply.
func (c *Core) validateConditions(t *task) verdict {
	if len(t.searches) == 0 {
		return verdictAccept
	}
	if c.proposed.recent == nil {
		c.proposed.recent = newRecentEvents(c.proposed.lastOffset)
	}
	c.proposed.recent.usedAt = c.now
	for i := range t.searches {
		switch v, err := c.validateCondition(t, i); {
		case errs.CodeOf(err) == errs.Busy: // it depends only on applied entries
			c.fail(t, err)
			return verdictReply
		case err != nil:
			return c.reply(t, err)
		case v != verdictAccept:
			return v
		}
	}
	return verdictAccept
}

// validateCondition completes the resolver's search for a task's i-th condition. It returns an error if the condition
// is not met or cannot be checked.
func (c *Core) validateCondition(t *task, i int) (verdict, error) {
	cond, s, recent := &t.call.Commit.Conditions[i], &t.searches[i], c.proposed.recent
	l := c.removed.load()
	lost := l.forTopic(cond.Topic).Offset
	if err := c.checkAfter(i, cond, lost); err != nil {
		return verdictReply, err
	}
	m := s.match
	switch {
	case s.query == nil:
		return verdictResolve, nil
	case cond.CheckedTo != nil && *cond.CheckedTo != c.resumePosition(cond, s, min(cond.CheckedTo.Offset, c.proposed.lastOffset)):
		// The position belongs to another search, or is beyond the end of the log. Start over.
		return verdictReply, c.errIncomplete(i, cond, s, cond.AfterOffset())
	case s.exhausted:
		return verdictReply, c.errIncomplete(i, cond, s, s.checkedTo)
	case lost > s.checkedTo && (m.offset == 0 || s.removal != l.at):
		return verdictResolve, nil // the match, or a row of recent, may be a removed event
	case m.offset > 0:
	case s.checkedTo >= recent.from:
		m = recent.firstMatch(cond.Topic, s.query, s.checkedTo)
	case c.lastOffset < recent.from:
		return verdictWait, nil // until the resolver can reach recent.from
	default:
		return verdictResolve, nil
	}
	if m.offset == 0 {
		return verdictAccept, nil
	}
	return verdictReply, errMatch(i, cond, &m, c.provesUnwritten(t, i, &m))
}

// checkAfter rejects the i-th condition if its position is not in this log, or if it is before lost, the offset of the
// newest event that was removed from its topic.
func (c *Core) checkAfter(i int, cond *event.Condition, lost uint64) error {
	const remedy = "read the topic again and use the head of that read"
	switch at := cond.After; {
	case at == nil:
	case at.Shard != c.cfg.Number:
		return event.ConditionError(i, errs.Invalid, "has a position in shard %d, but topic %s is in shard %d; "+remedy, at.Shard, cond.Topic, c.cfg.Number)
	case !c.cfg.Lineage.contains(c.settings.History, *at):
		return event.ConditionError(i, errs.Invalid, "has a position from another cluster, or from a history that diverged in a recovery or restore; "+remedy)
	case at.Offset > c.proposed.lastOffset:
		return event.ConditionError(i, errs.Invalid, "has a position beyond the end of the shard (its last offset is %d); "+remedy, c.proposed.lastOffset)
	case lost > at.Offset:
		return event.ConditionError(i, errs.Trimmed, "cannot be checked, because events of topic %s after offset %d have been deleted; read the topic again to its end, without a limit, and use the head of that read", cond.Topic, at.Offset).
			With("topic", string(cond.Topic))
	}
	return nil
}

// resumePosition returns the value of Condition.CheckedTo with which a search continues after an offset. Its history is
// combined with the search's fingerprint, so that it is valid neither for another condition nor after a rename or fork.
func (c *Core) resumePosition(cond *event.Condition, s *search, offset uint64) position.Position {
	p := c.position(offset)
	p.History ^= fingerprint(cond, s.query)
	return p
}

// errIncomplete returns the error for the i-th condition, whose search the next attempt must continue after an offset.
func (c *Core) errIncomplete(i int, cond *event.Condition, s *search, offset uint64) error {
	return event.ConditionError(i, errs.Busy, "is checked up to offset %d of %d; nothing was written; retry with checked_to to continue the search", offset, c.lastOffset).
		With(event.CheckedToDetail, c.resumePosition(cond, s, offset).String())
}

// provesUnwritten reports whether m, the first event that fails a task's i-th condition, proves that no earlier attempt
// of the commit was written. Such an attempt would be after the condition's position and not after m. Unless it was
// removed, it would have been found as a duplicate, or else be m itself if its events match.
func (c *Core) provesUnwritten(t *task, i int, m *queryMatch) bool {
	commit, s, l := t.call.Commit, &t.searches[i], c.removed.load()
	after := commit.Conditions[i].AfterOffset()
	switch {
	case len(t.found) > 0 || t.prior != nil, l.forTopic(commit.Conditions[i].Topic).Offset > after:
		return false
	case slices.ContainsFunc(commit.Streams, func(a event.Append) bool { return l.forTopic(a.Topic).Offset > after }):
		return false
	case s.matchesOwn:
		return !slices.Contains(t.ids, m.id)
	}
	return c.inWindow(after+1, s.firstTime)
}

// errMatch returns the conflict for the i-th condition. permanent has the same meaning as in conflictDetails.
func errMatch(i int, cond *event.Condition, m *queryMatch, permanent bool) error {
	e := event.ConditionError(i, errs.Conflict, "is not met: event %s at offset %d in stream %s/%s matches; read the events again and decide again", m.typ, m.offset, cond.Topic, m.key).
		With("topic", string(cond.Topic)).With("key", m.key).With("type", m.typ).With("offset", strconv.FormatUint(m.offset, 10))
	if len(cond.Query) > 0 {
		e = e.With("item", strconv.Itoa(m.item))
	}
	if permanent {
		e = e.With("lasting", "true")
	}
	return e
}
