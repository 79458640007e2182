package source

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// Refused is the type of the event that stands for one that could not be written.
const Refused = "gesta.refused"

// refusal is its data.
type refusal struct {
	Topic  string `json:"topic"`
	Key    string `json:"key"`
	Type   string `json:"type"`
	ID     string `json:"id,omitempty"`
	Bytes  int    `json:"bytes"`
	Reason string `json:"reason"`
}

// builder makes commits of writes.
type builder struct {
	key string // of the cursor's stream
	// source is what events name as theirs, and instead the topic of those whose own cannot be one.
	source, instead string
	lim             limits.Limits
	// stands: the events are written whatever ids they have, since they stand elsewhere.
	stands bool
	prefix string // of the ids that it gives
	ids    uint64
}

func newBuilder(key, source, instead string, lim *limits.Limits, me string) *builder {
	b := &builder{key: key, source: source, instead: instead, lim: *lim, prefix: me + "-"}
	b.lim.CommitStreams = b.lim.CommitEvents // a transaction changes as many rows as it likes
	return b
}

// witness has the builder write events as they stand in the system that has their truth: without a source of their own they have none, and
// what comes from here and back is somewhat larger.
func (b *builder) witness() {
	b.source, b.stands = "", true
	b.lim.MetadataEntries += 8
	b.lim.MetadataBytes += 64 << 10
}

func (b *builder) newID() string {
	b.ids++
	return b.prefix + strconv.FormatUint(b.ids, 36)
}

const (
	cursorMoved = "cursor.moved"
	cursorWhole = "cursor"
	asJSON      = "application/json"
)

// build makes the commit of a write: the change of the cursor, and the events.
func (b *builder) build(w *Write) (*event.Commit, error) {
	moved := event.Event{ID: b.newID(), Type: cursorMoved, ContentType: asJSON, Data: w.Moved}
	var whole *event.State
	if w.Whole != nil {
		whole = &event.State{Version: 1}
		whole.Type, whole.ContentType, whole.Data = cursorWhole, asJSON, w.Whole
	}
	c := event.NewSystem(event.Cursors, b.key, event.Expect{Kind: event.Exact, Revision: w.Expect}, &moved, whole)
	if len(w.Events) == 0 {
		return c, nil
	}
	facts, err := b.facts(w.Events, w.Renamed)
	if err != nil {
		if facts, err = b.facts(b.refuse(w), w.Renamed); err != nil {
			return nil, err
		}
	}
	c.Stands = b.stands
	return b.removals(w, facts, c.With(facts)), nil
}

// removals notes which streams are to lose the events that they had.
func (b *builder) removals(w *Write, facts, c *event.Commit) *event.Commit {
	for i := range w.Events {
		e := &w.Events[i]
		if !e.Removes {
			continue
		}
		for _, s := range facts.Streams {
			last := &s.Events[len(s.Events)-1]
			if string(s.Topic) == e.Topic && string(s.Key) == e.Key && event.RemovesHistory(last.Bytes) {
				c.With(event.NewErasure(b.newID(), &event.Erasure{Topic: e.Topic, Key: e.Key, First: 1, Tombstone: string(last.ID)}))
			}
		}
	}
	return c
}

type stream struct{ topic, key string }

// facts makes a commit of events alone, each in its stream, in their order.
func (b *builder) facts(all []Event, renamed bool) (*event.Commit, error) {
	r := roomFor(len(all))
	defer r.giveBack()
	for i := range all {
		r.place(&all[i])
	}
	r.divide()
	for i := range all {
		s := &r.streams[r.at[i]]
		s.Events, s.Further = append(s.Events, b.event(&all[i], renamed)), append(s.Further, all[i].Further)
	}
	return event.New(&event.CommitSpec{NewLife: true, Streams: r.streams}, &b.lim, b.newID)
}

func (b *builder) event(e *Event, renamed bool) event.Event {
	made := event.Event{
		ID: e.ID, Source: cmp.Or(e.Source, b.source), Type: e.Type, SchemaVersion: e.SchemaVersion, ContentType: e.ContentType, Data: e.Data, Time: e.Time,
		Metadata: e.Metadata, Tags: e.Tags,
	}
	if renamed || e.ID == "" {
		made.ID = b.newID()
	}
	if e.ContentType == "" && len(e.Data) > 0 && !b.stands {
		made.ContentType = asJSON
	}
	return made
}

// refuse gives the events of a write, and in the place of each that cannot be written one that says so.
func (b *builder) refuse(w *Write) []Event {
	all := make([]Event, len(w.Events))
	last := map[stream]int{}
	for i := range w.Events {
		last[stream{w.Events[i].Topic, w.Events[i].Key}] = i
	}
	for i, e := range w.Events {
		_, err := b.facts([]Event{e}, w.Renamed)
		if err == nil && e.Type == event.Tombstone && last[stream{e.Topic, e.Key}] != i {
			err = errs.New(errs.Invalid, "the tombstone is followed by more events for its stream in the same commit")
		}
		if all[i] = e; err != nil {
			all[i] = b.refused(&e, err)
		}
	}
	return all
}

// refusedText bounds what an event that was refused repeats of itself.
const refusedText = 200

func (b *builder) refused(e *Event, why error) Event {
	r := refusal{
		Topic: cut(e.Topic, refusedText), Key: cut(e.Key, refusedText), Type: cut(e.Type, refusedText), ID: cut(e.ID, refusedText), Bytes: len(e.Data),
		Reason: cut(errs.As(why).Message, 2*refusedText),
	}
	data, _ := json.Marshal(r)
	said := Event{Topic: e.Topic, Key: e.Key, Type: Refused, Data: data, Time: e.Time}
	if b.stands && len(e.ID) <= b.lim.IDBytes && utf8.ValidString(e.ID) {
		said.ID, said.Source = e.ID, e.Source // whoever has appended it waits for that
	}
	if event.CheckTopic(e.Topic) != nil || len(e.Topic) > b.lim.TopicBytes {
		said.Topic = b.instead
	}
	if len(e.Key) > b.lim.KeyBytes || !utf8.ValidString(e.Key) {
		sum := sha256.Sum256([]byte(e.Key))
		said.Key = cut(e.Key, refusedText) + "~" + base64.RawURLEncoding.EncodeToString(sum[:9])
	}
	if _, err := b.facts([]Event{said}, false); err != nil { // what it has of the event is at fault
		said.ID, said.Source, said.Time = "", "", time.Time{}
	}
	return said
}

// cut shortens a text, and leaves out what is no UTF-8.
func cut(text string, most int) string {
	if len(text) > most {
		text = text[:most]
	}
	valid := make([]byte, 0, len(text))
	for _, r := range text {
		if r != utf8.RuneError && r != 0 {
			valid = utf8.AppendRune(valid, r)
		}
	}
	return string(valid)
}
