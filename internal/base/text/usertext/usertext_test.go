package usertext

import (
	"os/exec"
	"testing"
)

// TestShellWordRoundTrip checks that a real shell parses each quoted word back to the original text.
func TestShellWordRoundTrip(t *testing.T) {
	shell, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}
	for _, text := range []string{
		"orders/42", "", "a b", "it's", `back\slash`, "$(exit 3)", "`exit 3`", "*", "~", "=ls", "a;b&c|d", "two\nlines", "tab\t'and'\\",
		"bell\a", "\u202eright to left", "👨\u200d👩\u200d👧 family", "line\u2028end", "ünï 日本", "# no comment", "{a,b}", "!!",
	} {
		word := ShellWord(text)
		if !IsVisible(word) {
			t.Errorf("%q is quoted as %q, which has invisible characters", text, word)
		}
		out, err := exec.Command(shell, "-c", "set -- "+word+`; printf '%s|%s' "$#" "$1"`).Output()
		if got := string(out); err != nil || got != "1|"+text {
			t.Errorf("%q is quoted as %s and parsed as %q, %v", text, word, got, err)
		}
	}
}
