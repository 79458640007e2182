package cloudevents

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
)

// Attribute is one of an event, as protocols carry it beside the data (binary mode): datacontenttype is the content type.
type Attribute struct{ Name, Value string }

// Attributes appends those of an event to dst: what MarshalJSON writes, but for the data.
func Attributes(dst []Attribute, r *eventwire.Recorded) ([]Attribute, error) {
	_, err := EachAttribute(nil, r, func(name string, value []byte) { dst = append(dst, Attribute{name, string(value)}) })
	return dst, err
}

// EachAttribute is Attributes for who writes many events: it appends the values to room, which it gives back, and calls
// each with the parts. They stay as they are when room grows.
func EachAttribute(room []byte, r *eventwire.Recorded, each func(name string, value []byte)) ([]byte, error) {
	w := attributes{room: room, each: each}
	w.text(attrSpecVersion, "1.0")
	w.text(attrID, r.ID)
	w.source(r)
	w.text(attrType, r.Type)
	if r.Key != "" {
		w.text(attrSubject, r.Key)
	}
	w.time(attrTime, r.Time)
	if r.ContentType != "" {
		w.text(attrContentType, r.ContentType)
	}
	w.metadata(r.Metadata)
	w.number(attrSchemaVersion, uint64(r.SchemaVersion))
	if len(r.Tags) > 0 {
		w.give(attrTags, appendList(w.room, r.Tags))
	}
	if r.Offset != 0 {
		w.place(r)
	}
	return w.room, w.err
}

// attributes writes the values of one event's.
type attributes struct {
	room []byte
	each func(name string, value []byte)
	err  error
}

// give takes the room with a value at its end.
func (w *attributes) give(name string, grown []byte) {
	begin := len(w.room)
	w.room = grown
	w.each(name, grown[begin:len(grown):len(grown)])
}

func (w *attributes) text(name, value string) {
	if utf8.ValidString(value) {
		w.give(name, append(w.room, value...))
		return
	}
	grown := w.room
	for _, r := range value {
		grown = utf8.AppendRune(grown, r)
	}
	w.give(name, grown)
}

// number leaves out 0, as MarshalJSON does.
func (w *attributes) number(name string, value uint64) {
	if value != 0 {
		w.give(name, strconv.AppendUint(w.room, value, 10))
	}
}

func (w *attributes) time(name string, t time.Time) {
	if t.IsZero() || w.err != nil {
		return
	}
	grown, err := t.UTC().AppendText(w.room) // RFC 3339, or an error when the year has not four digits
	if w.err = err; err == nil {
		w.give(name, grown)
	}
}

// source is appendSource.
func (w *attributes) source(r *eventwire.Recorded) {
	if r.Source != "" {
		w.text(attrSource, r.Source)
		return
	}
	grown := append(w.room, unstated...)
	if r.Topic != "" {
		grown = append(append(append(grown, ':'), r.Topic...), '/')
		grown = appendEscaped(grown, r.Key)
	}
	w.give(attrSource, grown)
}

// metadata is appendMetadata, where every value is a text.
func (w *attributes) metadata(metadata map[string]string) {
	if len(metadata) == 0 {
		return
	}
	remembered, some := metadata[eventwire.AttributeTypes]
	typed := strings.Fields(remembered)
	var bare []string
	var others []byte
	add := func(name, value string) {
		others = appendQuoted(append(others, ','), name)
		others = appendQuoted(append(others, ':'), value)
	}
	for _, name := range slices.Sorted(maps.Keys(metadata)) {
		value := metadata[name]
		attr, is := attribute(name)
		switch {
		case is:
			if !hasType(attr, value) && slices.Contains(typed, attr) && isLiteral(value) {
				bare = append(bare, attr)
			}
			w.text(attr, value)
		case name != eventwire.AttributeTypes:
			add(name, value)
		}
	}
	slices.Sort(bare)
	if some && (bare == nil || strings.Join(bare, " ") != remembered) {
		add(eventwire.AttributeTypes, remembered)
	}
	if others != nil {
		others[0] = '{'
		w.give(attrMetadata, append(append(w.room, others...), '}'))
	}
}

// place is appendPlace.
func (w *attributes) place(r *eventwire.Recorded) {
	w.text(attrTopic, r.Topic)
	w.number(attrRevision, r.Revision)
	w.number(attrOffset, r.Offset)
	if r.Begins {
		w.text(attrBegins, "true")
	}
	if r.State != nil {
		text, err := stateText(r.State)
		if err != nil {
			w.err = err
			return
		}
		w.text(attrState, text)
	}
	w.time(attrRecorded, r.RecordedTime)
}

// ParseAttributes is the way back, with the data that came beside them. The error wraps ErrMalformed.
func ParseAttributes(all iter.Seq2[string, string], data []byte) (eventwire.Recorded, error) {
	p := parser{seen: make(map[string]bool, 12), history: true}
	for name, value := range all {
		if name == attrData || name == attrDataBase64 {
			return eventwire.Recorded{}, malformed("%s is not an attribute; pass the data separately", name)
		}
		if err := p.member(name, appendQuoted(nil, value)); err != nil {
			return eventwire.Recorded{}, err
		}
	}
	if err := p.finish(); err != nil {
		return eventwire.Recorded{}, err
	}
	r := eventwire.Recorded{Event: p.event, Key: p.key, State: p.state, Begins: p.begins, Revision: p.revision}
	r.Data = data
	return r, nil
}
