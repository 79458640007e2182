package shard

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// verdict is the result of validating a task.
type verdict uint8

const (
	verdictAccept  verdict = iota // add the task to the entry
	verdictReply                  // the task has a result that writes nothing
	verdictWait                   // the result depends on an entry in flight
	verdictResolve                // the lookups must be repeated outside the core
)

// validateQueue validates the queued tasks and proposes the accepted ones in entries. It stops at a task that must
// wait, because calls are validated strictly in arrival order.
func (c *Core) validateQueue() {
	if !c.canValidate() {
		c.failFencedAppends()
		c.rejectIfFollower()
		return
	}
	if c.shouldLinger() {
		return
	}
	var b *builder
	limit := c.maxInFlight()
	for len(c.queue) > 0 && c.held == nil && (c.writing < pipelineDepth && len(c.inFlight) < limit || c.rejection != nil) {
		t := c.queue[0]
		if err := cmp.Or(c.checkRejection(t), c.checkFencingToken(t), t.lookupErr, c.checkDeadline(t), c.checkSize(t)); err != nil {
			c.queue = c.queue[1:]
			c.fail(t, err)
			continue
		}
		switch c.validate(t) {
		case verdictAccept:
			if t.call.DryRun {
				c.out.Done = append(c.out.Done, t)
			} else {
				b = c.addToEntry(b, t)
			}
		case verdictWait:
			c.propose(b)
			return
		case verdictResolve:
			c.held = t
			c.out.Resolve = append(c.out.Resolve, t)
			c.propose(b)
			return
		case verdictReply:
		}
		c.queue[0] = nil
		c.queue = c.queue[1:]
	}
	c.propose(b)
}

// checkRejection returns the error with which appends are currently rejected. A commit that helps to free space is
// allowed while disk space is low.
func (c *Core) checkRejection(t *task) error {
	if t.call.Commit.MayUseReserve() && errs.CodeOf(c.rejection) == errs.NoSpace {
		return nil
	}
	return c.rejection
}

// checkDeadline rejects a task whose deadline has passed. Its caller may have retried elsewhere since, and been
// informed that nothing was written.
func (c *Core) checkDeadline(t *task) error {
	if d := t.call.Deadline; d.IsZero() || !c.now.After(d) {
		return nil
	}
	if !c.serving {
		conf := c.rep.Conf()
		return errs.New(errs.NoLeader, "shard %d did not accept the append in time: %s; nothing was written, retry",
			c.cfg.Number, conf.DelayCause(c.cfg.Replica, c.rep.Status().Leader))
	}
	return errs.New(errs.Busy, "deadline exceeded before the append was submitted for replication; nothing was written, retry later")
}

// checkSize rejects a commit that does not fit in this log's segments. The segment size is fixed when the shard is
// created, regardless of the current limits.
func (a *appliedState) checkSize(t *task) error {
	if n := t.encodedSize() + recordOverhead; int64(n) > a.settings.SegmentBytes/2 {
		return errs.New(errs.TooLarge, "commit of %d bytes is too large for shard %d, where a commit must fit in half a segment (segment size: %d bytes); split the commit", n, a.shard, a.settings.SegmentBytes).With("limit", "segment_bytes")
	}
	return nil
}

// canValidate reports whether this replica is the leader and has started serving; see startServing.
func (c *Core) canValidate() bool {
	return c.serving && c.rep.Status().Role == replica.Leader
}

// rejectIfFollower fails the queued tasks if another replica is the leader.
func (c *Core) rejectIfFollower() {
	if c.mayLead() || c.held != nil {
		return
	}
	for _, t := range c.queue {
		c.fail(t, c.notLeader())
	}
	c.queue = nil
}

// validate validates one task against the applied and proposed entries. It reads only memory.
func (c *Core) validate(t *task) verdict {
	if t.generation != c.ix.Generation() || c.hasNewerSchemas(t) {
		return verdictResolve
	}
	if t.call.Commit.AlreadyStored {
		c.readEnds(t)
		if t.generation != c.ix.Generation() {
			return verdictResolve
		}
		return c.validateHeads(t)
	}
	for _, h := range t.ids {
		if c.proposed.ids.contains(h) {
			return verdictWait
		}
	}
	if !c.idsChecked(t) {
		return verdictResolve
	}
	c.readEnds(t)
	if t.generation != c.ix.Generation() {
		return verdictResolve // a segment's in-memory table was dropped during the lookup
	}
	if t.prior != nil && (t.call.DryRun || c.inWindow(t.prior.Position.Offset, t.priorTime)) {
		t.prior.Position = c.position(t.prior.Position.Offset)
		c.replyDuplicate(t, *t.prior, t.priorSame)
		return verdictReply
	}
	if o, same, any := c.findDuplicate(t); any {
		c.replyDuplicate(t, o, same && t.call.Commit.Transaction == nil) // only its own ID identifies a transaction
		return verdictReply
	}
	return c.validateHeads(t)
}

