package webhook

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

// The request is valid JSON even if a stored payload is mislabeled as JSON.
func TestPayloadsPreserveRequestJSON(t *testing.T) {
	for _, c := range []struct{ contentType, data, want string }{
		{"application/json", "{\"a\": 1}\n", `{"content_type":"application/json","data":{"a":1}}`},
		{"application/json", "\ufeff{}", `{"content_type":"application/json","data":{}}`},
		{"application/json", "\"Jos\xe9\"", `{"content_type":"application/json","data_base64":"Ikpvc+ki"}`},
		{"text/plain", "1", `{"content_type":"text/plain","data_base64":"MQ=="}`},
	} {
		got, err := json.Marshal(newPayload(c.contentType, []byte(c.data)))
		if err != nil || string(got) != c.want || !utf8.Valid(got) {
			t.Errorf("%q: %s, %v; want %s", c.data, got, err, c.want)
		}
	}
}
