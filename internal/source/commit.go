package source

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// refusal is the payload of a tabledef.ChangeRefused event.
type refusal struct {
	Topic  string `json:"topic"`
	Key    string `json:"key"`
	Type   string `json:"type"`
	ID     string `json:"id,omitempty"`
	Bytes  int    `json:"bytes"`
	Reason string `json:"reason"`
}

// commitBuilder converts Writes into commits.
type commitBuilder struct {
	key string // key of the checkpoint stream
	// source is the default source attribute of events. fallbackTopic receives the placeholders for events whose topic
	// name is invalid.
	source, fallbackTopic string
	limits                limits.Limits
	caller                event.Caller
	// verbatim disables deduplication by event ID and content type defaults, because the events are already stored
	// upstream.
	verbatim bool
	// byLastEvent orders the streams of a commit by their last event instead of their first. Several streams can belong
	// to one Committed entity, whose last change must stay last.
	byLastEvent bool
	prefix      string // prefix of generated event IDs
	ids         uint64
}

// newCommitBuilder returns a builder for the checkpoint stream with the given key. writerID makes its generated event
// IDs unique.
func newCommitBuilder(key, source, fallbackTopic string, lim *limits.Limits, writerID string) *commitBuilder {
	b := &commitBuilder{key: key, source: source, fallbackTopic: fallbackTopic, limits: *lim, prefix: writerID + "-"}
	b.limits.CommitStreams = b.limits.CommitEvents // a transaction may change any number of rows
	b.caller = event.Caller{Subject: event.ServerSubject, Via: event.ViaSource + source}
	return b
}

// forBackedTopic configures the builder to write events exactly as Kafka stores them. Events get no default source, and
// the metadata limits are raised because a round trip through Kafka adds metadata.
func (b *commitBuilder) forBackedTopic() {
	b.source, b.verbatim = "", true
	b.limits.MetadataEntries += 8
	b.limits.MetadataBytes += 64 << 10
}

// forTables raises the metadata limits for the entries tabledef.MetadataColumnText and MetadataColumnTextBefore, which
// can be as large as the row.
func (b *commitBuilder) forTables() {
	b.limits.MetadataEntries += 2
	b.limits.MetadataBytes += b.limits.EventBytes
}

// newID returns a new event ID.
func (b *commitBuilder) newID() string {
	b.ids++
	var room [64]byte
	return string(strconv.AppendUint(append(room[:0], b.prefix...), b.ids, 36))
}

// checkpointID returns the ID of the checkpoint update in the write with the given serial number.
func (b *commitBuilder) checkpointID(serial uint64) []byte {
	return strconv.AppendUint(append(make([]byte, 0, 32), b.prefix...), serial, 36)
}

// chain returns the built commit of a write that is about to be submitted, with the condition of Write.follows.
func (b *commitBuilder) chain(w *Write) *event.Commit {
	c := w.Built.(*event.Commit)
	c.Streams[0].ExpectedID = nil
	if w.follows {
		c.Streams[0].ExpectedID = b.checkpointID(w.serial - 1)
	}
	return c
}

const (
	checkpointPatchType = "cursor.moved"
	checkpointFullType  = "cursor"
	contentTypeJSON     = "application/json"
)

// build returns the commit for w, which contains the checkpoint update, the table definitions and the events.
func (b *commitBuilder) build(w *Write) (*event.Commit, error) {
	moved := event.Event{ID: string(b.checkpointID(w.serial)), Type: checkpointPatchType, ContentType: contentTypeJSON, Data: w.Patch}
	var whole *event.State
	if w.Full != nil {
		whole = &event.State{Version: 1}
		whole.Type, whole.ContentType, whole.Data = checkpointFullType, contentTypeJSON, w.Full
	}
	c := event.NewSystem(event.Cursors, b.key, event.Expect{Kind: event.Exact, Revision: w.Expect}, &moved, whole)
	c.NotBefore = w.notBefore
	c.Caller = b.caller
	if err := b.addDefinitions(c, w.Tables); err != nil {
		return nil, err
	}
	for _, r := range w.records {
		c.With(coverage.NewCommit(r.key, r.Record))
	}
	if len(w.Events) == 0 {
		c.AlreadyStored = w.internal
		return c, nil
	}
	events, err := b.eventCommit(w.Events, w.RegenerateIDs)
	if err != nil {
		if events, err = b.eventCommit(b.replaceInvalid(w), w.RegenerateIDs); err != nil {
			return nil, err
		}
	}
	// Generated IDs are unique, and the checkpoint's revision prevents a repeated write, so the shard need not look
	// them up.
	c.AlreadyStored = b.verbatim || !slices.ContainsFunc(w.Events, func(e Event) bool { return e.ID != "" })
	b.addKeyLinks(c, w.Events)
	return b.addErasures(w, events, c.With(events)), nil
}

// addKeyLinks adds to c the links between the two streams of each key update.
func (b *commitBuilder) addKeyLinks(c *event.Commit, events []Event) {
	type link struct{ topic, key, other string }
	added := map[link]bool{}
	for i := range events {
		e := &events[i]
		if e.FormerKey == nil || *e.FormerKey == e.Key {
			continue
		}
		if max(len(e.Key), len(*e.FormerKey)) > b.limits.KeyBytes { // one stream has only a placeholder
			continue
		}
		for _, l := range []link{{e.Topic, *e.FormerKey, e.Key}, {e.Topic, e.Key, *e.FormerKey}} {
			if !added[l] {
				added[l] = true
				c.With(event.NewKeyLink(l.topic, l.key, l.other))
			}
		}
	}
}

