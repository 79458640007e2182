package mysql

import (
	"strings"
	"testing"
)

func TestKeyLiteralEncodesUnexpectedText(t *testing.T) {
	for _, form := range []column{{form: asNumber}, {form: asBytes}, {}} {
		for _, text := range []string{"O'Brien", "1 or 1", "1\n", "abc", bytesPrefix + "0'"} {
			if got := form.literal(text); !strings.HasPrefix(got, "_utf8mb4 x'") || strings.Count(got, "'") != 2 {
				t.Errorf("form %v: %q becomes %s", form.form, text, got)
			}
		}
	}
	for _, text := range []string{"0", "-12.50", "1e+21", "1.5e-7", "18446744073709551615"} {
		if got := (&column{form: asNumber}).literal(text); got != text {
			t.Errorf("the number %s becomes %s", text, got)
		}
	}
	if got := (&column{form: asBytes}).literal(bytesPrefix + "00ff"); got != "x'00ff'" {
		t.Errorf("got %s, want a hexadecimal literal", got)
	}
}

func TestRetypedKeyEndsSnapshot(t *testing.T) {
	m := &tableState{Key: []string{"id"}, Columns: []string{"varchar(9)  id"}}
	for typ, want := range map[string]bool{"varchar(20)": true, "varbinary(9)": false, "int unsigned": false} {
		if got := m.hasKeyOf(&table{key: m.Key, columns: []catalogColumn{{name: "id", typ: typ}}}); got != want {
			t.Errorf("%s: got %v, want %v", typ, got, want)
		}
	}
}
