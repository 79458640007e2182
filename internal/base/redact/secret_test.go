package redact

import (
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// TestAddresses checks that the redacted error for a malformed URL contains no secret part of it.
func TestAddresses(t *testing.T) {
	for _, c := range []string{
		"postgres://ada:pa%25ss%40word@db.internal:70000/shop",
		"postgres://ada:pa%25ss%40word@db.internal:x/shop",
		"postgres://ada:pa%ss@word@db.internal/shop",
		"postgres://ada:pa%25ss%40word@db.internal/shop?sslmode=no",
		"postgres://ada@db.internal:x/shop?password=pa%25ss%40word",
		"postgres://ada:pa%25ss%40word@db.internal /shop",
		"https://ada:pa%25ss%40word@db.internal:x/shop",
	} {
		_, err := pgxpool.ParseConfig(c)
		if strings.HasPrefix(c, "https") {
			_, err = url.Parse(c)
		}
		if err == nil {
			continue
		}
		got := Of(c).Redact(err.Error() + " pa%ss@word pa%25ss%40word password=pa%ss@word user=ada host=db.internal")
		for _, word := range []string{"ss@word", "ss%40word", "%25ss", "ada", "internal"} {
			if strings.Contains(got, word) {
				t.Errorf("%s: %s is in %s", c, word, got)
			}
		}
	}
}

func TestOtherTextIsKept(t *testing.T) {
	w := Of("postgres://shop:x1y2z3@db:5432/shop", "Bearer abc")
	for text, want := range map[string]string{
		"relation shopping does not exist": "relation shopping does not exist",
		`role "shop" does not exist`:       `role "***" does not exist`,
		"Bearer abc was refused":           "*** was refused",
		"lookup db: no such host":          "lookup ***: no such host",
		"db":                               "***",
	} {
		if got := w.Redact(text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
