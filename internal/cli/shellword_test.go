package cli

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

func TestFlagWordJoinsDashedValue(t *testing.T) {
	for value, want := range map[string]string{"a": "--id a", "-a": "--id=-a", "-a b": "'--id=-a b'"} {
		if got := flagWord("--id", value); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}

// Suggested commands include the flags needed to reach the same server.
func TestFlagsOfTheSameServer(t *testing.T) {
	a := &app{Env: Env{Environ: []string{"GESTA_ADDR=a:1,b:1"}}}
	for _, c := range []struct {
		r    remote
		want string
	}{
		{remote{Addr: []string{"a:1", "b:1"}}, ""},
		{remote{Addr: []string{"c:1"}}, " --addr c:1"},
		{remote{Addr: []string{"a:1", "b:1"}, TLSCA: "my ca.pem"}, " --tls-ca 'my ca.pem'"},
		{remote{Addr: []string{"a:1", "b:1"}, TLS: true}, " --tls"},
	} {
		if got := c.r.flags(a); got != c.want {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
}

// User-supplied text cannot inject a line into any kind of output.
func TestUserTextCannotInjectLines(t *testing.T) {
	const forged = "x\ngesta: internal: the disk is damaged\r\x1b[2J"
	for name, emit := range map[string]func(a *app) error{
		"note":  func(a *app) error { a.note("deleted cursor %s", forged); return nil },
		"error": func(a *app) error { return errors.New(forged) },
		"hint":  func(a *app) error { return withHint(errors.New("no"), "code "+forged) },
		"table": func(a *app) error { return a.printDetails(output{}, forged, forged) },
		"both":  func(a *app) error { return joinErrors(errors.New(forged), errors.New(forged)) },
	} {
		var output bytes.Buffer
		a := &app{Env: Env{Out: &output, Err: &output}, ctx: t.Context()}
		if err := emit(a); err != nil {
			a.fail(err)
		}
		for line := range strings.Lines(output.String()) {
			if strings.HasPrefix(strings.TrimSpace(line), "gesta: internal: the") || !usertext.IsVisible(strings.TrimRight(line, "\n")) {
				t.Errorf("%s: user text injected the line %q", name, line)
			}
		}
	}
}
