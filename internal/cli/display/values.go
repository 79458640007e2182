package display

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// Number formats n without thousands separators.
func Number(n uint64) string { return strconv.FormatUint(n, 10) }

// Thousands formats n with thousands separators, for example 1,234,567.
func Thousands(n uint64) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count formats a number with its noun, for example "1 event" or "2,000 events".
func Count(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Thousands(n) + " " + noun + "s"
}

// BytesText formats a size with a binary unit, for example "1.5 MiB".
func BytesText(n uint64) string {
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	v, i := float64(n)/1024, 0
	for v >= 1024 && i < len(units)-1 {
		v, i = v/1024, i+1
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}

// Rate formats n per elapsed time, for example "1,200/s".
func Rate(n int64, elapsed time.Duration) string {
	if elapsed < time.Millisecond {
		elapsed = time.Millisecond
	}
	return Thousands(uint64(float64(n)/elapsed.Seconds())) + "/s"
}

// PerSecond formats a rate as a whole number with thousands separators.
func PerSecond(rate float64) string { return Thousands(uint64(rate + 0.5)) }

// TimeText formats a time in the form that --from time:… accepts.
func TimeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// ClockTime formats d as M:SS or H:MM:SS.
func ClockTime(d time.Duration) string {
	s := int(d.Round(time.Second) / time.Second)
	if s >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
	}
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

// SecondsText formats a duration in seconds, or as M:SS or H:MM:SS from one minute.
func SecondsText(d time.Duration) string {
	if d >= time.Minute {
		return ClockTime(d)
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// Bar draws a bar of n cells, of which the given fraction is filled.
func Bar(fraction float64, n int) string {
	full := int(fraction * float64(n))
	return strings.Repeat("█", full) + strings.Repeat("░", n-full)
}

// DataText formats an event's payload on one line: JSON is compacted, text is unchanged, and binary data is summarized
// by its size and content type.
func DataText(e *eventwire.Event) string {
	switch {
	case len(e.Data) == 0:
		return ""
	case jsondata.IsType(e.ContentType), e.ContentType == "" && json.Valid(e.Data):
		return compact(e.Data)
	case utf8.Valid(e.Data):
		return string(e.Data)
	}
	return fmt.Sprintf("(%s of %s)", Count(uint64(len(e.Data)), "byte"), cmp.Or(e.ContentType, "binary data"))
}

// compact removes insignificant whitespace from JSON. Invalid JSON is returned unchanged.
func compact(data []byte) string {
	var b bytes.Buffer
	if err := json.Compact(&b, jsondata.Value(data)); err != nil {
		return string(data)
	}
	return b.String()
}

// UnknownLag is shown in place of a lag that could not be determined.
const UnknownLag = "unknown"

// LagText formats a source's lag.
func LagText(seconds float64, unknown bool) string {
	if unknown {
		return UnknownLag
	}
	return fmt.Sprintf("%.1f s", seconds)
}

// FlagWord formats a flag and its value for a shell. A value that starts with a dash is joined with an equals sign,
// because it would otherwise be parsed as a flag.
func FlagWord(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return usertext.ShellWord(flag + "=" + value)
	}
	return flag + " " + usertext.ShellWord(value)
}
