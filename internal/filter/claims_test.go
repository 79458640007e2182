package filter

import (
	"strings"
	"testing"
)

func TestClaims(t *testing.T) {
	l := NewClaims()
	const doc = `{"sub": "u1", "n": 12345678901234567890, "groups": ["a", "b"], "resource_access": {"my.app": {"roles": ["r"]}}}`
	for expression, want := range map[string]string{
		`claims.sub`:                             `"u1"`,
		`claims.n`:                               `12345678901234567890`,
		`claims.groups`:                          `["a", "b"]`,
		`claims.resource_access["my.app"].roles`: `["r"]`,
		`claims.missing`:                         `null`,
		`claims.groups.filter(g, g != "a")`:      `["b"]`,
		`has(claims.email) ? claims.email : claims.sub`:  `"u1"`,
		`"n-" + claims.sub`:                              `"n-u1"`,
		`claims.resource_access["my.app"].roles[0]+"-x"`: `"r-x"`,
	} {
		x, err := l.Value(expression, "user")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := x.Eval(Claims([]byte(doc))); err != nil || string(got.AppendJSON(nil)) != want {
			t.Errorf("%s: %s %v, want %s", expression, got.AppendJSON(nil), err, want)
		}
	}
	for _, wrong := range []string{"sub", "data.total", "claims.sub +"} {
		if _, err := l.Value(wrong, "user"); err == nil || strings.Contains(err.Error(), "payload") {
			t.Errorf("%s: %v", wrong, err)
		}
	}
}
