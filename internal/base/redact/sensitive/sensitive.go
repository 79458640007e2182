// Package sensitive separates the parts of a status or error message that may quote event data from the rest.
//
// Mark returns a string that holds both a detail and a summary without event data. It can be formatted into other
// messages, wrapped in errors and sent to other nodes like any string. The gateway calls Resolve before a message
// leaves the cluster, and keeps the detail only if the caller may read the data and it has not been erased. Code that
// stores or logs such a message must call Redact.
package sensitive

import (
	"encoding/json"
	"strings"
	"time"
)

// Subject identifies the data that a detail may quote.
type Subject struct {
	// Topics lists topic names or patterns. An empty list stands for all topics.
	Topics []string `json:"topics,omitempty"`
	// Key and Revision identify an event of the only topic. Revision is 0 if the detail is not about one known event.
	Key      string `json:"key,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	// Read is when the data was last known to exist, if Revision is 0. Any later erasure may have removed it. It is
	// zero if the data does not come from the log, or was read for the current request.
	Read time.Time `json:"read,omitzero"`
}

// Event returns the subject of a detail about one event.
func Event(topic, key string, revision uint64) Subject {
	return Subject{Topics: []string{topic}, Key: key, Revision: revision}
}

// A marked text is opening, the header as JSON, separator, the detail, and closing. Each delimiter starts with NUL,
// which occurs in neither part.
const (
	opening   = "\x00<"
	separator = "\x00|"
	closing   = "\x00>"
)

// header precedes the detail in a marked text.
type header struct {
	Subject
	Summary string `json:"summary"`
}

// Mark returns a text that resolves to either detail or summary. It is unmarked if the two are equal.
func Mark(subject Subject, summary, detail string) string {
	if summary == detail {
		return summary
	}
	h, _ := json.Marshal(header{subject, Redact(summary)}) // cannot fail for these types
	detail = strings.ToValidUTF8(strings.ReplaceAll(Redact(detail), "\x00", ""), "")
	return opening + string(h) + separator + detail + closing
}

// Resolve replaces each marked part of text with its detail if show accepts its subject, and otherwise with its
// summary. A part never extends past the start of the next, so delimiters in unmarked text, such as a stream key,
// cannot change the subject of a detail. A truncated part is never shown.
func Resolve(text string, show func(Subject) bool) string {
	plain, marked, found := strings.Cut(text, opening)
	if !found {
		return text
	}
	resolved := []string{plain}
	for part := range strings.SplitSeq(marked, opening) {
		part, after, complete := strings.Cut(part, closing)
		encoded, detail, _ := strings.Cut(part, separator)
		var h header
		if json.Unmarshal([]byte(encoded), &h) != nil || !complete || !show(h.Subject) {
			detail = h.Summary
		}
		resolved = append(resolved, detail, after)
	}
	return strings.Join(resolved, "")
}

// Redact replaces each marked part of text with its summary.
func Redact(text string) string { return Resolve(text, func(Subject) bool { return false }) }

// Reveal replaces each marked part of text with its detail.
func Reveal(text string) string { return Resolve(text, func(Subject) bool { return true }) }
