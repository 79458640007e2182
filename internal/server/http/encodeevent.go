package http

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// eventEncoder encodes recorded events as JSON, in the native format or as CloudEvents.
type eventEncoder struct {
	cloudEvents bool // encode as a CloudEvent instead of native JSON
	singleLine  bool // encode on a single line
	base64      bool // always encode the data in base64
	withCaller  bool // include the event's caller
	// If truncates is set, data that is longer than maxData bytes is replaced with a preview.
	truncates bool
	maxData   uint64
	// toJSON, if not nil, converts an event's data to JSON where a schema makes that possible.
	toJSON func(recorded []byte) []byte
}

// append appends the encoding of a recorded event, and sets view to its fields.
func (enc eventEncoder) append(dst, recorded []byte, view *eventwire.Recorded) ([]byte, error) {
	if enc.toJSON != nil {
		recorded = enc.toJSON(recorded)
	}
	if err := eventwire.AliasRecorded(recorded, view); err != nil {
		return dst, errs.New(errs.Corrupt, "cannot decode stored event: %w", err)
	}
	if !enc.withCaller {
		view.Caller = eventwire.Caller{}
	}
	if !enc.cloudEvents {
		return enc.native(dst, view), nil
	}
	appendJSON := cloudevents.AppendJSON
	if enc.withCaller {
		appendJSON = cloudevents.AppendJSONWithCaller
	}
	grown, err := appendJSON(dst, view)
	if err != nil {
		return dst, fmt.Errorf("cannot encode event as a CloudEvent: %w", err)
	}
	return grown, nil
}

// native appends an event in the native JSON format. Empty fields are omitted.
func (enc eventEncoder) native(dst []byte, r *eventwire.Recorded) []byte {
	dst = strconv.AppendUint(append(dst, `{"offset":`...), r.Offset, 10)
	dst = strconv.AppendUint(append(dst, `,"revision":`...), r.Revision, 10)
	dst = jsonquote.Append(append(dst, `,"topic":`...), r.Topic)
	dst = jsonquote.Append(append(dst, `,"key":`...), r.Key)
	dst = jsonquote.Append(append(dst, `,"id":`...), r.ID)
	dst = jsonquote.Append(append(dst, `,"type":`...), r.Type)
	if r.SchemaVersion > 0 {
		dst = strconv.AppendUint(append(dst, `,"schema_version":`...), uint64(r.SchemaVersion), 10)
	}
	dst = appendTime(append(dst, `,"recorded_time":`...), r.RecordedTime)
	if r.EndsCommit {
		dst = append(dst, `,"ends_commit":true`...)
	}
	if !r.Time.IsZero() {
		dst = appendTime(append(dst, `,"time":`...), r.Time)
	}
	if r.Source != "" {
		dst = jsonquote.Append(append(dst, `,"source":`...), r.Source)
	}
	dst = appendCaller(dst, r.Caller)
	dst = appendMetadata(dst, r.Metadata)
	dst = appendTags(dst, r.Tags)
	if r.ContentType != "" {
		dst = jsonquote.Append(append(dst, `,"content_type":`...), r.ContentType)
	}
	return append(enc.data(dst, &r.Event), '}')
}

// appendTime appends t as a JSON string in RFC 3339 format and UTC.
func appendTime(dst []byte, t time.Time) []byte {
	dst = append(dst, '"')
	dst = t.UTC().AppendFormat(dst, time.RFC3339Nano)
	return append(dst, '"')
}

// appendCaller appends the "caller" member of an event, unless the caller is unknown.
func appendCaller(dst []byte, c eventwire.Caller) []byte {
	if c.IsZero() {
		return dst
	}
	dst = jsonquote.Append(append(dst, `,"caller":{"subject":`...), c.Subject)
	dst = jsonquote.Append(append(dst, `,"via":`...), c.Via)
	return append(dst, '}')
}

// appendMetadata appends the "metadata" member of an event, unless it is empty.
func appendMetadata(dst []byte, metadata map[string]string) []byte {
	if len(metadata) == 0 {
		return dst
	}
	dst = append(dst, `,"metadata":{`...)
	for i, name := range slices.Sorted(maps.Keys(metadata)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = jsonquote.Append(append(jsonquote.Append(dst, name), ':'), metadata[name])
	}
	return append(dst, '}')
}

// appendTags appends the "tags" member of an event, unless it is empty.
func appendTags(dst []byte, tags []string) []byte {
	if len(tags) == 0 {
		return dst
	}
	dst = append(dst, `,"tags":[`...)
	for i, tag := range tags {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = jsonquote.Append(dst, tag)
	}
	return append(dst, ']')
}

// data appends the event's data in the most readable form that round-trips when posted again: JSON as is, other text as
// a string, and anything else in base64.
func (enc eventEncoder) data(dst []byte, e *eventwire.Event) []byte {
	if len(e.Data) == 0 {
		return dst
	}
	switch {
	case enc.truncates && uint64(len(e.Data)) > enc.maxData:
		return enc.preview(dst, e.Data)
	case enc.base64:
	case isJSONType(e.ContentType):
		if grown, ok := enc.value(append(dst, `,"data":`...), e.Data); ok {
			return grown
		}
	case isText(e.Data):
		return jsonquote.Append(append(dst, `,"data":`...), string(e.Data))
	}
	dst = base64.StdEncoding.AppendEncode(append(dst, `,"data_base64":"`...), e.Data)
	return append(dst, '"')
}

// preview appends the size and the first bytes of data that is longer than enc.maxData. It uses other members than
// complete data does, so that a client cannot mistake one for the other. Text is not cut inside a character.
func (enc eventEncoder) preview(dst, data []byte) []byte {
	dst = strconv.AppendInt(append(dst, `,"data_size":`...), int64(len(data)), 10)
	end := int(enc.maxData)
	for end > 0 && int(enc.maxData)-end < utf8.UTFMax-1 && !utf8.RuneStart(data[end]) {
		end--
	}
	if !enc.base64 && isText(data[:end]) && utf8.RuneStart(data[end]) {
		return jsonquote.Append(append(dst, `,"data_preview":`...), string(data[:end]))
	}
	dst = base64.StdEncoding.AppendEncode(append(dst, `,"data_preview_base64":"`...), data[:enc.maxData])
	return append(dst, '"')
}

// value appends JSON data as stored, and reports whether the data is valid JSON. For line-based formats, it removes
// line breaks.
func (enc eventEncoder) value(dst, data []byte) ([]byte, bool) {
	if enc.singleLine {
		return jsondata.AppendLine(dst, data)
	}
	value := jsondata.Value(data)
	return append(dst, value...), value != nil
}

// isText reports whether data is valid UTF-8 without control characters other than line breaks and tabs.
func isText(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t'
	})
}
