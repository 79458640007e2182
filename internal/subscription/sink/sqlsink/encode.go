package sqlsink

import "encoding/json"

// KeyText encodes a row key for the gesta_deleted table.
func KeyText(key []string) string {
	text, _ := json.Marshal(key) // encoding strings cannot fail
	return string(text)
}
