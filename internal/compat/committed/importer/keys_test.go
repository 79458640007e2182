package importer

import (
	"testing"

	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestBinaryKeys(t *testing.T) {
	for _, c := range []struct {
		dialect         document.Dialect
		parts           int
		key, data, want string
	}{
		{document.Postgres, 1, `\x00abff`, `{"a":"AKv/"}`, "AKv/"},
		{document.Postgres, 1, `\x00`, `{"a":"\\x00"}`, `\x00`},
		{document.Postgres, 2, `["7","\\x00abff"]`, `{"a":7,"b":"AKv/"}`, `["7","AKv/"]`},
		{document.MySQL, 1, "\x00\xab\xff", `{}`, "AKv/"},
		{document.MySQL, 1, "abc", `{"a":"YWJj"}`, "YWJj"},
		{document.MySQL, 1, "abc", `{"a":"abc","b":"YWJj"}`, "abc"},
		{document.MySQL, 2, "b64:Nw==.AKv/", `{"a":7,"b":"AKv/"}`, `["7","AKv/"]`},
		{document.MySQL, 2, "b64:!", `{}`, "b64:!"},
	} {
		k := &keyConverter{c.dialect, resource.CommittedRows{Key: []string{"a", "b"}[:c.parts]}, map[int]bool{}}
		for _, data := range []string{c.data, ""} { // an upsert and its deletion
			e := committed.ImportedEntity{Key: c.key, Data: []byte(data)}
			k.convert(&e)
			if e.Base64Key != nil {
				e.Key = *e.Base64Key
			}
			if e.Key != c.want {
				t.Errorf("%s key %q with the data %q: got %q, want %q", c.dialect, c.key, data, e.Key, c.want)
			}
		}
	}
}
