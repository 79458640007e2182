package audit

import (
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// The event types of an attempt.
const (
	typeRequested = "Requested"
	typeCompleted = "Completed"
	typeFailed    = "Failed"
)

// Fields holds details of an operation: strings, numbers, Booleans, and lists of strings or of Fields.
type Fields map[string]any

// record is one event of the audit log. Its exported fields are the event's data, which users query.
type record struct {
	eventType string
	attempt   string // the stream's key

	Operation string `json:"operation"`
	Target    string `json:"target,omitempty"`
	// Subject repeats the event's caller, because sinks and exports omit that.
	Subject string    `json:"subject"`
	Address string    `json:"address,omitempty"`
	Node    string    `json:"node"`
	Request Fields    `json:"request,omitempty"`
	Result  Fields    `json:"result,omitempty"`
	Code    errs.Code `json:"code,omitempty"`
	Count   uint64    `json:"count,omitempty"` // of denied requests
	// Truncated is set if a string or list was shortened.
	Truncated bool `json:"truncated,omitempty"`
}

const (
	// maxRecordBytes limits the data of a record, because records are accepted on a nearly full disk.
	maxRecordBytes = 128 << 10
	// maxLength limits the bytes of a string and the items of a list. It exceeds the keys of one erasure request.
	maxLength = 2048
)

// encode returns the record's data without tokens. Requests are recorded before they are validated, so it shortens
// strings and lists until the data fits in maxBytes.
func (r record) encode(maxBytes int) []byte {
	for length := maxLength; ; length /= 2 {
		r.Target = r.shorten(r.Target, length)
		r.Subject = r.shorten(r.Subject, length)
		r.Request = r.shortenFields(r.Request, length)
		r.Result = r.shortenFields(r.Result, length)
		data, _ := json.Marshal(r) // cannot fail for the types in Fields
		if len(data) <= min(maxBytes, maxRecordBytes) || length == 0 {
			return data
		}
	}
}

// shorten redacts any token that was pasted in place of a name, and limits the text to length bytes.
func (r *record) shorten(text string, length int) string {
	text = authz.RedactSecrets(text)
	if len(text) <= length {
		return text
	}
	r.Truncated = true
	return strings.ToValidUTF8(text[:length], "")
}

// shortenFields returns a copy of fields whose strings and lists have at most the given length.
func (r *record) shortenFields(fields Fields, length int) Fields {
	short := make(Fields, len(fields))
	for name, value := range fields {
		switch v := value.(type) {
		case string:
			value = r.shorten(v, length)
		case []string:
			value = shortenList(r, v, length, r.shorten)
		case []Fields:
			value = shortenList(r, v, length, r.shortenFields)
		}
		short[name] = value
	}
	return short
}

// shortenList returns at most length items of a list, each of them shortened.
func shortenList[T any](r *record, list []T, length int, shorten func(T, int) T) []T {
	items := make([]T, min(len(list), length))
	for i := range items {
		items[i] = shorten(list[i], length)
	}
	r.Truncated = r.Truncated || len(items) < len(list)
	return items
}
