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
	"github.com/gesta-db/gesta/api/jsonquote"
)

// Attribute is a CloudEvents attribute in binary content mode, where attributes travel separately from the data. The
// content type is the attribute datacontenttype.
type Attribute struct{ Name, Value string }

// Attributes appends the attributes of an event to dst. They are the members that MarshalJSON writes, except the data.
func Attributes(dst []Attribute, r *eventwire.Recorded) ([]Attribute, error) {
	_, err := EachAttribute(nil, r, func(name string, value []byte) { dst = append(dst, Attribute{name, string(value)}) })
	return dst, err
}

// EachAttribute is like Attributes, but avoids allocations. It appends the values to buf, calls each for every
// attribute, and returns the extended buffer. The values remain valid when the buffer grows.
func EachAttribute(buf []byte, r *eventwire.Recorded, each func(name string, value []byte)) ([]byte, error) {
	w := attributes{buf: buf, each: each}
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
		w.emit(attrTags, appendList(w.buf, r.Tags))
	}
	if r.Offset != 0 {
		w.location(r)
	}
	return w.buf, w.err
}

// attributes writes the attribute values of one event to a buffer.
type attributes struct {
	buf  []byte
	each func(name string, value []byte)
	err  error
}

// emit adopts the grown buffer and reports its new tail as the value of an attribute.
func (w *attributes) emit(name string, grown []byte) {
	begin := len(w.buf)
	w.buf = grown
	w.each(name, grown[begin:len(grown):len(grown)])
}

func (w *attributes) text(name, value string) {
	if utf8.ValidString(value) {
		w.emit(name, append(w.buf, value...))
		return
	}
	grown := w.buf
	for _, r := range value {
		grown = utf8.AppendRune(grown, r)
	}
	w.emit(name, grown)
}

// number writes a numeric attribute. Like MarshalJSON, it omits 0.
func (w *attributes) number(name string, value uint64) {
	if value != 0 {
		w.emit(name, strconv.AppendUint(w.buf, value, 10))
	}
}

func (w *attributes) time(name string, t time.Time) {
	if t.IsZero() || w.err != nil {
		return
	}
	grown, err := t.UTC().AppendText(w.buf) // RFC 3339; fails unless the year has four digits
	if w.err = err; err == nil {
		w.emit(name, grown)
	}
}

// source is the binary-mode equivalent of appendSource.
func (w *attributes) source(r *eventwire.Recorded) {
	if r.Source != "" {
		w.text(attrSource, r.Source)
		return
	}
	grown := append(w.buf, placeholderSource...)
	if r.Topic != "" {
		grown = append(append(append(grown, ':'), r.Topic...), '/')
		grown = appendEscaped(grown, r.Key)
	}
	w.emit(attrSource, grown)
}

// metadata is the binary-mode equivalent of appendMetadata. All values are strings.
func (w *attributes) metadata(metadata map[string]string) {
	if len(metadata) == 0 {
		return
	}
	recorded, found := metadata[eventwire.AttributeTypes]
	typed := strings.Fields(recorded)
	var bare []string
	var others []byte
	add := func(name, value string) {
		others = jsonquote.Append(append(others, ','), name)
		others = jsonquote.Append(append(others, ':'), value)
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
	if found && (bare == nil || strings.Join(bare, " ") != recorded) {
		add(eventwire.AttributeTypes, recorded)
	}
	if others != nil {
		others[0] = '{'
		w.emit(attrMetadata, append(append(w.buf, others...), '}'))
	}
}

// location is the binary-mode equivalent of appendLocation.
func (w *attributes) location(r *eventwire.Recorded) {
	w.text(attrTopic, r.Topic)
	w.number(attrRevision, r.Revision)
	w.number(attrOffset, r.Offset)
	if r.Begins {
		w.text(attrBegins, "true")
	}
	if r.EndsCommit {
		w.text(attrCommitEnd, "true")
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

// ParseAttributes builds an event from binary-mode attributes and its data. Errors wrap ErrMalformed.
func ParseAttributes(all iter.Seq2[string, string], data []byte) (eventwire.Recorded, error) {
	p := parser{seen: make(map[string]bool, 12), history: true}
	for name, value := range all {
		if name == attrData || name == attrDataBase64 {
			return eventwire.Recorded{}, malformed("%s is not an attribute; pass the data separately", name)
		}
		if err := p.member(name, jsonquote.Append(nil, value)); err != nil {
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
