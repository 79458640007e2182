package cloudevents

import (
	"fmt"
	"strings"
	"time"
)

// ParseTime parses an RFC 3339 time, including its permitted variants: lowercase letters, a space or underscore instead
// of T, and leap seconds, which map to the following second. The error text is meant to follow the name of the field.
func ParseTime(text string) (time.Time, error) {
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return t, nil
	}
	written := strings.ToUpper(text)
	if len(written) > len(time.DateOnly) && strings.ContainsRune(" _", rune(written[len(time.DateOnly)])) {
		written = written[:len(time.DateOnly)] + "T" + written[len(time.DateOnly)+1:]
	}
	const upToSecond = len("2006-01-02T15:04:")
	leap := len(written) > upToSecond && strings.HasPrefix(written[upToSecond:], "60")
	if leap {
		written = written[:upToSecond] + "59" + written[upToSecond+2:]
	}
	t, err := time.Parse(time.RFC3339Nano, written)
	if leap && err == nil {
		if t = t.Add(time.Second); t.UTC().Truncate(24*time.Hour) != t.UTC().Truncate(time.Second) {
			return time.Time{}, fmt.Errorf("%.60q has a leap second outside the last minute of a UTC day", text)
		}
	}
	if err == nil {
		return t, nil
	}
	if _, err := time.Parse("2006-01-02T15:04:05", written); err == nil {
		return time.Time{}, fmt.Errorf("%.60q has no time zone: add Z for UTC, or an offset like +02:00", text)
	}
	return time.Time{}, fmt.Errorf("%.60q is not RFC 3339, like 2006-01-02T15:04:05Z", text)
}
