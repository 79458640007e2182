package http

import (
	"bytes"

	"github.com/gesta-db/gesta/api/jsondata"
)

// The server parses JSON in place. It validates a body once and then locates its parts without decoding them. Data
// therefore keeps the exact bytes that the producer wrote, and nothing is allocated for values that go straight to the
// log.

// checkJSON validates a body and returns its JSON value in UTF-8, without surrounding whitespace.
func checkJSON(body []byte) ([]byte, error) {
	text, err := jsondata.Parse(body)
	if err != nil {
		return nil, invalidField("body", "request body %w", err)
	}
	return bytes.TrimSpace(text), nil
}

// isString reports whether the valid JSON value v is a string.
func isString(v []byte) bool { return v[0] == '"' }

// isNull reports whether the valid JSON value v is null.
func isNull(v []byte) bool { return v[0] == 'n' }
