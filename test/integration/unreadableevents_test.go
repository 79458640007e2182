package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// appendDirectly appends an event directly to an account's stream, bypassing its handler.
func appendDirectly(t *testing.T, n *testcluster.Node, key string, e client.Event) {
	t.Helper()
	e.Data = []byte(`{}`)
	if _, err := n.Client().Append(testcluster.Context(t), client.Append{Topic: "account", Key: key, Events: []client.Event{e}}); err != nil {
		t.Fatal(err)
	}
}

// An unreadable event that was appended by mistake blocks only its own entity, and does not prevent a handler from
// attaching. A handler that ignores the event can serve that entity too.
func TestUnreadableEventBlocksOnlyItsEntity(t *testing.T) {
	testkit.Slow(t, "waits for a timeout")
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		stop := handler(t, n)
		c := n.Client()
		deposits(t, c, 1, 3)
		appendDirectly(t, n, "a0", client.Event{Type: "Typo"})
		appendDirectly(t, n, "a1", client.Event{Type: "Deposited", SchemaVersion: 7})
		stop()
		stop = handler(t, n) // like a later build
		deposit := func(key string) error {
			_, err := c.Execute(testcluster.Context(t), client.Command{Kind: "account", Key: key, Name: "Deposit", Payload: client.Payload{Data: []byte(`{"N":1}`)}})
			return err
		}
		if err := deposit("a2"); err != nil {
			t.Fatal(err)
		}
		// Use raw gRPC, because the client would retry until its deadline in case a newer build attaches.
		_, err := gestav1.NewEntitiesClient(connect(t, n)).Execute(testcluster.Context(t), &gestav1.ExecuteRequest{Kind: "account", Key: "a0", Command: "Deposit", Payload: &gestav1.Payload{Data: []byte(`{"N":1}`)}})
		if code, details := codeOf(t, err); code != "unavailable" || details["unreadable"] != "Typo version 0" || !strings.Contains(err.Error(), "ignore") {
			t.Errorf("%v %v", err, details)
		}
		stop()
		a := account()
		a.Ignored = map[string][]uint32{"Typo": nil, "Deposited": {7}}
		attachService(t, n, client.Service{Name: "accounts", Kinds: []client.Kind{a}})
		for _, key := range []string{"a0", "a1", "a2"} {
			if err := deposit(key); err != nil {
				t.Errorf("%s: %v", key, err)
			}
		}
	})
}

// A webhook does not receive the event types that its kind ignores.
func TestWebhookSkipsIgnoredEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := testcluster.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, _ := io.ReadAll(r.Body)
			var q struct{ Events []struct{ Type string } }
			if err := json.Unmarshal(text, &q); err != nil || len(q.Events) != 1 || q.Events[0].Type != "Deposited" {
				http.Error(w, "what?", http.StatusInternalServerError)
				return
			}
			fmt.Fprint(w, `{"decisions":[{}]}`)
		}))
		file := filepath.Join(t.TempDir(), "webhooks.json")
		text := fmt.Sprintf(`{"handlers":[{"url":%q,"service":"s","kinds":[{"name":"account","events":[{"name":"Deposited"}],"ignored":[{"name":"Typo"}]}]}]}`, s.URL)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c := testcluster.DefaultConfig(t)
		c.Webhooks = file
		n := start(t, c)
		appendDirectly(t, n, "a", client.Event{Type: "Deposited"})
		appendDirectly(t, n, "a", client.Event{Type: "Typo"})
		if _, err := n.Client().Execute(testcluster.Context(t), client.Command{Kind: "account", Key: "a", Name: "Deposit"}); err != nil {
			t.Error(err)
		}
	})
}
