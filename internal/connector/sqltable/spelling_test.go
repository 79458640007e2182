package sqltable

import (
	"strings"
	"testing"
)

func TestSpellingsConflict(t *testing.T) {
	const uuid = "00000000-0000-0000-0000-00000000000"
	for _, test := range []struct {
		conversion Conversion
		// Each entry has two keys. Those in equal have the same value.
		alike, equal []string
	}{
		{ToInteger, []string{"0|10", "-1|1", "007|123", "007|1000"}, []string{
			"7|07", "07|007", "+7|7", "-0|0", "-07|-7", "0|00",
		}},
		{ToDecimal, []string{"1.5|1.25", "1.50|1.25", "10|1.5"}, []string{
			"1.5|1.50", "1|1.0", "1e+2|100", "-0|0", "1.0e+1|0.1e+2",
		}},
		{ToUUID, []string{uuid + "a|" + uuid + "1", uuid + "A|" + uuid + "1"}, []string{
			uuid + "a|" + uuid + "A", uuid + "1|{" + uuid + "1}", uuid + "1|" + strings.ReplaceAll(uuid, "-", "") + "1",
		}},
		{ToBytes, []string{"a|A", `\x0a|\x61`}, []string{`a|\x61`, `\x0a|\x0A`}},
		{ToDate, []string{"2026-01-31|2025-12-01"}, []string{"2026-01-31|20260131", "2026-01-31 09:00|2026-01-31 10:00"}},
		{ToTime, []string{"09:00:00.5|10:00:00", "09:00:00.500|10:00:00.123"}, []string{
			"09:00|09:00:00", "09:00:00.0|09:00:00", "09:00:00.1234|09:00:00.1235",
			"2026-01-31T09:00:00+01:00|2026-01-31T10:00:00+02:00", "2026-01-31T09:00:00-02:00|2026-01-31T10:00:00-01:00",
		}},
		{IgnoreSpaces, []string{"a|bc", "é |bc"}, []string{"a|a ", "a |a  "}},
		{IgnoreCase, []string{"a|é", "A|1"}, []string{"a|A", "é|É", "aB|Ab"}},
		{ToIPAddress, []string{"10.0.0.1|2001:db8::1", "10.0.0.1|10.0.0.0/8", "10.0.0.1/32|10.0.0.0/8"}, []string{
			"10.0.0.1|10.0.0.1/32", "::1|0::1", "::a|::A", "10.0.0.1|010.0.0.1", "10/8|10.0.0.0/8",
			"10.0.0.1|::ffff:10.0.0.1", "::ffff:10.0.0.1|::ffff:a00:1", "::ffff:10.0.0.1|::ffff:10.0.0.1/128",
		}},
		{ToMACAddress, []string{"08:00:2b:01:02:03|08:00:2b:01:02:0a"}, []string{
			"08:00:2b:01:02:03|08-00-2b-01-02-03", "08:00:2b:01:02:03|8:0:2b:1:2:3", "08002b010203|08002B010203",
		}},
		{ToUnknown, nil, []string{"1 day|24 hours"}},
		{IgnoreAccents, []string{"a|b"}, []string{"a|A", "é|è"}},
	} {
		for want, pairs := range map[bool][]string{false: test.alike, true: test.equal} {
			for _, pair := range pairs {
				first, second, _ := strings.Cut(pair, "|")
				a, okA := test.conversion.Spelling(first, 3)
				b, okB := test.conversion.Spelling(second, 3)
				if got := a.Conflicts(b) || b.Conflicts(a); got != want || !okA || !okB {
					t.Errorf("%q: got the spellings %+v and %+v, want a conflict: %t", pair, a, b, want)
				}
			}
		}
	}
}

func BenchmarkUUIDSpelling(b *testing.B) {
	for b.Loop() {
		ToUUID.Spelling("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", 0)
	}
}
