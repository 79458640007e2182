package main

import (
	"errors"
	"strings"
	"testing"
)

// The events are those of a test binary that gets SIGQUIT after one parallel test has finished and while another hangs.
func TestKilledPackageIsReported(t *testing.T) {
	for _, c := range []struct{ name, last, result string }{
		{"after a passed test", "pass", "fail"},
		{"after a skipped test", "skip", "fail"},
		{"together with go test", "pass", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out, nil)
			for _, e := range []event{
				{Action: "run", Test: "TestWaiting"},
				{Action: "pause", Test: "TestWaiting"},
				{Action: "run", Test: "TestHung"},
				{Action: "pause", Test: "TestHung"},
				{Action: "cont", Test: "TestHung"},
				{Action: "run", Test: "TestHung/sub"},
				{Action: "output", Test: "TestHung/sub", Output: "last log line\n"},
				{Action: "run", Test: "TestDone"},
				{Action: "output", Test: "TestDone", Output: "noise\n"},
				{Action: "output", Test: "TestDone", Output: "--- " + strings.ToUpper(c.last) + ": TestDone (0.00s)\n"},
				{Action: "output", Test: "TestDone", Output: "SIGQUIT: quit\n"},
				{Action: c.last, Test: "TestDone"},
				{Action: c.result},
			} {
				e.Package = modulePrefix + "p"
				r.add(e)
			}
			if r.finish(errors.New("exit status 1")) == nil {
				t.Error("the run succeeded")
			}
			for text, want := range map[string]bool{
				"SIGQUIT: quit": true, "last log line": true, "TestHung, TestHung/sub": true,
				"noise": false, "TestWaiting": false,
			} {
				if strings.Contains(out.String(), text) != want {
					t.Errorf("prints %q: %v, want %v; output:\n%s", text, !want, want, &out)
				}
			}
		})
	}
}
