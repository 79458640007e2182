package committed

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

const (
	// escapedPrefix starts the names of the IDs that need escaping, and the name of documentsTopic.
	escapedPrefix = "committed."
	// documentsTopic stores the documents, under the keys KIND/ID.
	documentsTopic = escapedPrefix + "documents"
)

// nameOf returns the name of the topic or resource for a document's ID. An ID that is not a valid name gets a prefix,
// and each of its bytes other than a lowercase letter, digit or hyphen becomes an underscore and two hex digits.
func nameOf(id string) string {
	if event.CheckTopic(id) == nil && !strings.HasPrefix(id, escapedPrefix) {
		return id
	}
	name := []byte(escapedPrefix)
	for _, c := range []byte(id) {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' {
			name = append(name, c)
		} else {
			name = fmt.Appendf(name, "_%02x", c)
		}
	}
	return string(name)
}