// idsChecked reports whether every in-memory event that shares a hash with one of the task's IDs has been compared in
// full.
func (a *appliedState) idsChecked(t *task) bool {
	if !a.ix.HasActiveID(t.ids) {
		return true
	}
	var buf [4]uint64
	for _, h := range t.ids {
		for _, offset := range a.ix.ActiveIDs(h, buf[:0]) {
			if !slices.Contains(t.checked, offset) {
				return false
			}
		}
	}
	return true
}

// inWindow reports whether an ID written at the given offset and time is still in the deduplication window. Its age is
// measured at the time at which the new append would be recorded.
func (c *Core) inWindow(offset uint64, at int64) bool {
	s, now := &c.settings, max(c.now.UnixNano(), c.proposed.lastTime)
	return c.proposed.lastOffset-offset < s.IDWindowEvents && now-at < int64(c.cfg.Lineage.widen(s.IDWindow, now))
}

// findDuplicate compares a task with the stored events that have its IDs. same is set if all events were written
// before, with equal content and consecutively in each stream. any is set if the task is such a duplicate, or if at
// least one ID is taken. An event outside the deduplication window no longer reserves its ID, but still completes the
// retry of a commit that straddles the edge of the window.
func (c *Core) findDuplicate(t *task) (o event.Outcome, same, any bool) {
	if len(t.found) == 0 {
		return
	}
	n, hits, expected := 0, 0, false
	same = true
	for i := range t.call.Commit.Streams {
		s := &t.call.Commit.Streams[i]
		var so event.StreamOutcome
		for j := range s.Events {
			f, taken := c.bestMatch(t, n)
			n++
			if f == nil {
				same = false
				continue
			}
			if taken {
				hits++
			}
			expected = expected || f.expected
			same = same && f.same && (j == 0 || f.revision == so.LastRevision+1)
			if j == 0 {
				so.FirstRevision, so.FirstOffset = f.revision, f.offset
			}
			so.LastRevision, so.LastOffset = f.revision, f.offset
		}
		same = same && startsAt(s, 0, so.FirstRevision)
		o.Streams = append(o.Streams, so)
		o.Position = c.position(max(o.Position.Offset, so.LastOffset))
	}
	return o, same, hits > 0 || same && (expected || t.call.DryRun)
}

// bestMatch returns the stored event with the same ID as the task's n-th event, or nil. It prefers one in the
// deduplication window, in which case taken is set, then one at the expected revision, and then the newest.
func (c *Core) bestMatch(t *task, n int) (best *idMatch, taken bool) {
	for i := range t.found {
		f := &t.found[i]
		if f.event != n {
			continue
		}
		if c.inWindow(f.offset, f.time) {
			return f, true
		}
		if best == nil || f.expected || f.offset > best.offset && !best.expected {
			best = f
		}
	}
	return best, false
}

// replyDuplicate answers an append whose IDs were used before. If same is set, it is a retry and receives the original
// outcome o. Otherwise it is rejected for reusing an ID with different content.
func (c *Core) replyDuplicate(t *task, o event.Outcome, same bool) {
	for i := 0; same && i < len(o.Streams); i++ {
		same = startsAt(&t.call.Commit.Streams[i], 0, o.Streams[i].FirstRevision)
	}
	if same {
		o.Duplicate = true
		t.call.Outcome = o
	} else {
		t.call.Err = errs.New(errs.Invalid, "an ID in this append was already used with different content; use a new ID for a new event, and send retries unchanged").With("field", "id")
	}
	c.confirms.queueReply(t, func(err error) { t.call.Err = err }, t.call.Deadline)
}

// validateHeads checks a task's expected revisions, the event on which it depends, its schema validation result,
// that none of its streams is deleted, its conditions and its claims. A violation is queued as the reply.
func (c *Core) validateHeads(t *task) verdict {
	commit := t.call.Commit
	unmet, changed, permanent := -1, -1, false
	for i := range t.ends {
		if t.bases[i].changed {
			changed = i
		}
		if e, actual := commit.Checked(i).Expect, t.ends[i].revision; !e.Met(actual) {
			if unmet < 0 {
				unmet = i
			}
			permanent = permanent || isPermanent(e, actual) && c.removed.load().forTopic(commit.Checked(i).Topic).Offset == 0
		}
	}
	switch {
	case unmet >= 0:
		t.call.Err = conflict(commit.Checked(unmet), t.ends[unmet].revision, permanent)
	case changed >= 0:
		t.call.Err = errBaseChanged(commit.Checked(changed), t.ends[changed].revision)
	case len(commit.Streams) == 0 && commit.Transaction != nil: // a transaction without events
		t.call.Outcome = event.Outcome{Position: c.position(c.proposed.lastOffset), Reply: event.EncodeResults(commit.Transaction.Results)}
	case t.schemas.Err != nil:
		t.call.Err = t.schemas.Err
	default:
		return c.validateWrite(t)
	}
	return c.reply(t, t.call.Err)
}

