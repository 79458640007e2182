//go:build unix

package sdk

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// testRehearsal rehearses an SDK's handler against itself, on histories that need several parts.
func testRehearsal(t *testing.T, s sdk) {
	addr, _ := startServer(t)
	running := withEnv(s.command(s.handler...), "GESTA_ADDR="+addr)
	background(t, running, s.name != "java", terminate(running)) // the JVM exits with 143 after SIGTERM
	db, err := client.New(client.Options{Addrs: []string{addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	testkit.Eventually(t, "the handler is attached", func() bool {
		kinds, _, _ := db.Kinds(t.Context(), "")
		return len(kinds) > 0
	})
	large := client.Event{Type: "Opened", SchemaVersion: 2, Data: fmt.Appendf(nil, `{"owner":"%0600000d","limit":0}`, 0)}
	for key, events := range map[string][]client.Event{
		"good":       {large, large, {Type: "Deposited", Data: []byte(`{"amount":5}`)}},
		"failing":    {large, {Type: "Crashed", Data: []byte(`{}`)}, large},
		"undeclared": {large, large, {Type: "Stray", Data: []byte(`{}`)}},
	} {
		if _, err := db.Append(t.Context(), client.Append{Topic: "account", Key: key, Events: events}); err != nil {
			t.Fatal(err)
		}
	}
	rehearse := []string{build(t) + "/gesta", "entities", "rehearse", "--addr", addr, "--candidate-timeout", testkit.StartTimeout.String(), "--"}
	cmd := s.command(append(rehearse, s.handler...)...)
	out, err := cmd.CombinedOutput()
	for _, want := range []string{
		"3 entities, 1 passed, 2 failed", "Crashed version 0 (failing, revision 2)", "Stray version 0 (undeclared, revision 3)",
	} {
		if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), want) {
			t.Fatalf("got %v, want exit status 1 and %q:\n%s", err, want, out)
		}
	}
}
