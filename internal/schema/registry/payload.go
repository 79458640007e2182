package registry

import (
	"bytes"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/schema"
)

const (
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
)

// message returns the Protobuf message type for an event type and version, or nil if no schema defines one.
func (e *snapshot) message(topic, typ []byte, version uint32) *schema.Message {
	if t := e.topics[string(topic)]; t != nil {
		if c := t.types[string(typ)]; c != nil {
			f, _ := c.versions[version].(messageForm)
			return f.Message
		}
	}
	return nil
}

// Data returns an event's Protobuf payload as JSON for expressions. It returns nil if the payload is not Protobuf or
// has no schema. The result is empty but not nil if the message cannot be converted; see eventwire.View.JSON.
func (b *Registry) Data(v *eventwire.View) []byte { return b.current().payloadJSON(v, true) }

func (e *snapshot) payloadJSON(v *eventwire.View, numbers bool) []byte {
	if !e.messages {
		return nil
	}
	version, contentType, data := eventwire.ViewPayload(v.Event)
	m := e.message(v.Topic, v.Type, version)
	if d := e.described[string(v.Topic)]; m == nil && d != nil && isProtobuf(string(contentType)) {
		m = d.message(string(v.Type))
	}
	if m == nil || jsondata.IsType(string(contentType)) {
		return nil
	}
	format, data := payloadFor(messageForm{m}, v.Type, string(contentType), data)
	if format != "" && !isProtobuf(format) {
		return nil
	}
	text, ok := m.JSON(data, numbers)
	switch {
	case ok:
		return text
	case format == "" && jsondata.Value(data) != nil: // JSON without a content type
		return nil
	case m.TooLarge(data):
		return []byte{}
	}
	return filter.Unconvertible(m.JSONFailureReason(data))
}

// AsJSON returns a recorded event with its Protobuf payload converted to JSON. An event without a Protobuf schema is
// returned unchanged.
func (b *Registry) AsJSON(recorded []byte) []byte {
	var v eventwire.View
	if !b.current().messages || eventwire.ViewRecorded(recorded, &v) != nil {
		return recorded
	}
	var text []byte
	if err := errs.Guard(func() error { text = b.current().payloadJSON(&v, false); return nil }); err != nil {
		b.logger.Error("failed to convert an event to JSON; returning it as Protobuf",
			"topic", string(v.Topic), "offset", v.Offset, "error", err)
	}
	if len(text) == 0 {
		return recorded
	}
	return rewritten(recorded, &v, func(e *eventwire.Event) { e.Data, e.ContentType = text, typeJSON })
}

// rewritten re-encodes a recorded event after applying change to it.
func rewritten(recorded []byte, v *eventwire.View, change func(*eventwire.Event)) []byte {
	var e eventwire.Event
	if eventwire.AliasEvent(v.Event, &e) != nil {
		return recorded
	}
	change(&e)
	return recordedAs(v, &e)
}

// recordedAs encodes e with the position, recorded time and caller of v.
func recordedAs(v *eventwire.View, e *eventwire.Event) []byte {
	made := eventwire.AppendEvent(nil, e)
	out := eventwire.AppendRecorded(nil, made, v.Offset, v.Revision, v.Topic, v.Key, v.Recorded)
	if v.Begins {
		out = eventwire.AppendBegins(out)
	}
	if v.EndsCommit {
		out = eventwire.AppendEndsCommit(out)
	}
	return eventwire.AppendCaller(out, v.Caller())
}

// Encode converts the JSON payloads of a commit to Protobuf where their schema requires it. It modifies c, which must
// not be shared yet. A payload that cannot be converted is left unchanged and later fails validation.
func (b *Registry) Encode(c *event.Commit) {
	e := b.current()
	if !e.messages {
		return
	}
	for i := range c.Streams {
		s := &c.Streams[i]
		if e.topics[string(s.Topic)] == nil {
			continue
		}
		for j := range s.Events {
			p := &s.Events[j]
			version, contentType, data := eventwire.ViewPayload(p.Bytes)
			if m := e.message(s.Topic, p.Type, version); m != nil && isObject(string(contentType), data) {
				c.Bytes += encode(p, m, data)
			}
		}
	}
}

// EncodeData is like Encode for a single event produced on this node, for example by a derived topic.
func (b *Registry) EncodeData(topic, typ string, version uint32, contentType string, data []byte) (string, []byte) {
	m := b.current().message([]byte(topic), []byte(typ), version)
	if m == nil || !isObject(contentType, data) {
		return contentType, data
	}
	made, wrong := m.FromJSON(data)
	if wrong != nil {
		return contentType, data
	}
	return typeProtobuf, made
}

// isObject reports whether data may be a JSON object. A Protobuf message starts with the same byte only if its field 15
// is a group.
func isObject(contentType string, data []byte) bool {
	return (contentType == "" || jsondata.IsType(contentType)) && bytes.HasPrefix(bytes.TrimSpace(data), []byte("{"))
}

// encode replaces an event's JSON payload with the Protobuf encoding and returns the change in size.
func encode(p *event.Prepared, m *schema.Message, text []byte) (grown int) {
	data, wrong := m.FromJSON(text)
	var e eventwire.Event
	if wrong != nil || eventwire.AliasEvent(p.Bytes, &e) != nil {
		return 0
	}
	e.Data, e.ContentType = data, typeProtobuf
	made := eventwire.AppendEvent(nil, &e)
	grown = len(made) - len(p.Bytes)
	p.Bytes = made
	p.ID, p.Type, _ = eventwire.ViewEvent(made)
	return grown
}
