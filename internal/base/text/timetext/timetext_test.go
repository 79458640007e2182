package timetext

import (
	"cmp"
	"testing"
	"time"
)

func TestWithoutZoneName(t *testing.T) {
	for text, converted := range map[string]string{
		"2026-10-25T02:30:00.5+02:00[Europe/Berlin]":  "2026-10-25T02:30:00.5+02:00",
		"2026-10-25T02:30+01:00[Europe/Berlin]":       "2026-10-25T02:30:00+01:00",
		"1850-01-01T01:00:00+00:53:28[Europe/Berlin]": "1850-01-01T00:06:32Z",
		"1970-01-01T00:00-00:44:30[Africa/Monrovia]":  "1970-01-01T00:44:30Z",
		"2026-03-01T09:00:00Z[UTC]":                   "2026-03-01T09:00:00Z",
		"2026-03-01T09:00:00+05:30[GMT+05:30]":        "2026-03-01T09:00:00+05:30",
		"2026-03-01T09:00:00[Europe/Berlin]":          "",
		"2026-03-01[Europe/Berlin]":                   "",
		"2026-03-01T09:00:00Z[]":                      "",
		"2026-03-01T09:00:00Z[UTC] or [so]":           "",
		"2026-03-01T09:00:00Z]":                       "",
	} {
		if got, want := WithoutZoneName(text), cmp.Or(converted, text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzWithoutZoneName(f *testing.F) {
	f.Add(int32(1772355600), int16(3208), "[UTC]")
	f.Fuzz(func(t *testing.T, seconds int32, offset int16, junk string) {
		WithoutZoneName(junk)
		if -60 < offset && offset < 0 {
			return // Go cannot format these offsets
		}
		want := time.Unix(int64(seconds), 0).In(time.FixedZone("", int(offset)))
		text := want.Format("2006-01-02T15:04:05Z07:00:00") + "[Some/Zone]"
		got, err := time.Parse(time.RFC3339, WithoutZoneName(text))
		if err != nil || !got.Equal(want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	})
}
