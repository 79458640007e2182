package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
)

// secretValue is a payload value that only readers of events may see.
const secretValue = "c4rd-4111"

const secretReadingResources = `
kind: schema
name: placed
topic: orders
type: Placed
mode: MODE
versions:
  0: {json: {properties: {card: {type: integer}, at: {type: string, format: date}, state: {enum: [open]}}}}
  1: {json: {properties: {card: {type: integer}}}, migrate: {set: {card: int(data.card)}}}
---
kind: subscription
name: cards
topic: orders
schema: stored
retry: {attempts: 1, every: 1ms}
to: {sqlite: {file: x.db, table: cards, upsert: {id: key}, columns: {card: int(data.card)}}}
---
kind: source
name: copies
topic: copies
from: start
events: {topic: orders, schema: stored, data: '{"card": int(data.card)}'}
`

// No error, log line or metric reveals the payload of an invalid event.
func TestPayloadsDoNotLeak(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t, sqliteSinks(&sqlite.Files{Dir: t.TempDir()}))
		c := n.Client()
		add := func(data string) error {
			e := client.Event{Type: "Placed", Data: []byte(data)}
			_, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "1", Events: []client.Event{e}})
			return err
		}
		shown := func(where, text string) {
			t.Helper()
			if i := strings.Index(text, secretValue); i >= 0 {
				t.Errorf("%s: …%s…", where, text[max(0, i-300):min(len(text), i+100)])
			}
		}
		all := []string{`{"card": "` + secretValue + `"}`, `{"at": "` + secretValue + `"}`, `{"state": "` + secretValue + `"}`, `{"` + secretValue[:4] + `": "` + secretValue + `"}`}
		if err := add(all[0]); err != nil {
			t.Fatal(err)
		}
		for _, mode := range []string{"observe", "enforce"} {
			for _, effect := range applyAt(t, n, strings.Replace(secretReadingResources, "MODE", mode, 1)).GetEffects() {
				shown("the apply of "+effect.GetName(), strings.Join(effect.GetNotes(), "\n"))
			}
			for _, data := range all {
				if err := add(data); err != nil {
					shown("a refusal", err.Error())
				} else if mode == "enforce" && data != all[3] {
					t.Errorf("%s is taken", data)
				}
			}
		}
		r := c.Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{Latest: true, Where: "data.card > 1"})
		for range r.All() {
			t.Error("an event matched")
		}
		count, first := r.Unmigrated()
		if shown("a read", first); count == 0 {
			t.Error("no migration failed")
		}
		if err := c.WaitForSubscription(testcluster.Context(t), "cards", ""); err != nil {
			shown("the subscription", err.Error())
		}
		subscriptions, err := gestav1.NewSubscriptionsClient(n.Gateway().AdminConn(serverCaller)).ListSubscriptions(testcluster.Context(t), &gestav1.ListSubscriptionsRequest{})
		if shown("the status", subscriptions.String()); err != nil {
			t.Error(err)
		}
		asked, err := gestav1.NewSchemasClient(n.Gateway().AdminConn(serverCaller)).CheckSchema(testcluster.Context(t), &gestav1.CheckSchemaRequest{Name: "placed"})
		if shown("the check", asked.String()); err != nil || len(asked.GetMisfits()) < 3 {
			t.Errorf("%v, %v", asked, err)
		}
		_, metrics := get(t, n, "/metrics")
		if shown("the metrics", metrics); !strings.Contains(metrics, "gesta_schema_") {
			t.Error("no metric counts the violations")
		}
		shown("the log", n.Log())
		if held := subscriptions.GetLanes()[0].GetHeld(); len(held) != 1 || !held[0].GetParked() {
			t.Errorf("the subscription's expression did not fail: %v", subscriptions)
		}
	})
}
