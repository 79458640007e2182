package shard

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// builder assembles a log entry from a batch of accepted commits, numbered as they will be in the log.
type builder struct {
	shard    uint64        // the shard number, which record checksums cover
	data     []byte        // the encoded entry so far
	prelude  event.Prelude // the entry's first record, which is rewritten when the entry is complete
	start    int           // position of the prelude in data
	proposal *proposal     // tracks the entry once it is proposed
	// The state to restore if Raft rejects the entry.
	lastOffset uint64
	lastTime   int64
	firstReply int // replies from this index on were validated against this entry
}

// builders holds the builders of proposed entries. Their buffers can be reused, because Raft copies a proposal.
var builders = sync.Pool{New: func() any { return new(builder) }}

// release returns the builder to the pool.
func (b *builder) release() {
	*b = builder{data: b.data[:0]}
	builders.Put(b)
}

// recordOverhead is the size of a record's headers and numbers, which excludes the event's own bytes and names.
const recordOverhead = 64

// addToEntry adds an accepted task to the entry that b is building, and returns the builder for the next task. It
// proposes the entry first if the task does not fit or must be recorded later, and starts a new entry if there is none.
func (c *Core) addToEntry(b *builder, t *task) *builder {
	need, notBefore := t.encodedSize(), c.notBefore(t)
	if b != nil && (len(b.data)+need > c.cfg.Limits.EntryBytes || b.prelude.Recorded < notBefore) {
		c.propose(b)
		b = nil
	}
	if b == nil {
		b = c.newBuilder(need, notBefore)
	}
	c.write(b, t)
	return b
}

// notBefore returns the earliest recorded time for a task. It ignores a cause that is so far in the future that its
// shard's clock must have jumped, because the jump would otherwise spread to this shard.
func (c *Core) notBefore(t *task) int64 {
	if at := t.call.Commit.NotBefore; at-c.now.UnixNano() <= int64(clockJumpThreshold) {
		return at
	}
	return 0
}

// encodedSize returns an estimate of the bytes that the task's records take in an entry, erring on the high side.
func (t *task) encodedSize() int {
	n := 3*recordOverhead + len(t.call.Commit.CommandID) + t.call.Commit.Bytes + t.callerBytes + t.claimBytes()
	for i := range t.call.Commit.Streams {
		s := &t.call.Commit.Streams[i]
		n += len(s.Events) * (len(s.Topic) + len(s.Key) + recordOverhead)
		if s.State != nil {
			n += len(s.Topic) + len(s.Key) + len(s.State.Type) + len(s.State.ContentType) + recordOverhead
		}
		n += len(s.Decisions) * 3 * (len(s.Topic) + len(s.Key) + recordOverhead)
	}
	return n
}

// newBuilder starts the next entry. need is the encoded size of its first task; the buffer also has room for the queued
// tasks that are likely to follow.
func (c *Core) newBuilder(need int, notBefore int64) *builder {
	tasks, ids := 1, len(c.queue[0].ids)
	for _, t := range c.queue[1:] {
		if need >= c.cfg.Limits.EntryBytes {
			break
		}
		need, tasks, ids = need+t.encodedSize(), tasks+1, ids+len(t.ids)
	}
	f := &proposal{index: c.rep.Next(), tasks: make([]*task, 0, tasks), undo: make([]pendingUndo, 0, tasks), ids: make([]uint64, 0, ids)}
	p := &c.proposed
	b := builders.Get().(*builder)
	*b = builder{data: b.data, shard: uint64(c.cfg.Number), lastOffset: p.lastOffset, lastTime: p.lastTime, firstReply: len(c.confirms.replies), proposal: f}
	p.lastTime = max(c.now.UnixNano(), p.lastTime, notBefore)
	b.prelude = event.Prelude{Term: c.rep.Status().Term, FirstOffset: p.lastOffset + 1, Recorded: p.lastTime}
	b.data = slices.Grow(b.data, need+2*recordOverhead)
	b.start = len(b.data)
	b.data = event.AppendPrelude(seglog.BeginRecord(b.data, byte(event.KindPrelude)), &b.prelude)
	return b
}