// addErasures adds to c an erasure for each stream whose tombstone asks for the earlier events to be removed.
func (b *commitBuilder) addErasures(w *Write, events, c *event.Commit) *event.Commit {
	for i := range w.Events {
		e := &w.Events[i]
		if e.ErasedInput == "" {
			continue
		}
		for _, s := range events.Streams {
			last := &s.Events[len(s.Events)-1]
			if string(s.Topic) == e.Topic && string(s.Key) == e.Key && event.RemovesHistory(last.Bytes) {
				erasure := event.Erasure{Topic: e.Topic, Key: e.Key, First: 1, Tombstone: string(last.ID), Cause: event.CauseCopy}
				if input, known := event.InputOf(e.ID); known {
					erasure.Inputs = []event.ErasureInput{{Topic: e.ErasedInput, Shard: input.Shard}}
				}
				c.With(event.NewErasure(b.newID(), &erasure))
			}
		}
	}
	return c
}

// stream identifies a stream.
type stream struct{ topic, key string }

// eventCommit returns a commit that contains only the given events, grouped by stream and in their original order.
func (b *commitBuilder) eventCommit(all []Event, renamed bool) (*event.Commit, error) {
	r := newStreamBuffer(len(all))
	defer r.release()
	for i := range all {
		r.add(&all[i])
	}
	r.allocate()
	for i := range all {
		s := &r.streams[r.streamIndexes[i]]
		s.Events, s.ExtraMetadata = append(s.Events, b.event(&all[i], renamed)), append(s.ExtraMetadata, all[i].ExtraMetadata)
	}
	if b.byLastEvent {
		r.sortByLastEvent()
	}
	return event.New(&event.CommitSpec{AllowRecreate: true, Streams: r.streams}, &b.limits, b.newID)
}

// event converts a connector's event and fills in the defaults. If renamed is set, it replaces the ID with a generated
// one.
func (b *commitBuilder) event(e *Event, renamed bool) event.Event {
	built := event.Event{
		ID: e.ID, Source: cmp.Or(e.Source, b.source), Type: e.Type, SchemaVersion: e.SchemaVersion, ContentType: e.ContentType, Data: e.Data, Time: e.Time,
		Metadata: e.Metadata, Tags: e.Tags,
	}
	if renamed || e.ID == "" {
		built.ID = b.newID()
	}
	if e.ContentType == "" && len(e.Data) > 0 && !b.verbatim {
		built.ContentType = contentTypeJSON
	}
	return built
}

// replaceInvalid returns the events of w, with a placeholder in place of each event that cannot be written,
// even with a smaller payload.
func (b *commitBuilder) replaceInvalid(w *Write) []Event {
	all := make([]Event, len(w.Events))
	last := map[stream]int{}
	for i := range w.Events {
		last[stream{w.Events[i].Topic, w.Events[i].Key}] = i
	}
	for i, e := range w.Events {
		_, err := b.eventCommit([]Event{e}, w.RegenerateIDs)
		if err != nil && e.Shrink != nil {
			if smaller := e.Shrink(e.Data); smaller != nil {
				e.Data = smaller
				_, err = b.eventCommit([]Event{e}, w.RegenerateIDs)
			}
		}
		if err == nil && e.Type == event.Tombstone && last[stream{e.Topic, e.Key}] != i {
			err = errs.New(errs.Invalid, "the tombstone is followed by more events for its stream in the same commit")
		}
		if all[i] = e; err != nil {
			all[i] = b.placeholder(&e, err)
		}
	}
	return all
}

// maxRefusedText limits the length of each field that a placeholder copies from the refused event.
const maxRefusedText = 200

// placeholder returns the tabledef.ChangeRefused event that replaces e and records why it could not be written.
func (b *commitBuilder) placeholder(e *Event, reason error) Event {
	r := refusal{
		Topic: truncate(e.Topic, maxRefusedText), Key: truncate(e.Key, maxRefusedText), Type: truncate(e.Type, maxRefusedText), ID: truncate(e.ID, maxRefusedText), Bytes: len(e.Data),
		Reason: truncate(errs.As(reason).Message, 2*maxRefusedText),
	}
	if errs.As(reason).Details["limit"] == "event_bytes" {
		r.Reason = fmt.Sprintf("the data has %d bytes, exceeding the server setting limits.event_bytes of %d", len(e.Data), b.limits.EventBytes)
	}
	data, _ := json.Marshal(r)
	placeholder := Event{Topic: e.Topic, Key: e.Key, Type: tabledef.ChangeRefused, Data: data, Time: e.Time}
	if b.verbatim && len(e.ID) <= b.limits.IDBytes && utf8.ValidString(e.ID) {
		placeholder.ID, placeholder.Source = e.ID, e.Source // the appender is waiting for this ID
	}
	if event.CheckTopic(e.Topic) != nil || len(e.Topic) > b.limits.TopicBytes {
		placeholder.Topic = b.fallbackTopic
	}
	if len(e.Key) > b.limits.KeyBytes || !utf8.ValidString(e.Key) {
		sum := sha256.Sum256([]byte(e.Key))
		placeholder.Key = truncate(e.Key, maxRefusedText) + "~" + base64.RawURLEncoding.EncodeToString(sum[:9])
	}
	if _, err := b.eventCommit([]Event{placeholder}, false); err != nil { // a copied attribute is invalid
		placeholder.ID, placeholder.Source, placeholder.Time = "", "", time.Time{}
	}
	return placeholder
}

// truncate shortens text to at most limit bytes and drops invalid UTF-8 and NUL characters.
func truncate(text string, limit int) string {
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || r == 0 {
			return -1
		}
		return r
	}, text[:min(len(text), limit)])
}
