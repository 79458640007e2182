package shard

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// builder assembles a log entry from a batch of accepted commits, numbered as they will be in the log.
type builder struct {
	data    []byte
	prelude event.Prelude
	start   int
	flight  *flight
	// The state to restore if Raft rejects the entry.
	lastOffset uint64
	lastTime   int64
	answers    int // replies from this index on were validated against this entry
}

// recordOverhead is the size of a record's headers and numbers, which excludes the event's own bytes and names.
const roomBytes = 64

// include adds an accepted task to the entry. It proposes the entry first if it is full, and starts a new one if
// needed.
func (c *Core) include(b *builder, t *task) *builder {
	need := t.room()
	if b != nil && len(b.data)+need > c.cfg.Limits.EntryBytes {
		c.close(b)
		b = nil
	}
	if b == nil {
		b = c.open(need)
	}
	c.write(b, t)
	return b
}

func (t *task) room() int {
	n := 3*roomBytes + len(t.call.Commit.CommandID) + t.call.Commit.Bytes
	if t.call.Commit.State != nil {
		n += len(t.call.Commit.Streams[0].Topic) + len(t.call.Commit.Streams[0].Key)
	}
	for i := range t.call.Commit.Streams {
		s := &t.call.Commit.Streams[i]
		n += len(s.Events) * (len(s.Topic) + len(s.Key) + roomBytes)
		n += len(s.Beside) * 3 * (len(s.Topic) + len(s.Key) + roomBytes)
	}
	return n
}

func (c *Core) open(need int) *builder {
	for _, t := range c.queue[1:] {
		if need >= c.cfg.Limits.EntryBytes {
			break
		}
		need += t.room()
	}
	p := &c.proposed
	b := &builder{lastOffset: p.lastOffset, lastTime: p.lastTime, answers: len(c.answers), flight: &flight{index: c.rep.Next()}}
	p.lastTime = max(c.now.UnixNano(), p.lastTime)
	b.prelude = event.Prelude{Term: c.rep.Status().Term, FirstOffset: p.lastOffset + 1, Recorded: p.lastTime}
	b.data = make([]byte, 0, need+2*roomBytes)
	b.start = len(b.data)
	b.data = event.AppendPrelude(seglog.BeginRecord(b.data, byte(event.KindPrelude)), &b.prelude)
	return b
}

// write numbers a task's events and appends them to the entry.
func (c *Core) write(b *builder, t *task) {
	commit := t.call.Commit
	if t.command {
		c.writeCommand(b, commit)
	}
	if commit.State != nil {
		c.writeStates(b, commit, t.behind(0))
	}
	t.call.Outcome.Streams = slices.Grow(t.outcome1[:0], len(commit.Streams))
	b.flight.undo = slices.Grow(b.flight.undo, len(commit.Streams))
	n := 0
	for i := range commit.Streams {
		n += len(commit.Streams[i].Events)
		o := c.writeStream(b, t, i, head{id: t.ids[n-1], entry: b.flight.index}, i == len(commit.Streams)-1)
		t.call.Outcome.Streams = append(t.call.Outcome.Streams, o)
		t.call.Outcome.Position = c.position(o.LastOffset)
	}
	for _, h := range t.ids {
		c.proposed.ids[h] = b.flight.index
	}
	b.flight.ids = append(b.flight.ids, t.ids...)
	b.flight.tasks = append(b.flight.tasks, t)
}

func (c *Core) writeStream(b *builder, t *task, i int, h head, last bool) event.StreamOutcome {
	s := &t.call.Commit.Streams[i]
	p := &c.proposed
	revision := t.behind(i)
	o := event.StreamOutcome{FirstRevision: revision + 1, FirstOffset: p.lastOffset + 1}
	beside := s.Beside
	for j := range s.Events {
		revision++
		if len(beside) > 0 && beside[0].At == j {
			c.writeBeside(b, s, &beside[0], revision)
			beside = beside[1:]
		}
		p.lastOffset++
		c.noteSchemas(event.SchemasIn(s.Topic, s.Key, s.Events[j].ID))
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
		seglog.EndRecord(b.data, start, uint64(c.cfg.Number), b.flight.index)
	}
	b.prelude.Events += uint32(len(s.Events))
	h.revision, h.deleted = revision, s.Events[len(s.Events)-1].EndsStream()
	b.flight.undo = append(b.flight.undo, p.setHead(s.Topic, s.Key, h))
	o.LastRevision, o.LastOffset = revision, p.lastOffset
	return o
}

