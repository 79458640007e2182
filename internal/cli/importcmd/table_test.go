package importcmd

import (
	"strings"
	"testing"
)

func TestFormatDetection(t *testing.T) {
	for _, c := range []struct {
		name, content string
		table         bool
	}{
		{"-", "a,b\n1,2\n", true},
		{"-", "\"Report\"\n\na;b\n", true},
		{"-", "\xff\xfea\x00\t\x00b\x00", true},
		{"ids.CSV", "id\n1\n", true},
		{"a.csv.gz", "[id],[name]\n", true},
		{"a.csv", `{"a":1,"b":2}`, false},
		{"a.csv", `[{"a":1,"b":2}]`, false},
		{"a.json", "a,b\n", false},
		{"-", "\xff\xfe{\x00,\x00", false},
		{"-", "started, at last\n{\"a\":1}\n", false},
		{"-", "\"a,b\"\n2\n", false},
		{"-", "", false},
	} {
		s, err := newUndecodedSource(c.name, strings.NewReader(c.content), 0)
		if err != nil || s.looksLikeTable() != c.table {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
