package resourcecmd

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// TestDescribeLane checks that a narrow terminal shows the whole reason, that the head is never below the offset, and
// that on_error appears only while the policy is suspended.
func TestDescribeLane(t *testing.T) {
	for _, suspended := range []bool{false, true} {
		var out strings.Builder
		a := &command.App{Env: command.Env{Out: &out, OutTerminal: true, Width: 80}}
		lane := client.SubscriptionLane{Offset: 12, Head: 10, PolicyHeld: suspended, Reason: strings.Repeat("cause ", 50) + "remedy"}
		if err := describeLane(a, command.OutputFlag{Output: "auto"}, lane); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(got, "remedy offset 12 head 12") || strings.Contains(got, "on_error") != suspended {
			t.Errorf("suspended=%v:\n%s", suspended, &out)
		}
	}
}

func TestRestartPreviewNamesRepeatedCommands(t *testing.T) {
	for _, c := range []struct{ spec, want string }{
		{`{"to":{"entity":{"kind":"account"}}}`, ", and their commands to account entities would be executed again"},
		{`{}`, ""},
		{"", ", and any commands that they send to entities would be executed again"},
	} {
		if got := repeatedCommands([]byte(c.spec)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.spec, got, c.want)
		}
	}
}

func TestLagIncludesBlockedStreams(t *testing.T) {
	held := make([]client.HeldStream, 2)
	for want, lane := range map[string]client.SubscriptionLane{
		"0": {}, "2+": {Held: held}, "5+": {Lag: 3, Held: held}, "unknown": {LagUnknown: true, Held: held},
	} {
		if got := laneLag(lane); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
