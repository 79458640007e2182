package shard

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/seglog"
)

var uniqueTopic = []byte(event.Unique)

// claimant is an entity whose unique values a task sets; see "Unique values" in the package comment.
type claimant struct {
	entity *event.Append
	stream string        // the key of its claim stream
	values []event.Claim // after the commit

	// The resolver's results. holders has an element for each value, or none if the values seemed unchanged.
	applied claimHead
	holders []holder

	// The results of validation.
	current    claimHead
	mustSearch bool           // the resolver must find the holders even if the values seem unchanged
	event      event.Prepared // zero if the values are unchanged
	tags       []string       // those of event
}

// claimHead is the newest event of a claim stream.
type claimHead struct {
	offset   uint64 // 0 if there is none
	revision uint64
	tags     []string
}

// holder is an entity outside a task that has a value, according to the applied events.
type holder struct {
	stream string // empty if there is no such entity
	shared bool   // there may be others
}

// equals reports whether the event records exactly the given values.
func (h claimHead) equals(values []event.Claim) bool {
	return slices.EqualFunc(h.tags, values, func(tag string, v event.Claim) bool { return tag == v.Tag })
}

// has reports whether the entity has a tag after the commit.
func (e *claimant) has(tag string) bool {
	return slices.ContainsFunc(e.values, func(v event.Claim) bool { return v.Tag == tag })
}

// acquires reports whether the entity's events give it a tag that it did not have. A guard only records existing values.
func (e *claimant) acquires(tag string) bool {
	return len(e.entity.Events) > 0 && !slices.Contains(e.current.tags, tag)
}

// claimantsOf returns the entities whose values a commit states or releases.
func claimantsOf(commit *event.Commit) (all []claimant) {
	for i := range commit.NumChecked() {
		switch s := commit.Checked(i); {
		case s.Deletes():
			all = append(all, claimant{entity: s, stream: claim.StreamKey(s.Topic, s.Key)})
		case s.Claims != nil:
			all = append(all, claimant{entity: s, stream: claim.StreamKey(s.Topic, s.Key), values: s.Claims.Values})
		}
	}
	return all
}

// validateClaims checks that a task acquires no value that another entity has, and prepares its claim events. A
// violation becomes the task's reply.
func (c *Core) validateClaims(t *task) verdict {
	if len(t.claimants) == 0 {
		return verdictAccept
	}
	recent := &c.proposed.claims
	if t.claimsAsOf < recent.from {
		return verdictResolve
	}
	removed := c.removed.load()
	t.claimEvents = 0
	for i := range t.claimants {
		e := &t.claimants[i]
		e.event = event.Prepared{}
		e.current = e.applied
		if head, changed := recent.heads[e.stream]; changed {
			e.current = head
		}
		if e.current.offset < removed.Offset { // like any stream, a trimmed one resumes above its topic's floor
			e.current = claimHead{revision: removed.forTopic(uniqueTopic).Floor}
		}
		e.mustSearch = !e.current.equals(e.values)
	}
	for i := range t.claimants {
		e := &t.claimants[i]
		if !e.mustSearch {
			continue
		}
		if v := c.validateClaimant(t, e); v != verdictAccept {
			return v
		}
		t.claimEvents++
	}
	if t.claimEvents == 0 && len(t.call.Commit.Streams) == 0 {
		return c.reply(t, nil)
	}
	if err := c.checkSize(t); err != nil { // now with the claim events
		return c.reply(t, err)
	}
	return verdictAccept
}

// validateClaimant checks the values of an entity whose claims change, and prepares its event.
func (c *Core) validateClaimant(t *task, e *claimant) verdict {
	if len(e.holders) < len(e.values) {
		return verdictResolve
	}
	typ := claim.Exclusive
	e.tags = make([]string, len(e.values))
	for i, v := range e.values {
		held, known := c.isHeldByOther(t, e, i)
		switch {
		case !known && c.lastOffset < c.proposed.lastOffset:
			return verdictWait // until the resolver can see the change
		case !known:
			return verdictResolve
		case held && e.acquires(v.Tag):
			return c.reply(t, event.NotUnique(e.entity, v.Constraint))
		case held:
			typ = claim.Shared
		}
		e.tags[i] = strings.Clone(v.Tag) // it may alias a large message
	}
	e.event = claim.NewEvent(e.entity, e.current.revision+1, typ, e.tags)
	return verdictAccept
}

// isHeldByOther reports whether another entity has the i-th value of e after the task. known is false if the resolver
// found one of several holders, and that one has released the value since.
func (c *Core) isHeldByOther(t *task, e *claimant, i int) (held, known bool) {
	tag := e.values[i].Tag
	recent := &c.proposed.claims
	others := recent.holders[tag]
	isLater := false
	for j := range t.claimants {
		o := &t.claimants[j]
		// Of two entities that acquire a value together, the later one is rejected.
		if o != e && o.has(tag) && !(isLater && o.acquires(tag)) {
			return true, true
		}
		isLater = isLater || o == e
		if others > 0 && slices.Contains(recent.heads[o.stream].tags, tag) {
			others--
		}
	}
	found := e.holders[i]
	if others > 0 || found.stream == "" {
		return others > 0, true
	}
	if _, changed := recent.heads[found.stream]; changed {
		return false, !found.shared
	}
	return true, true
}

// claimBytes returns an estimate of the bytes that a task's claim events take in an entry, once it is validated.
func (t *task) claimBytes() (n int) {
	for i := range t.claimants {
		if e := &t.claimants[i]; e.event.Bytes != nil {
			n += len(uniqueTopic) + len(e.stream) + len(e.event.Bytes) + recordOverhead
		}
	}
	return n
}

// writeClaims appends a task's claim events to the entry. They end its commit, and are not part of its outcome.
func (c *Core) writeClaims(b *builder, t *task) {
	p := &c.proposed
	left := t.claimEvents
	for i := range t.claimants {
		e := &t.claimants[i]
		if e.event.Bytes == nil {
			continue
		}
		left--
		kind := event.KindEvent
		if left == 0 {
			kind |= event.EndOfCommit
		}
		p.lastOffset++
		b.prelude.Events++
		head := claimHead{offset: p.lastOffset, revision: e.current.revision + 1, tags: e.tags}
		start := len(b.data)
		b.data = seglog.BeginRecord(b.data, byte(kind))
		b.data = eventwire.AppendRecorded(
			b.data, e.event.Bytes, p.lastOffset, head.revision, uniqueTopic, []byte(e.stream), b.prelude.Recorded)
		if e.current.offset == 0 && head.revision > 1 {
			b.data = eventwire.AppendBegins(b.data)
		}
		seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
		p.claims.add(claimRow{stream: e.stream, claimHead: head})
		if p.recent != nil {
			p.recent.add(&event.Append{Topic: uniqueTopic, Events: []event.Prepared{e.event}}, nil)
		}
	}
}