// write assigns offsets and revisions to a task's events and appends its records to the entry. It sets the call's
// outcome, which is delivered once the entry commits.
func (c *Core) write(b *builder, t *task) {
	commit := t.call.Commit
	if t.command {
		b.writeCommand(commit)
	}
	if commit.Transaction != nil {
		b.writeTransaction(t, c.proposed.lastOffset)
	}
	for i := range commit.Streams {
		if s := &commit.Streams[i]; s.State != nil {
			b.writeStates(s, t.baseRevision(i))
		}
	}
	t.call.Outcome.Streams = slices.Grow(t.outcome1[:0], len(commit.Streams))
	b.proposal.undo = slices.Grow(b.proposal.undo, len(commit.Streams))
	n := 0
	for i := range commit.Streams {
		if recent := c.proposed.recent; recent != nil {
			recent.add(&commit.Streams[i], t.ids[n:])
		}
		n += len(commit.Streams[i].Events)
		last := i == len(commit.Streams)-1 && t.claimEvents == 0
		o := c.writeStream(b, t, i, pendingHead{id: t.ids[n-1], entry: b.proposal.index}, last)
		t.call.Outcome.Streams = append(t.call.Outcome.Streams, o)
		if commit.Transaction == nil || !commit.Streams[i].HoldsActions() {
			t.call.Outcome.Position = c.position(o.LastOffset)
		}
	}
	c.writeClaims(b, t)
	for _, h := range t.ids {
		c.proposed.ids.add(h)
	}
	b.proposal.ids = append(b.proposal.ids, t.ids...)
	b.proposal.tasks = append(b.proposal.tasks, t)
}

// writeStream appends the events of a task's i-th stream to the entry, and returns their revisions and offsets. It
// completes h and records it as the stream's pending head. last is set for the commit's last stream.
func (c *Core) writeStream(b *builder, t *task, i int, h pendingHead, last bool) event.StreamOutcome {
	s := &t.call.Commit.Streams[i]
	p := &c.proposed
	revision := t.baseRevision(i)
	o := event.StreamOutcome{FirstRevision: revision + 1, FirstOffset: p.lastOffset + 1}
	attached := s.Decisions
	caller := t.callerOf(s)
	for j := range s.Events {
		revision++
		if len(attached) > 0 && attached[0].EventIndex == j {
			b.writeAttachments(s, &attached[0], revision)
			attached = attached[1:]
		}
		p.lastOffset++
		c.recordSchemaVersion(event.SchemaChangeVersion(s.Topic, s.Key, s.Events[j].ID))
		kind := byte(event.KindEvent)
		if last && j == len(s.Events)-1 {
			kind |= byte(event.EndOfCommit)
		}
		start := len(b.data)
		b.data = seglog.BeginRecord(b.data, kind)
		b.data = eventwire.AppendRecorded(b.data, s.Events[j].Bytes, p.lastOffset, revision, s.Topic, s.Key, b.prelude.Recorded)
		if j == 0 && revision > 1 && t.ends[i].revision == 0 {
			b.data = eventwire.AppendBegins(b.data)
		}
		b.data = eventwire.AppendCaller(b.data, caller)
		seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
	}
	b.prelude.Events += uint32(len(s.Events))
	h.revision, h.deleted = revision, s.Events[len(s.Events)-1].EndsStream()
	b.proposal.undo = append(b.proposal.undo, p.setHead(s.Topic, s.Key, h))
	o.LastRevision, o.LastOffset = revision, p.lastOffset
	return o
}

// writeCommand writes the record for a commit's command ID and, if there is one, its reply. The record does not cover a
// decision's actions, which follow its events, because compaction may delete them within the deduplication window.
func (b *builder) writeCommand(commit *event.Commit) {
	var buf [1]uint32
	cmd := event.Command{Topic: commit.Streams[0].Topic, Key: commit.Streams[0].Key, ID: commit.CommandID, Digest: commit.Digest(), Events: buf[:0]}
	for i := range commit.Streams {
		if i > 0 && commit.Streams[i].HoldsActions() {
			break
		}
		cmd.Events = append(cmd.Events, uint32(len(commit.Streams[i].Events)))
	}
	b.writeCommandAndReply(&cmd, commit.Reply)
}

