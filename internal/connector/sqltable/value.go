package sqltable

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// CheckSpaces rejects a string that exceeds a column's length and ends with a space. A database rejects any other
// string that is too long, but silently removes trailing spaces.
func CheckSpaces(s string, length int) error {
	if strings.HasSuffix(s, " ") && utf8.RuneCountInString(s) > length {
		return fmt.Errorf("the string, including its trailing spaces, exceeds the column's length of %d", length)
	}
	return nil
}
