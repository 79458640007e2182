package shard

import (
	"bytes"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// model is a shard without a disk: a list of events that is searched linearly.
type model struct {
	events   []modelEvent
	commands []modelCommand
	window   uint64
	age      time.Duration
}

type modelEvent struct {
	topic, key, id string
	kind           string // the event's type
	bytes          []byte
	tags           []string
	revision       uint64
	begins         bool // starts its stream above revision 1
	time           int64
}

type modelCommand struct {
	commit  *event.Commit
	outcome event.Outcome
	time    int64
}

// order returns the indexes in c of a stored commit's streams. ok is false if the streams differ.
func (k *modelCommand) order(c *event.Commit) (streamIndexes []int, ok bool) {
	for i := range k.commit.Streams {
		was := &k.commit.Streams[i]
		streamIndexes = append(streamIndexes, slices.IndexFunc(c.Streams, func(s event.Append) bool {
			return bytes.Equal(s.Topic, was.Topic) && bytes.Equal(s.Key, was.Key)
		}))
	}
	return streamIndexes, len(streamIndexes) == len(c.Streams) && !slices.Contains(streamIndexes, -1)
}

func (m *model) last() uint64 { return uint64(len(m.events)) }

func (m *model) lastTime() int64 {
	if len(m.events) == 0 {
		return fixtureStart.UnixNano() // the time of the shard's settings
	}
	return m.events[len(m.events)-1].time
}

func (m *model) head(topic, key []byte) (h event.Head) {
	for i := range m.events {
		if e := &m.events[i]; e.topic == string(topic) && e.key == string(key) {
			h = event.Head{Revision: e.revision, Offset: uint64(i) + 1, Time: e.time}
		}
	}
	return h
}

// first returns the revision of a stream's first event, or 0 if it has none.
func (m *model) first(topic, key []byte) uint64 {
	for i := range m.events {
		if e := &m.events[i]; e.topic == string(topic) && e.key == string(key) {
			return e.revision
		}
	}
	return 0
}

// expectedFirstRevision returns the revision of an append's first event if its expectation is met, or 0 if any is possible.
func (m *model) expectedFirstRevision(s *event.Append) uint64 {
	switch {
	case s.Expect.Kind == event.Exact && s.Expect.Revision > 0:
		return s.Expect.Revision + 1
	case s.Expect.Kind == event.Exact, s.Expect.Kind == event.None:
		return m.first(s.Topic, s.Key)
	}
	return 0
}

// beginsAt reports whether an append could have written its first event at a revision.
func beginsAt(s *event.Append, revision uint64) bool {
	return s.FirstRevision == 0 || s.FirstRevision == revision
}

func (m *model) inWindow(offset uint64, at, now int64) bool {
	return m.last()-offset < m.window && max(now, m.lastTime())-at < int64(m.age)
}

// expected lists the permitted results of an append. It has several error codes only where the guarantees allow a
// choice.
type expected struct {
	outcome   event.Outcome
	codes     []errs.Code // permitted error codes; if empty, only the outcome is permitted
	duplicate bool
	actual    uint64 // the revision that a conflict must report
}

// validate returns the expected result of an append, and records the append if it is new.
func (m *model) validate(c *event.Commit, now time.Time) expected {
	at := now.UnixNano()
	if x, ok := m.command(c, at); ok {
		return x
	}
	if x, ok := m.findDuplicate(c, at); ok {
		return x
	}
	for i := range c.Streams {
		s := &c.Streams[i]
		if actual := m.head(s.Topic, s.Key).Revision; !s.Expect.Met(actual) {
			return expected{codes: []errs.Code{errs.Conflict}, actual: actual}
		}
	}
	return m.accept(c, at)
}

func (m *model) command(c *event.Commit, now int64) (expected, bool) {
	for _, k := range slices.Backward(m.commands) {
		order, hasGeneration := k.order(c)
		if len(c.CommandID) == 0 || !bytes.Equal(k.commit.CommandID, c.CommandID) || !hasGeneration && order[0] != 0 {
			continue
		}
		if !m.inWindow(k.outcome.Position.Offset, k.time, now) {
			return expected{}, false
		}
		if !hasGeneration || k.commit.Digest() != c.Reordered(order).Digest() {
			return expected{codes: []errs.Code{errs.Invalid}}, true
		}
		x := expected{outcome: k.outcome, duplicate: true}
		x.outcome.Streams = make([]event.StreamOutcome, len(order))
		for i, streamIndex := range order {
			x.outcome.Streams[streamIndex] = k.outcome.Streams[i]
			if !beginsAt(&c.Streams[streamIndex], k.outcome.Streams[i].FirstRevision) {
				return expected{codes: []errs.Code{errs.Invalid}}, true
			}
		}
		return x, true
	}
	return expected{}, false
}

// findDuplicate looks for the commit's events among the stored ones.
func (m *model) findDuplicate(c *event.Commit, now int64) (expected, bool) {
	x := expected{duplicate: true}
	taken, whole, atExpected := 0, true, false
	for i := range c.Streams {
		s := &c.Streams[i]
		var o event.StreamOutcome
		for j := range s.Events {
			offset, in := m.find(s, j, now)
			if in {
				taken++
			}
			if offset == 0 {
				whole = false
				continue
			}
			e := &m.events[offset-1]
			if first := m.expectedFirstRevision(s); first > 0 {
				atExpected = atExpected || e.revision == first+uint64(j)
			}
			whole = whole && bytes.Equal(e.bytes, s.Events[j].Bytes) && (j == 0 && beginsAt(s, e.revision) || j > 0 && e.revision == o.LastRevision+1)
			if j == 0 {
				o.FirstRevision, o.FirstOffset = e.revision, offset
			}
			o.LastRevision, o.LastOffset = e.revision, offset
		}
		x.outcome.Streams = append(x.outcome.Streams, o)
		x.outcome.Position.Offset = max(x.outcome.Position.Offset, o.LastOffset)
	}
	switch events := count(c); {
	case taken == events && whole:
		return x, true
	case taken > 0 && whole: // It straddles the edge of the window, so the older part may be forgotten.
		x.codes = []errs.Code{errs.Invalid}
		return x, true
	case taken > 0:
		return expected{codes: []errs.Code{errs.Invalid}}, true
	case whole && atExpected && len(c.Streams) == 1:
		return x, true
	case whole && atExpected: // the other streams' events may be forgotten
		x.codes = []errs.Code{errs.Conflict}
		x.actual = ^uint64(0)
		return x, true
	}
	return expected{}, false
}

func count(c *event.Commit) (n int) {
	for i := range c.Streams {
		n += len(c.Streams[i].Events)
	}
	return n
}

// find returns the offset of an event with the ID of an append's j-th event, or 0. It prefers the newest in the window,
// then the one at the expected revision, and then the newest.
func (m *model) find(s *event.Append, j int, now int64) (offset uint64, in bool) {
	atExpected, first := false, m.expectedFirstRevision(s)
	for i := range m.events {
		e := &m.events[i]
		if e.topic != string(s.Topic) || e.key != string(s.Key) || e.id != string(s.Events[j].ID) {
			continue
		}
		switch o := uint64(i) + 1; {
		case m.inWindow(o, e.time, now):
			return o, true
		case first > 0 && e.revision == first+uint64(j):
			offset, atExpected = o, true
		case !atExpected:
			offset = o
		}
	}
	return offset, false
}

func (m *model) accept(c *event.Commit, now int64) (x expected) {
	at := max(now, m.lastTime())
	for i := range c.Streams {
		s := &c.Streams[i]
		revision := m.head(s.Topic, s.Key).Revision
		if s.FirstRevision > 0 {
			revision = s.FirstRevision - 1
		}
		o := event.StreamOutcome{FirstRevision: revision + 1, FirstOffset: m.last() + 1}
		for j, e := range s.Events {
			revision++
			k := modelEvent{begins: j == 0 && s.FirstRevision > 0, topic: string(s.Topic), key: string(s.Key), id: string(e.ID), kind: string(e.Type), bytes: e.Bytes, revision: revision, time: at}
			var decoded eventwire.Event
			if eventwire.DecodeEvent(e.Bytes, &decoded) == nil {
				k.tags = decoded.Tags
			}
			m.events = append(m.events, k)
		}
		o.LastRevision, o.LastOffset = revision, m.last()
		x.outcome.Streams = append(x.outcome.Streams, o)
	}
	x.outcome.Position.Offset = m.last()
	if len(c.CommandID) > 0 {
		m.commands = append(m.commands, modelCommand{c, x.outcome, at})
	}
	return x
}

// read returns the payloads that a read must return.
func (m *model) read(spec event.ReadSpec, now time.Time) (payloads [][]byte) {
	var offsets []uint64
	for i := range m.events {
		if e, offset := &m.events[i], uint64(i)+1; m.inScope(spec, e) && m.pastPoint(spec, e, offset, now) {
			offsets = append(offsets, offset)
		}
	}
	if spec.Backwards {
		slices.Reverse(offsets)
	}
	for _, offset := range offsets {
		e := &m.events[offset-1]
		if !wanted(spec, e) {
			continue
		}
		payload := eventwire.AppendRecorded(nil, e.bytes, offset, e.revision, []byte(e.topic), []byte(e.key), e.time)
		if e.begins {
			payload = eventwire.AppendBegins(payload)
		}
		payloads = append(payloads, payload)
		if spec.Limit > 0 && uint64(len(payloads)) == spec.Limit {
			break
		}
	}
	return payloads
}

func (m *model) inScope(spec event.ReadSpec, e *modelEvent) bool {
	switch spec.Scope {
	case event.ScopeStream:
		return e.topic == string(spec.Topic) && e.key == string(spec.Key)
	case event.ScopeTopic:
		return e.topic == string(spec.Topic)
	}
	return true
}

func wanted(spec event.ReadSpec, e *modelEvent) bool {
	if !bytes.HasPrefix([]byte(e.key), spec.KeyPrefix) {
		return false
	}
	if spec.Where != nil && e.revision%3 != 0 {
		return false
	}
	if spec.Removals && e.kind == event.Tombstone {
		return true
	}
	for _, tag := range spec.Tags {
		if !slices.Contains(e.tags, string(tag)) {
			return false
		}
	}
	return len(spec.Types) == 0 || slices.ContainsFunc(spec.Types, func(t []byte) bool { return string(t) == e.kind })
}

// pastPoint reports whether an event is at or after the starting point, in the direction of the read.
func (m *model) pastPoint(spec event.ReadSpec, e *modelEvent, offset uint64, now time.Time) bool {
	at, here := uint64(0), offset
	switch p := spec.From; p.Kind {
	case event.Start:
		return !spec.Backwards
	case event.End:
		return spec.Backwards
	case event.Number:
		at = p.Number
		if spec.Scope == event.ScopeStream {
			here = e.revision
		}
	case event.AtPosition:
		if at = p.Position.Offset; !spec.Backwards {
			at++
		}
	case event.AtID:
		at = m.offsetOf(spec, string(p.ID))
	case event.AtTime, event.Ago:
		t := p.Time
		if p.Kind == event.Ago {
			t = now.Add(-p.Ago)
		}
		if spec.Backwards {
			return e.time <= t.UnixNano()
		}
		return e.time >= t.UnixNano()
	}
	if spec.Backwards {
		return here <= at
	}
	return here >= at
}

// offsetOf returns the offset of a stream's event with an ID, or 0 if there is none or more than one.
func (m *model) offsetOf(spec event.ReadSpec, id string) (offset uint64) {
	for i := range m.events {
		if e := &m.events[i]; m.inScope(spec, e) && e.id == id {
			if offset > 0 {
				return 0
			}
			offset = uint64(i) + 1
		}
	}
	return offset
}
