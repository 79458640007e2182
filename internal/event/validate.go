package event

import (
	"bytes"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// maxTopicBytes is the hard limit for a topic name, regardless of the settings.
const maxTopicBytes = 128

// problem is a validation failure that does not have a field name yet. A nil *problem means that the value is valid.
type problem struct {
	code  errs.Code
	text  string
	limit string // the name of the exceeded limit, if any
	max   int
}

// invalid returns an errs.Invalid problem. The text continues a sentence that starts with the field name.
func invalid(format string, args ...any) *problem {
	return &problem{code: errs.Invalid, text: fmt.Sprintf(format, args...)}
}

// overLimit returns the errs.TooLarge problem for a value with got units that exceeds the named limit.
func overLimit(limit string, got, maximum int, unit string) *problem {
	return &problem{code: errs.TooLarge, text: fmt.Sprintf("has %d %s, exceeding the %s limit of %d", got, unit, limit, maximum), limit: limit, max: maximum}
}

// overFixedLimit is like over for a limit that is not configurable.
func overFixedLimit(limit string, got, maximum int) *problem {
	p := overLimit(limit, got, maximum, "bytes")
	p.text = fmt.Sprintf("has %d bytes, exceeding the fixed limit of %d", got, maximum)
	return p
}

// forField converts the problem to an error that names the field and any exceeded limit.
func (p *problem) forField(field string) error {
	e := errs.New(p.code, "%s %s", field, p.text).With("field", field)
	if p.limit != "" {
		e = e.With("limit", p.limit).With("max", strconv.Itoa(p.max))
	}
	return e
}

// CheckTopic validates a topic name. It must have 1 to 128 bytes from a-z, 0-9, '.', '_' and '-', and must not be "."
// or "..", which URL normalization would remove. The error is errs.Invalid or errs.TooLarge.
func CheckTopic(name string) error {
	if p := topicProblem([]byte(name), maxTopicBytes); p != nil {
		return p.forField("topic")
	}
	return nil
}

// CheckKey validates a stream key, which is any UTF-8 string up to the key_bytes limit and may be empty. The error is
// errs.Invalid or errs.TooLarge.
func CheckKey(key string, lim *limits.Limits) error {
	if p := textProblem([]byte(key), "key_bytes", lim.KeyBytes); p != nil {
		return p.forField("key")
	}
	return nil
}

// CheckID validates an event or command ID, which may be empty. The error is errs.Invalid or errs.TooLarge.
func CheckID(id string, lim *limits.Limits) error {
	if p := idProblem([]byte(id), lim); p != nil {
		return p.forField("id")
	}
	return nil
}

// topicProblem validates a topic name. Like the functions below, it copies any value that it formats, so that the
// argument does not escape and valid input causes no allocation.
func topicProblem(name []byte, maximum int) *problem {
	switch maximum = min(maximum, maxTopicBytes); {
	case len(name) == 0:
		return invalid("must not be empty; use a-z, 0-9, '.', '_' and '-'")
	case len(name) > maximum:
		return overLimit("topic_bytes", len(name), maximum, "bytes")
	case string(name) == "." || string(name) == "..":
		return invalid("%q cannot be used in URLs; choose another name", string(name))
	}
	if i := indexInvalidTopicByte(name); i >= 0 {
		return invalid("%q has invalid character %q at byte %d; use only a-z, 0-9, '.', '_' and '-' ('/' is reserved for namespaces)", string(name), firstRune(name[i:]), i)
	}
	return nil
}

// indexInvalidTopicByte returns the index of the first byte that is invalid in a topic name, or -1.
func indexInvalidTopicByte(name []byte) int {
	for i, c := range name {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return i
		}
	}
	return -1
}

func firstRune(b []byte) string {
	_, n := utf8.DecodeRune(b)
	return string(b[:n])
}

// textProblem validates a string that may be empty.
func textProblem(b []byte, limit string, maximum int) *problem {
	if len(b) > maximum {
		return overLimit(limit, len(b), maximum, "bytes")
	}
	if !utf8.Valid(b) {
		return invalid("is not valid UTF-8")
	}
	return nil
}

// idProblem validates a nonempty event or command ID.
func idProblem(id []byte, lim *limits.Limits) *problem {
	return textProblem(id, "id_bytes", lim.IDBytes)
}

// typeProblem validates an event type or a command name.
func typeProblem(typ []byte, lim *limits.Limits) *problem {
	if len(typ) == 0 {
		return invalid("is required, for example OrderPlaced")
	}
	return textProblem(typ, "type_bytes", lim.TypeBytes)
}

// These limits are not configurable, because the values end up in the headers of other protocols, which have their own
// limits.
const (
	maxContentTypeBytes = 256
	maxSourceBytes      = 1024
)

// contentTypeProblem validates a nonempty media type.
func contentTypeProblem(v []byte) *problem {
	if len(v) > maxContentTypeBytes {
		return overFixedLimit("content_type_bytes", len(v), maxContentTypeBytes)
	}
	slash := bytes.IndexByte(v, '/')
	if slash <= 0 || slash == len(v)-1 || !printable(v, ' ') {
		return invalid("%.80q is not a media type such as application/json", string(v))
	}
	return nil
}

// sourceProblem validates an event's source attribute, which may be empty.
func sourceProblem(v []byte) *problem {
	if len(v) > maxSourceBytes {
		return overFixedLimit("source_bytes", len(v), maxSourceBytes)
	}
	if !utf8.Valid(v) || hasSpace(v) {
		return invalid("%.80q is not a URI reference: it contains whitespace or control characters", v)
	}
	return nil
}

// hasSpace reports whether v contains an ASCII space or control character.
func hasSpace(v []byte) bool {
	for _, c := range v {
		if c <= ' ' || c == 0x7f {
			return true
		}
	}
	return false
}

// printable reports whether v contains only ASCII characters from lowest to '~'.
func printable(v []byte, lowest byte) bool {
	for _, c := range v {
		if c < lowest || c > '~' {
			return false
		}
	}
	return true
}
