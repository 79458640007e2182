// Package timetext adapts times with a zone name (RFC 9557), as Java and JavaScript's Temporal write them, to parsers of
// RFC 3339. The offset determines the instant, so the result does not depend on a node's time zone database.
package timetext

import (
	"regexp"
	"strings"
	"time"
)

var zoneSuffix = regexp.MustCompile(`^\[[\w.+:/-]{1,64}\]$`)

// layouts allows for Java, which may omit the seconds of a time, and writes those of a historical offset.
var layouts = []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z07:00:00", "2006-01-02T15:04Z07:00:00"}

// WithoutZoneName converts a time such as 2026-03-01T09:00+01:00[Europe/Berlin] to RFC 3339. It returns other text
// unchanged. That includes a time with a name but no offset, which must not be mistaken for UTC.
func WithoutZoneName(text string) string {
	if !strings.HasSuffix(text, "]") {
		return text
	}
	stamp, _, _ := strings.Cut(text, "[")
	for _, layout := range layouts {
		t, err := time.Parse(layout, stamp)
		if err != nil || !zoneSuffix.MatchString(text[len(stamp):]) {
			continue
		}
		if _, offset := t.Zone(); offset%60 != 0 {
			t = t.UTC()
		}
		return t.Format(time.RFC3339Nano)
	}
	return text
}
