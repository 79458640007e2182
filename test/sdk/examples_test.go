//go:build unix

package sdk

import (
	"bufio"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// featureExamples run the programs in testdata, which use the main features of each SDK in a few lines.
var featureExamples = map[string]func(*testing.T, sdk, *cluster){"python": testPythonExample, "typescript": testTypeScriptExample}

func testPythonExample(t *testing.T, s sdk, c *cluster) {
	text, err := os.ReadFile("testdata/shows.py.txt")
	if err != nil {
		t.Fatal(err)
	}
	definitions, _, _ := strings.Cut(string(text), "with Client()")
	python := s.driver[0]
	handler := withEnv(s.command(python, "-c", definitions+`Client().serve(shows, service="tickets")`), c.env())
	background(t, handler, true, terminate(handler))
	testkit.Eventually(t, "the handler attaches", func() bool {
		kinds, _, err := c.db.Kinds(t.Context(), "show")
		return err == nil && len(kinds) == 1 && strings.Join(kinds[0].Commands, " ") == "Reserve"
	})
	run(t, withEnv(s.command(python, "shows.py"), c.env()))
	if state, err := c.db.State(t.Context(), "show", "friday"); err != nil || string(state.Data) != `{"free":98}` {
		t.Errorf("state %s: %v", state.Data, err)
	}
}

func testTypeScriptExample(t *testing.T, s sdk, c *cluster) {
	program := withEnv(s.command("node", "shows.js"), c.env(), "NO_COLOR=1")
	out, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	background(t, program, false, terminate(program)) // it follows the topic forever
	defer time.AfterFunc(testkit.Timeout, terminate(program)).Stop()
	c.append(t, "show", "sunday", "Released")
	for lines := bufio.NewScanner(out); lines.Text() != "sunday 1 Released"; {
		if !lines.Scan() {
			t.Fatal("the program did not print the event")
		}
	}
	if head, err := c.db.Head(t.Context(), "visits", "home"); err != nil || head.Revision != 1 {
		t.Errorf("head %+v: %v", head, err)
	}
}

// append appends an event without data.
func (c *cluster) append(t *testing.T, topic, key, eventType string) {
	t.Helper()
	if _, err := c.db.Append(t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: eventType, Data: []byte("{}")}}}); err != nil {
		t.Fatal(err)
	}
}
