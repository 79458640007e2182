package main

import (
	"errors"
	"strings"
	"testing"
)

func TestVerdict(t *testing.T) {
	test := func(name, action, output string) []event {
		return []event{{Action: "output", Test: name, Output: output}, {Action: action, Test: name}}
	}
	flaky := test("TestFlaky", "fail", "flaky output\n")
	for name, c := range map[string]struct {
		events  []event
		result  string // of the package; "" if go test died first
		succeed bool
		prints  string
	}{
		"pass":                {test("TestA", "pass", "noise\n"), "pass", true, "1 passed, 0 failed"},
		"failure":             {test("TestA", "fail", "got 1, want 2\n"), "fail", false, "got 1, want 2"},
		"quarantined failure": {flaky, "fail", true, "fail: p TestFlaky (times out)"},
		"another failure too": {append(test("TestA", "fail", ""), flaky...), "fail", false, "p TestA"},
		"quarantined panic":   {test("TestFlaky", "fail", "panic: boom\n"), "fail", false, "boom"},
		"unfinished test": {
			append([]event{{Action: "output", Test: "TestA/sub", Output: "stuck\n"}}, flaky...), "fail", false, "stuck"},
		"failure in TestMain": {[]event{{Action: "output", Output: "leak\n"}}, "fail", false, "leak"},
		"go test died":        {test("TestA", "pass", ""), "", false, "1 passed"},
		"no test files":       {nil, "skip", false, "0 passed"},
		"no subtest matches": {
			append(test("TestA", "pass", ""), event{Action: "output", Output: "testing: warning: no tests to run\n"}),
			"pass", false, "0 failed"},
	} {
		t.Run(name, func(t *testing.T) {
			quarantine, err := parseQuarantine("# comment\n\np TestFlaky times out\n")
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			r := newReport(&out, quarantine)
			for _, e := range append(c.events, event{Action: c.result}) {
				e.Package = modulePrefix + "p"
				r.add(e)
			}
			var exit error
			if c.result != "pass" && c.result != "skip" {
				exit = errors.New("exit status 1")
			}
			err = r.finish(exit)
			if (err == nil) != c.succeed || !strings.Contains(out.String(), c.prints) || strings.Contains(out.String(), "noise") {
				t.Errorf("verdict %v, output:\n%s", err, &out)
			}
		})
	}
}

func TestQuarantineRequiresASymptom(t *testing.T) {
	if _, err := parseQuarantine("p TestFlaky\n"); err == nil {
		t.Error("accepted an entry without a symptom")
	}
}
