package committed

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

func TestTableLocations(t *testing.T) {
	locate := func(text string) tableLocation {
		url, table, _ := strings.Cut(text, " ")
		dialect, _, _ := strings.Cut(url, ":")
		return locateTable(&document.Database{Dialect: document.Dialect(dialect), Connection: document.Template{Text: url}}, table, nil)
	}
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"postgres://localhost/shop users", "postgres://u@127.0.0.1:5432/shop public.Users", true},
		{"postgres://db/shop a.users", "postgres://db/shop b.users", false},
		{"postgres://db/shop users", "postgres://db/other users", false},
		{"postgres://db/shop users", "postgres://db:5433/shop users", false},
		{"mysql://db/shop users", "mysql://db/other shop.users", true},
		{"mysql://db/shop users", "mysql://db/shop other.users", false},
	} {
		if got := locate(c.a).mayEqual(locate(c.b)); got != c.same {
			t.Errorf("%s and %s: got %t, want %t", c.a, c.b, got, c.same)
		}
	}
}