// validateWrite is the part of validateHeads that may need further lookups.
func (c *Core) validateWrite(t *task) verdict {
	switch ended, unknown := c.findDeletedStream(t); {
	case unknown:
		return verdictResolve
	case ended >= 0:
		return c.reply(t, errStreamDeleted(t.call.Commit.Checked(ended), t.ends[ended].revision))
	}
	v := c.validateConditions(t)
	if v == verdictAccept {
		v = c.validateClaims(t)
		t.claimsResolved = v != verdictResolve
	}
	if v == verdictAccept && c.hasUnmarkedTopics(t) {
		return verdictResolve
	}
	return v
}

// reply queues the reply to a task that writes nothing. If err is nil, the reply is the task's outcome.
func (c *Core) reply(t *task, err error) verdict {
	t.call.Err = err
	c.confirms.queueReply(t, func(err error) { t.call.Err = err }, t.call.Deadline)
	return verdictReply
}

// hasUnmarkedTopics reports whether some of a task's topics must be marked as used before it is accepted, and records
// them in the task.
func (c *Core) hasUnmarkedTopics(t *task) bool {
	if c.cfg.TopicUsed == nil {
		return false
	}
	for i := range t.call.Commit.Streams {
		if topic := t.call.Commit.Streams[i].Topic; !event.IsSystem(topic) && !c.cfg.TopicUsed(topic) {
			t.unmarked = append(t.unmarked, string(topic))
		}
	}
	return len(t.unmarked) > 0
}

// readEnds finds the current end of each of a task's streams and guards. The in-memory results are valid as long as
// the index generation is unchanged.
func (c *Core) readEnds(t *task) {
	t.ends = slices.Grow(t.end1[:0], len(t.heads))
	for i := range t.heads {
		s, base := t.call.Commit.Checked(i), &t.bases[i]
		if h, ok := c.proposed.head(s.Topic, s.Key); ok {
			t.ends = append(t.ends, streamEnd{pendingHead: h})
			base.changed = len(s.ExpectedID) > 0 && h.id != base.id
			continue
		}
		h, ok := c.ix.ActiveHead(s.Topic, s.Key)
		if !ok {
			h = t.heads[i]
		}
		h = c.removed.load().liveHead(s.Topic, h)
		t.ends = append(t.ends, streamEnd{pendingHead: pendingHead{revision: h.Revision}, offset: h.Offset})
		if h.Revision == 0 {
			t.ends[i].floor = c.removed.load().forTopic(s.Topic).Floor
		}
		base.changed = len(s.ExpectedID) > 0 && !c.isBaseAt(base, h.Offset, ok)
	}
}

// isBaseAt reports whether the applied event at an offset is the one on which a task depends. It
// compares only ID hashes. A collision within one stream is extremely unlikely, and could only admit a commit whose
// expected revision is correct.
func (a *appliedState) isBaseAt(base *baseEvent, offset uint64, inMemory bool) bool {
	if !inMemory {
		return base.sealed
	}
	var buf [4]uint64
	return slices.Contains(a.ix.ActiveIDs(base.id, buf[:0]), offset)
}

// isPermanent reports whether an unmet expectation can never be met again, given that revisions only grow. In a topic
// with removed events, this proves nothing about earlier attempts, whose events may have been removed.
func isPermanent(e event.Expect, actual uint64) bool {
	return e.Kind == event.None || e.Kind == event.Exact && actual > e.Revision
}

// conflict returns the error for an append to a stream that is at revision actual instead of the expected one.
// permanent is set if no retry of the append can succeed.
func conflict(s *event.Append, actual uint64, permanent bool) error {
	want := map[event.ExpectKind]string{event.None: "no events", event.Exists: "events"}[s.Expect.Kind]
	if s.Expect.Kind == event.Exact {
		want = "revision " + strconv.FormatUint(s.Expect.Revision, 10)
	}
	e := errs.New(errs.Conflict, "stream %s/%s is at revision %d, expected %s; reload the stream and retry", s.Topic, s.Key, actual, want)
	return conflictDetails(e, s, actual, permanent)
}

// errBaseChanged returns the error for a commit that depends on an event other than the stream's current head.
func errBaseChanged(s *event.Append, actual uint64) error {
	e := errs.New(errs.Conflict, "stream %s/%s was modified concurrently: its event at revision %d is not the one that this commit was based on; reload the stream and retry", s.Topic, s.Key, actual)
	return conflictDetails(e, s, actual, true)
}

// conflictDetails adds machine-readable details to a conflict. permanent sets the detail "lasting": no later attempt of
// the same commit can be accepted, which resolves an earlier attempt with an unknown outcome.
func conflictDetails(e *errs.Error, s *event.Append, actual uint64, permanent bool) *errs.Error {
	if e = e.With("topic", string(s.Topic)).With("key", string(s.Key)).With("actual_revision", strconv.FormatUint(actual, 10)); permanent {
		e = e.With("lasting", "true")
	}
	return e
}
