package registry

import (
	"bytes"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

const (
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
)

// message finds the Protobuf message that the data of events are; nil: no schema says that they are one.
func (e *edition) message(topic, typ []byte, version uint32) *schema.Message {
	if t := e.topics[string(topic)]; t != nil {
		if c := t.types[string(typ)]; c != nil {
			f, _ := c.versions[version].(asMessage)
			return f.Message
		}
	}
	return nil
}

// Data gives an event's data as JSON for expressions, where they are a Protobuf message; nil: they are none, or no
// schema describes it.
// The result is empty but not nil if the message is too large to convert.
func (b *Book) Data(v *eventwire.View) []byte { return b.current().text(v, true) }

func (e *edition) text(v *eventwire.View, numbers bool) []byte {
	if !e.messages {
		return nil
	}
	version, contentType, data := eventwire.ViewPayload(v.Event)
	if len(contentType) > 0 && !isProtobuf(string(contentType)) {
		return nil
	}
	m := e.message(v.Topic, v.Type, version)
	if m == nil {
		return nil
	}
	text, ok := m.JSON(data, numbers)
	if !ok && m.TooLarge(data) {
		return []byte{} // see eventwire.View.JSON
	}
	return text
}

// AsJSON gives a recorded event with its data as JSON, where they are a Protobuf message that a schema describes. Any
// other is given as it is.
func (b *Book) AsJSON(recorded []byte) []byte {
	var v eventwire.View
	if !b.current().messages || eventwire.ViewRecorded(recorded, &v) != nil {
		return recorded
	}
	var text []byte
	if err := errs.Guard(func() error { text = b.current().text(&v, false); return nil }); err != nil {
		b.logger.Error("failed to convert an event to JSON; returning it as Protobuf",
			"topic", string(v.Topic), "offset", v.Offset, "error", err)
	}
	if len(text) == 0 {
		return recorded
	}
	return rewritten(recorded, &v, func(e *eventwire.Event) { e.Data, e.ContentType = text, typeJSON })
}

// rewritten encodes a recorded event with another payload.
func rewritten(recorded []byte, v *eventwire.View, change func(*eventwire.Event)) []byte {
	var e eventwire.Event
	if eventwire.AliasEvent(v.Event, &e) != nil {
		return recorded
	}
	change(&e)
	return recordedAs(v, &e)
}

// recordedAs encodes an event with the place and time of a recorded one.
func recordedAs(v *eventwire.View, e *eventwire.Event) []byte {
	made := eventwire.AppendEvent(nil, e)
	out := eventwire.AppendRecorded(nil, made, v.Offset, v.Revision, v.Topic, v.Key, v.Recorded)
	if v.Begins {
		out = eventwire.AppendBegins(out)
	}
	return out
}

// Encode makes Protobuf messages of the JSON in a commit that nobody else has yet, where a schema describes one. What
// cannot be one stays, and does not fit.
func (b *Book) Encode(c *event.Commit) {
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

// EncodeData is Encode for one event that is made here, as those of a derived topic are.
func (b *Book) EncodeData(topic, typ string, version uint32, contentType string, data []byte) (string, []byte) {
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

// isObject reports whether data can be a JSON object. No Protobuf message begins like one, but for one whose field 15
// is a group.
func isObject(contentType string, data []byte) bool {
	return (contentType == "" || jsondata.IsType(contentType)) && bytes.HasPrefix(bytes.TrimSpace(data), []byte("{"))
}

// encode puts the message in the place of its JSON, and gives by how much the event has grown.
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