func (c *Core) writeCommand(b *builder, commit *event.Commit) {
	var room [1]uint32
	cmd := event.Command{Topic: commit.Streams[0].Topic, Key: commit.Streams[0].Key, ID: commit.CommandID, Digest: commit.Digest(), Events: room[:0]}
	for i := range commit.Streams {
		cmd.Events = append(cmd.Events, uint32(len(commit.Streams[i].Events)))
	}
	c.writeAnswered(b, &cmd, commit.Reply)
}

// writeCommandAndReply writes a command record, followed by its reply if it has one.
func (c *Core) writeAnswered(b *builder, cmd *event.Command, reply *event.Payload) {
	start := len(b.data)
	b.data = event.AppendCommand(seglog.BeginRecord(b.data, byte(event.KindCommand)), cmd)
	seglog.EndRecord(b.data, start, uint64(c.cfg.Number), b.flight.index)
	if reply == nil {
		return
	}
	start = len(b.data)
	b.data = event.AppendReply(seglog.BeginRecord(b.data, byte(event.KindReply)), reply)
	seglog.EndRecord(b.data, start, uint64(c.cfg.Number), b.flight.index)
}

// writeAttachments writes the command, reply and snapshot that are attached to a single event, ahead of that event.
func (c *Core) writeBeside(b *builder, s *event.Append, beside *event.Beside, revision uint64) {
	if len(beside.CommandID) > 0 {
		c.writeAnswered(b, &event.Command{Topic: s.Topic, Key: s.Key, ID: beside.CommandID, Digest: beside.Digest, Events: []uint32{1}}, beside.Reply)
	}
	if beside.State != nil && beside.Revision == revision {
		c.writeState(b, s, revision, beside.State)
	}
}

// writeStates writes the snapshots of the commit's first stream, either after each new event or only after the last.
// revision is the stream's revision before the commit.
func (c *Core) writeStates(b *builder, commit *event.Commit, revision uint64) {
	for i := range commit.EarlierStates {
		c.writeState(b, &commit.Streams[0], revision+uint64(i)+1, &commit.EarlierStates[i])
	}
	c.writeState(b, &commit.Streams[0], revision+uint64(len(commit.Streams[0].Events)), commit.State)
}

func (c *Core) writeState(b *builder, s *event.Append, revision uint64, state *event.State) {
	carried := event.Carried{Topic: s.Topic, Key: s.Key, Revision: revision, State: *state}
	start := len(b.data)
	b.data = event.AppendCarried(seglog.BeginRecord(b.data, byte(event.KindState)), &carried)
	seglog.EndRecord(b.data, start, uint64(c.cfg.Number), b.flight.index)
}

// propose finishes an entry and proposes it. If Raft rejects it, its effects are rolled back and its calls fail.
func (c *Core) close(b *builder) {
	if b == nil {
		return
	}
	head := event.AppendPrelude(b.data[:b.start+seglog.RecordHeader], &b.prelude)
	seglog.EndRecord(b.data[:len(head)], b.start, uint64(c.cfg.Number), b.flight.index)
	index, term, err := c.rep.Propose(b.data)
	if err != nil {
		c.proposed.rollback(b.flight)
		c.proposed.lastOffset, c.proposed.lastTime = b.lastOffset, b.lastTime
		for _, t := range b.flight.tasks {
			t.call.Outcome = event.Outcome{}
			c.fail(t, err)
		}
		for _, a := range c.answers[b.answers:] {
			a.fail(err)
			c.out.Done = append(c.out.Done, a.to)
		}
		c.answers = c.answers[:b.answers]
		return
	}
	b.flight.index, b.flight.term, b.flight.proposed = index, term, c.now
	c.flights = append(c.flights, b.flight)
	// Start writing the entry to disk before building the next one.
	c.ready()
}

// proposeSettings proposes the settings of a new shard. No append is validated until they are applied.
func (c *Core) begin() {
	s := event.Settings{
		Cluster: []byte(c.cfg.Cluster), Shard: c.cfg.Number, History: c.cfg.NewHistory(), SegmentBytes: c.cfg.Limits.SegmentBytes,
		IDWindowEvents: uint64(c.cfg.Limits.IDWindowEvents), IDWindow: c.cfg.Limits.IDWindow,
	}
	data := c.single(max(c.now.UnixNano(), c.lastTime), event.KindSettings, event.AppendSettings(nil, &s))
	if _, _, err := c.rep.Propose(data); err != nil {
		c.cfg.Logger.Warn("failed to propose the settings of a new shard; the next leader will retry", "error", err)
	}
}
