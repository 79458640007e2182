package main

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each kind of step fails if the client does something else. The scripts demand wrong behavior of a correct client.
func TestScriptsDetectViolations(t *testing.T) {
	const (
		head   = "connect\n" + `call {"op": "head", "topic": "t", "key": "k"}` + "\nexpect a Head\n"
		follow = "connect\n" + `call {"op": "read", "topic": "t", "follow": true}` + "\nexpect a Read\n"
	)
	for script, want := range map[string]string{
		head + "fail busy\nerror":                                        "s:5: the call must end, but the client sent Head on server a",
		head + "fail gone\nrepeat a":                                     "s:5: the client sent no request; the driver printed",
		head + "fail busy\nrepeat b":                                     "want Head on server b",
		head + "fail gone\nresult":                                       "want the result",
		head + "hang\nresult":                                            "the call did not end: timed out",
		head + "fail busy\nalways 3":                                     "must back off",
		head + "fail busy\nquiet 1s":                                     "must wait, but it sent",
		head + "reply\nquiet 1s":                                         "must wait, but the driver printed",
		head + "reply\nresult\neventually b Head":                        "want Head on server b",
		head + "reply\nresult\nsteadily b Head 1s":                       "want Head on server b",
		head + `reply {"revision": 2}` + "\n" + `result {"revision": 3}`: "result.revision is 2, want 3",
		head + `reply {"revision": "$unset"}`:                            "variable $unset has no value",
		head + `reply {"version": 2}`:                                    "unknown field",
		follow + `reply {"position": "p"}` + "\nfail busy\nrepeat a":     "changed the request",
		follow + "canceled":                                              "did not cancel its Read call",
		follow + `flood {"position": "$filler(1000000)"}`:                "received 128 MiB",
		"connect\n" + `call {"op": "fly"}` + "\nerror":                   "unknown client",
		"expect a Head":                                                  "no call is in progress",
		"reply":                                                          "no request",
	} {
		if strings.Contains(script, "flood") && testing.Short() {
			continue
		}
		s, err := conformance.ParseClient("s", script)
		if err != nil {
			t.Fatal(err)
		}
		testkit.VirtualTime(t, func(t *testing.T) {
			if err := start(t).Play(t.Context(), s); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s\ngot %v, want %s", script, err, want)
			}
		})
	}
}
