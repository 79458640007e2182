package cli

import (
	"bytes"
	"compress/gzip"
	"errors"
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

func TestCompressedTableFromPipe(t *testing.T) {
	var table bytes.Buffer
	z := gzip.NewWriter(&table)
	_, err := z.Write([]byte("id\tn\na\t1\n"))
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	o := mustRun(t, false, &table, "import", "-", "--topic", "t", "--key-from", "data.id", "--preview", "-o", "json")
	if !strings.Contains(o.out, `{"line":2,"key":"a","type":"","data":{"id":"a","n":1}}`) {
		t.Error(o.out)
	}
}
