package schema

import (
	"encoding/json"
	"net/url"
)

// WithStandardFormats returns a JSON Schema in which format has the effect that its draft specifies. This package always
// validates formats, but from draft 2019-09 on they are only annotations, so they are removed.
func WithStandardFormats(text []byte) []byte {
	const lastAssertingDraft = 7
	doc, invalid := document("", text)
	if invalid != nil || draftOf(doc) <= lastAssertingDraft {
		return text
	}
	changed := false
	walkSchemas(doc, &url.URL{}, func(object map[string]any, _ *url.URL) {
		if _, is := object["format"].(string); is {
			delete(object, "format")
			changed = true
		}
	})
	if changed {
		text, _ = json.Marshal(doc) // it was decoded from JSON
	}
	return text
}
