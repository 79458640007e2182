package tabledef

import (
	"strconv"
	"strings"
)

// A source captures the update of a row's key as a deletion and an insertion. Their generated IDs have consecutive
// counters with a leading zero, which no other counter has. Consumers therefore see no additional field.

// KeyUpdateID marks a generated ID, which has the form WRITER-COUNTER, as that of an event of a key update.
func KeyUpdateID(id string) string { return strings.Replace(id, "-", "-0", 1) }

// OtherKeyUpdateID returns the ID of the other event of a key update, and reports whether id belongs to one.
func OtherKeyUpdateID(id string, isInsertion bool) (other string, ok bool) {
	writer, digits, _ := strings.Cut(id, "-")
	counter, err := strconv.ParseUint(digits, 36, 64)
	if err != nil || counter == 0 || digits != "0"+strconv.FormatUint(counter, 36) {
		return "", false
	}
	if isInsertion {
		counter--
	} else {
		counter++
	}
	return KeyUpdateID(writer + "-" + strconv.FormatUint(counter, 36)), true
}
