package sqlsink

import (
	"encoding/json"
	"fmt"
	"strconv"
)

// KeyText encodes a row key for the gesta_deleted table.
func KeyText(key []string) string {
	text, _ := json.Marshal(key) // encoding strings cannot fail
	return string(text)
}

// CheckIntegerKey rejects a key that is not an integer in canonical form.
func CheckIntegerKey(column, s string) error {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil && strconv.FormatUint(n, 10) == s {
		return nil
	}
	return MappingFailure(column, errNotInteger)
}

var errNotInteger = fmt.Errorf("the key is not an integer in canonical form (for example, 007 would collide with 7)")