// writeCommandAndReply writes a command record, followed by its reply if it has one.
func (b *builder) writeCommandAndReply(cmd *event.Command, reply *event.Payload) {
	start := len(b.data)
	b.data = event.AppendCommand(seglog.BeginRecord(b.data, byte(event.KindCommand)), cmd)
	seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
	if reply == nil {
		return
	}
	start = len(b.data)
	b.data = event.AppendReply(seglog.BeginRecord(b.data, byte(event.KindReply)), reply)
	seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
}

// writeAttachments writes the command, reply and snapshot that are attached to a single event, ahead of that event.
func (b *builder) writeAttachments(s *event.Append, attached *event.DecisionData, revision uint64) {
	if len(attached.CommandID) > 0 {
		b.writeCommandAndReply(&event.Command{Topic: s.Topic, Key: s.Key, ID: attached.CommandID, Digest: attached.Digest, Events: []uint32{1}}, attached.Reply)
	}
	if attached.State != nil && attached.Revision == revision {
		b.writeState(s, revision, attached.State)
	}
}

// writeStates writes the snapshots of a stream, either after each new event or only after the last.
// revision is the stream's revision before the commit.
func (b *builder) writeStates(s *event.Append, revision uint64) {
	for i := range s.EarlierStates {
		b.writeState(s, revision+uint64(i)+1, &s.EarlierStates[i])
	}
	b.writeState(s, revision+uint64(len(s.Events)), s.State)
}

// writeState writes a record with the entity snapshot of stream s at a revision.
func (b *builder) writeState(s *event.Append, revision uint64, state *event.State) {
	snapshots := event.SnapshotRecord{Topic: s.Topic, Key: s.Key, Revision: revision, State: *state}
	start := len(b.data)
	b.data = event.AppendSnapshot(seglog.BeginRecord(b.data, byte(event.KindState)), &snapshots)
	seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
}

// propose finishes an entry and proposes it. If Raft rejects it, its effects are rolled back and its calls fail.
func (c *Core) propose(b *builder) {
	if b == nil {
		return
	}
	defer b.release()
	head := event.AppendPrelude(b.data[:b.start+seglog.RecordHeader], &b.prelude)
	seglog.EndRecord(b.data[:len(head)], b.start, b.shard, b.proposal.index)
	index, term, err := c.rep.Propose(b.data)
	if err != nil {
		c.proposed.rollback(b.proposal, b.lastOffset, b.lastTime)
		for _, t := range b.proposal.tasks {
			t.call.Outcome = event.Outcome{}
			c.fail(t, err)
		}
		c.confirms.failReplies(b.firstReply, err)
		return
	}
	b.proposal.index, b.proposal.term, b.proposal.proposedAt = index, term, c.now
	c.inFlight = append(c.inFlight, b.proposal)
	// Start writing the entry to disk before building the next one.
	c.ready()
}

// proposeSettings proposes the first record of a new shard: its event.Settings, which fix the history ID, the segment
// size and the deduplication window for all replicas. No append is validated until they are applied.
func (c *Core) proposeSettings() {
	s := event.Settings{
		Cluster: []byte(c.cfg.Cluster), Shard: c.cfg.Number, History: c.cfg.NewHistory(), SegmentBytes: c.cfg.Limits.SegmentBytes,
		IDWindowEvents: uint64(c.cfg.Limits.IDWindowEvents), IDWindow: c.cfg.Limits.IDWindow,
	}
	data := c.singleRecordEntry(max(c.now.UnixNano(), c.lastTime), event.KindSettings, event.AppendSettings(nil, &s))
	if _, _, err := c.rep.Propose(data); err != nil {
		c.cfg.Logger.Warn("failed to propose the settings of a new shard; the next leader will retry", "error", err)
	}
}
