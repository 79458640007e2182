package shard

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// findCommand finds the newest commit with the task's command ID. The ID was indexed under that commit's first stream,
// which may be any of the task's streams, because a retry may list them in another order.
func (r *resolver) findCommand(t *task) error {
	streams := t.call.Commit.Streams
	scopes := t.ids[len(t.ids)-len(streams):]
	for i := range streams {
		var buf [4]uint64
		offsets, err := r.candidates(scopes[i], t.sealedOnly, buf[:0])
		if err != nil {
			return err
		}
		for _, offset := range offsets {
			t.checked = append(t.checked, offset)
			found, err := r.command(offset)
			if err != nil {
				return err
			}
			if found != nil && !r.removed.load().isDropped(found.Topic, offset) && isIn(&streams[i], found.Topic, found.Key) && bytes.Equal(found.ID, t.call.Commit.CommandID) {
				t.compare(found, i == 0)
			}
		}
	}
	return nil
}

// isIn reports whether s appends to the stream with the given topic and key.
func isIn(s *event.Append, topic, key []byte) bool {
	return bytes.Equal(s.Topic, topic) && bytes.Equal(s.Key, key)
}

// compare records found, a stored commit with the task's command ID, as the task's prior outcome, unless a newer one is
// known. sameScope is set if both have the same first stream. Otherwise they are the same command only if they have the
// same set of streams.
func (t *task) compare(found *storedCommand, sameScope bool) {
	order := t.orderOf(found.streams)
	if order == nil && !sameScope || t.prior != nil && t.prior.Position.Offset >= found.outcome.Position.Offset {
		return
	}
	t.prior, t.priorTime, t.priorDigest, t.priorSame = &found.outcome, found.at, found.Digest, false
	commit := t.call.Commit
	if order == nil {
		if commit.Request != nil { // only the command counts, since another decision on it may have other actions
			t.priorSame = found.Digest == *commit.Request
			found.outcome.Streams = append(found.outcome.Streams[:1], make([]event.StreamOutcome, len(commit.Streams)-1)...)
		}
		return
	}
	if !slices.IsSorted(order) {
		commit = commit.Reordered(order)
		was := found.outcome.Streams
		found.outcome.Streams = make([]event.StreamOutcome, len(was))
		for i, streamIndex := range order {
			found.outcome.Streams[streamIndex] = was[i]
		}
	}
	t.priorSame = found.Digest == commit.Digest() || found.sameContent(commit)
}

// sameContent reports whether the stored events have the same content as a commit. Digests alone would distinguish
// equivalent encodings, such as JSON with a byte-order mark, which is now stripped before storing.
func (s *storedCommand) sameContent(c *event.Commit) bool {
	events := s.events
	s.events = nil // they keep the whole entry in memory
	if c.Request != nil {
		return false
	}
	for i := range c.Streams {
		own := c.Streams[i].Events
		if len(own) != int(s.Events[i]) {
			return false
		}
		for j := range own {
			if !event.SameContent(events[j], own[j].Bytes) {
				return false
			}
		}
		events = events[len(own):]
	}
	return true
}

// orderOf maps each of a stored commit's streams to its index among the task's streams. It returns nil if the sets
// differ.
func (t *task) orderOf(streams []string) []int {
	requested := t.call.Commit.Streams
	if len(requested) != len(streams) {
		return nil
	}
	streamIndexes := make(map[string]int, len(requested))
	for i := range requested {
		streamIndexes[string(streamKey(nil, requested[i].Topic, requested[i].Key))] = i
	}
	order := make([]int, len(streams))
	for i, name := range streams {
		streamIndex, ok := streamIndexes[name]
		if !ok {
			return nil
		}
		order[i] = streamIndex
	}
	return order
}

// storedCommand is a command read from the log, with the outcome of its commit.
type storedCommand struct {
	event.Command
	outcome event.Outcome
	at      int64    // recorded time
	streams []string // stream keys, in commit order
	events  [][]byte // events of all streams
}

// command reads the command record that precedes the event at an offset. It returns nil if the event was removed, or if
// it does not start a command's commit because another ID had the same hash.
func (r *resolver) command(offset uint64) (*storedCommand, error) {
	loc, err := r.ix.Locate(offset)
	if isRemovedError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	es, err := r.log.Entries(loc.Entry, loc.Entry+1, 1)
	if err != nil {
		return nil, err
	}
	walk := seglog.WalkRecords(es[0].Data)
	var cmd *event.Command
	var reply *event.Payload
	for walk.Next() {
		switch event.Kind(walk.Kind()).Base() {
		case event.KindCommand:
			c, err := event.DecodeCommand(walk.Payload())
			if err != nil {
				return nil, err
			}
			cmd = &c
		case event.KindReply:
			p, err := event.DecodeReply(walk.Payload())
			if err != nil {
				return nil, err
			}
			p.Data = bytes.Clone(p.Data) // do not retain the whole entry
			reply = &p
		case event.KindEvent:
			if walk.Off() >= loc.Off {
				return r.outcome(cmd, reply, &walk)
			}
			cmd, reply = nil, nil
		}
	}
	return nil, walk.Err()
}

// outcome reconstructs a command's original outcome from the events that follow its record.
func (r *resolver) outcome(cmd *event.Command, reply *event.Payload, walk *seglog.Records) (*storedCommand, error) {
	if cmd == nil {
		return nil, nil
	}
	var v eventwire.View
	found := storedCommand{Command: *cmd, outcome: event.Outcome{Reply: reply}}
	if removals := r.removed.load(); reply != nil && len(removals.hidden) > 0 {
		defer func() {
			for _, s := range found.outcome.Streams {
				// The reply is removed together with any of its events.
				if removals.isRemoved(s.FirstOffset) || removals.isRemoved(s.LastOffset) {
					found.outcome.Reply = nil
				}
			}
		}()
	}
	for i, count := range cmd.Events {
		var so event.StreamOutcome
		for j := range count {
			if i+int(j) > 0 && !walk.Next() {
				return nil, walk.Err()
			}
			if err := eventwire.ViewRecorded(walk.Payload(), &v); err != nil {
				return nil, err
			}
			found.events = append(found.events, v.Event)
			if j == 0 {
				so.FirstRevision, so.FirstOffset = v.Revision, v.Offset
			}
			so.LastRevision, so.LastOffset = v.Revision, v.Offset
		}
		found.outcome.Streams = append(found.outcome.Streams, so)
		found.outcome.Position.Offset = so.LastOffset
		found.streams = append(found.streams, string(streamKey(nil, v.Topic, v.Key)))
	}
	found.at = v.Recorded
	return &found, nil
}
