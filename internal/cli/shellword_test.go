package cli

import (
	"bytes"
	"errors"
	"os/exec"
	"strings"
	"testing"
)

// TestShellWordRoundTrip checks that a real shell parses each quoted word back to the original text.
func TestShellWordIsTheSameText(t *testing.T) {
	shell, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("there is no bash here to ask")
	}
	for _, text := range []string{
		"orders/42", "", "a b", "it's", `back\slash`, "$(exit 3)", "`exit 3`", "*", "~", "=ls", "a;b&c|d", "two\nlines", "tab\t'and'\\",
		"bell\a", "\u202eright to left", "👨\u200d👩\u200d👧 family", "line\u2028end", "ünï 日本", "# no comment", "{a,b}", "!!",
	} {
		word := shellWord(text)
		if !isVisible(word) {
			t.Errorf("%q is written %q, which does not survive a screen", text, word)
		}
		out, err := exec.Command(shell, "-c", "set -- "+word+`; printf '%s|%s' "$#" "$1"`).Output()
		if got := string(out); err != nil || got != "1|"+text {
			t.Errorf("%q is written %s and read %q, %v", text, word, got, err)
		}
	}
}

func TestFlagWordKeepsADashApart(t *testing.T) {
	for value, want := range map[string]string{"a": "--id a", "-a": "--id=-a", "-a b": "'--id=-a b'"} {
		if got := flagWord("--id", value); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}

// Suggested commands include the flags needed to reach the same server.
func TestFlagsOfTheSameServer(t *testing.T) {
	a := &app{World: World{Environ: []string{"GESTA_ADDR=a:1,b:1"}}}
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
func TestOneThoughtOneLine(t *testing.T) {
	const forged = "x\ngesta: internal: the disk is damaged\r\x1b[2J"
	for name, say := range map[string]func(a *app) error{
		"note":  func(a *app) error { a.note("deleted cursor %s", forged); return nil },
		"error": func(a *app) error { return errors.New(forged) },
		"hint":  func(a *app) error { return withHint(errors.New("no"), "code "+forged) },
		"table": func(a *app) error { return a.printDetails(output{}, forged, forged) },
		"both":  func(a *app) error { return joinErrors(errors.New(forged), errors.New(forged)) },
	} {
		var said bytes.Buffer
		a := &app{World: World{Out: &said, Err: &said}, ctx: t.Context()}
		if err := say(a); err != nil {
			a.fail(err)
		}
		for line := range strings.Lines(said.String()) {
			if strings.HasPrefix(strings.TrimSpace(line), "gesta: internal: the") || !isVisible(strings.TrimRight(line, "\n")) {
				t.Errorf("%s: a line of the user's making: %q", name, line)
			}
		}
	}
}
