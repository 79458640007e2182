package cloudevents

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonquote"
)

// MarshalJSON encodes an event as one line of JSON, without a trailing newline. It fails only for a time outside the
// years 0 to 9999, which no log contains.
func MarshalJSON(r *eventwire.Recorded) ([]byte, error) {
	return AppendJSON(make([]byte, 0, 512+len(r.Data)*4/3), r)
}

// AppendJSON is like MarshalJSON, but appends to dst.
func AppendJSON(dst []byte, r *eventwire.Recorded) ([]byte, error) {
	return appendEvent(dst, r, nil)
}

// appendEvent implements AppendJSON. The metadata entries with the names in taken do not become attributes.
func appendEvent(dst []byte, r *eventwire.Recorded, taken []string) ([]byte, error) {
	dst = append(dst, `{"specversion":"1.0"`...)
	dst = appendText(dst, attrID, r.ID)
	dst = appendSource(dst, r)
	dst = appendText(dst, attrType, r.Type)
	if r.Key != "" {
		dst = appendText(dst, attrSubject, r.Key)
	}
	dst, err := appendTime(dst, attrTime, r.Time)
	if err != nil {
		return nil, err
	}
	if r.ContentType != "" {
		dst = appendText(dst, attrContentType, r.ContentType)
	}
	dst = appendMetadata(dst, r.Metadata, taken)
	dst = appendExtensions(dst, &r.Event)
	if dst, err = appendLocation(dst, r); err != nil {
		return nil, err
	}
	return append(appendData(dst, &r.Event), '}'), nil
}

// AppendJSONWithCaller is like AppendJSON, but includes the event's caller if it has one. Metadata entries with the names
// of its attributes go in gestametadata, so that a writer cannot forge the caller.
func AppendJSONWithCaller(dst []byte, r *eventwire.Recorded) ([]byte, error) {
	dst, err := appendEvent(dst, r, []string{attrCaller, attrCallerVia})
	if err != nil || r.Caller.IsZero() {
		return dst, err
	}
	dst = appendText(dst[:len(dst)-1], attrCaller, r.Caller.Subject)
	if r.Caller.Via != "" {
		dst = appendText(dst, attrCallerVia, r.Caller.Via)
	}
	return append(dst, '}'), nil
}

// appendSource writes the event's source. The placeholder for a missing source names the stream, within which the ID is
// unique.
func appendSource(dst []byte, r *eventwire.Recorded) []byte {
	if r.Source != "" {
		return appendText(dst, attrSource, r.Source)
	}
	dst = append(append(appendName(dst, attrSource), '"'), placeholderSource...)
	if r.Topic != "" {
		dst = append(append(append(dst, ':'), r.Topic...), '/')
		dst = appendEscaped(dst, r.Key)
	}
	return append(dst, '"')
}

// appendEscaped appends text with percent-encoding, for use in a URI.
func appendEscaped(dst []byte, text string) []byte {
	for i := range len(text) {
		switch c := text[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-._~", c) >= 0:
			dst = append(dst, c)
		default:
			dst = append(dst, '%', "0123456789ABCDEF"[c>>4], "0123456789ABCDEF"[c&15])
		}
	}
	return dst
}

// appendExtensions writes the schema version and tags, for which CloudEvents has no attributes.
func appendExtensions(dst []byte, e *eventwire.Event) []byte {
	dst = appendNumber(dst, attrSchemaVersion, uint64(e.SchemaVersion))
	if len(e.Tags) == 0 {
		return dst
	}
	return appendText(dst, attrTags, string(appendList(nil, e.Tags)))
}

// appendList writes strings as a JSON array.
func appendList(dst []byte, all []string) []byte {
	dst = append(dst, '[')
	for i, text := range all {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = jsonquote.Append(dst, text)
	}
	return append(dst, ']')
}

