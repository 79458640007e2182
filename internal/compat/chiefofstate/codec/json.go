package codec

import (
	"encoding/base64"
	"strings"
	"time"
)

const (
	anyName  = "google.protobuf.Any"
	timeName = "google.protobuf.Timestamp"
)

// decodeBase64 decodes base64 with or without padding.
func decodeBase64(text string) ([]byte, error) {
	return base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
}

// formatTime formats t with 0, 3, 6 or 9 fractional digits, using the fewest that lose no precision.
func formatTime(t time.Time) string {
	digits := ""
	switch n := t.Nanosecond(); {
	case n == 0:
	case n%1_000_000 == 0:
		digits = ".000"
	case n%1_000 == 0:
		digits = ".000000"
	default:
		digits = ".000000000"
	}
	return t.UTC().Format("2006-01-02T15:04:05" + digits + "Z")
}
