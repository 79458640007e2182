package sqltable

import "testing"

func TestParseTimestamp(t *testing.T) {
	const utc, local, date, rejected = "2026-03-01 08:00:00Z", "2026-03-01 08:00:00", "2026-03-01", ""
	for want, all := range map[string][]string{
		utc: {"2026-03-01T08:00:00Z", "2026-03-01T10:00:00+02:00", "2026-03-01T10:00+0200", "2026-03-01 03:00:00-05",
			"2026-03-01 08:53:28+00:53:28", "2026-03-01 08:00:00 UTC", "20260301T100000+0200", "20260301T080000Z",
			"Sun, 01 Mar 2026 08:00:00 GMT", "Sun, 1 Mar 2026 10:00:00 +0200", "2026-03-01T09:00:00+01:00[Europe/Berlin]"},
		local:           {"2026-03-01T08:00:00", "2026-3-1 8:00:00", "2026/03/01 08:00", "20260301T080000", "20260301080000"},
		date:            {"2026-03-01", "20260301", "2026-3-1", "2026/03/01", "1 March 2026", "Mar 1, 2026"},
		"5874897-12-31": {"5874897-12-31"},
		rejected: {"", "today", "01/03/2026", "26-03-01", "1772352000", "2026-03-01T23:59:60Z", "2026-03-01 10:00:00 CET",
			"2026-03-01 10:00:00 UTC+2", "Sun, 01 Mar 2026 03:00:00 EST", "2026-03-01T09:00:00[Europe/Berlin]"},
	} {
		for _, s := range all {
			at, err := ParseTimestamp(s)
			got := at.Date
			if at.Clock != "" {
				got += " " + at.Clock + Fraction(at.Fraction, 6)
			}
			if at.UTC {
				got += "Z"
			}
			if got != want || (err != nil) != (want == rejected) {
				t.Errorf("%q: got %q, %v, want %q", s, got, err, want)
			}
		}
	}
}