// appendLocation writes the attributes that describe the event's location in the log.
func appendLocation(dst []byte, r *eventwire.Recorded) ([]byte, error) {
	if r.Offset == 0 {
		return dst, nil // not read from a log
	}
	dst = appendText(dst, attrTopic, r.Topic)
	dst = appendNumber(dst, attrRevision, r.Revision)
	dst = appendNumber(dst, attrOffset, r.Offset)
	if r.Begins {
		dst = append(appendName(dst, attrBegins), "true"...)
	}
	if r.EndsCommit {
		dst = append(appendName(dst, attrCommitEnd), "true"...)
	}
	if r.State != nil {
		text, err := stateText(r.State)
		if err != nil {
			return nil, err
		}
		dst = appendText(dst, attrState, text)
	}
	return appendTime(dst, attrRecorded, r.RecordedTime)
}

// writtenState is the JSON form of the gestastate attribute.
type writtenState struct {
	Type        string `json:"type,omitempty"`
	Version     uint32 `json:"version,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Data        []byte `json:"data,omitempty"`
}

func stateText(s *eventwire.State) (string, error) {
	text, err := json.Marshal(writtenState{s.Type, s.Version, s.ContentType, s.Data})
	return string(text), err
}

func appendMetadata(dst []byte, metadata map[string]string, taken []string) []byte {
	if len(metadata) == 0 {
		return dst
	}
	var others []byte
	recorded, found := metadata[eventwire.AttributeTypes]
	typed := strings.Fields(recorded)
	var bare []string // typed attributes that were written unquoted
	for _, name := range slices.Sorted(maps.Keys(metadata)) {
		value := metadata[name]
		attr, ok := attribute(name)
		ok = ok && !slices.Contains(taken, name)
		switch {
		case ok && hasType(attr, value):
			dst = append(appendName(dst, attr), value...)
		case ok && slices.Contains(typed, attr) && isLiteral(value):
			dst = append(appendName(dst, attr), value...)
			bare = append(bare, attr)
		case ok:
			dst = appendText(dst, attr, value)
		case name != eventwire.AttributeTypes:
			others = jsonquote.Append(append(others, ','), name)
			others = jsonquote.Append(append(others, ':'), value)
		}
	}
	slices.Sort(bare)
	// parsing could not reconstruct this entry, so write it out
	if found && (bare == nil || strings.Join(bare, " ") != recorded) {
		others = jsonquote.Append(append(others, ','), eventwire.AttributeTypes)
		others = jsonquote.Append(append(others, ':'), recorded)
	}
	if others == nil {
		return dst
	}
	others[0] = '{'
	return appendText(dst, attrMetadata, string(append(others, '}')))
}

// appendData writes the data in a form from which ParseJSON recovers it.
func appendData(dst []byte, e *eventwire.Event) []byte {
	if len(e.Data) == 0 {
		return dst
	}
	if isJSON(e.ContentType) {
		if line, ok := jsondata.AppendLine(appendName(dst, attrData), e.Data); ok {
			return line
		}
	} else if isText(e.Data) {
		return appendText(dst, attrData, string(e.Data))
	}
	dst = append(appendName(dst, attrDataBase64), '"')
	dst = base64.StdEncoding.AppendEncode(dst, e.Data)
	return append(dst, '"')
}

// isText reports whether data is UTF-8 without control characters other than tabs and line breaks.
func isText(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t'
	})
}

// appendName writes the name of an attribute, which never contains a character that JSON escapes.
func appendName(dst []byte, attr string) []byte {
	return append(append(append(dst, ',', '"'), attr...), '"', ':')
}

func appendText(dst []byte, attr, value string) []byte {
	return jsonquote.Append(appendName(dst, attr), value)
}

// appendNumber writes a numeric attribute unless it is 0. A value beyond the 32-bit CloudEvents Integer is written as a
// string.
func appendNumber(dst []byte, attr string, v uint64) []byte {
	switch {
	case v == 0:
		return dst
	case v > math.MaxInt32:
		return append(strconv.AppendUint(append(appendName(dst, attr), '"'), v, 10), '"')
	}
	return strconv.AppendUint(appendName(dst, attr), v, 10)
}

func appendTime(dst []byte, attr string, t time.Time) ([]byte, error) {
	if t.IsZero() {
		return dst, nil
	}
	dst, err := t.UTC().AppendText(append(appendName(dst, attr), '"')) // RFC 3339; fails unless the year has four digits
	if err != nil {
		return nil, err
	}
	return append(dst, '"'), nil
}
