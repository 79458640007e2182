package display

import (
	"bytes"
	"testing"
)

func TestLineIsPrintedAboveThePrompt(t *testing.T) {
	var out bytes.Buffer
	p := &Prompt{Text: "dev> ", Out: &out, Terminal: true}
	p.Show()
	p.PrintAbove(&out, "n1 was killed")
	if got, want := out.String(), "dev> \r\x1b[Kn1 was killed\ndev> "; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
