package integration

import (
	"fmt"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
)

// sumTable returns a subscription that fills a table from a field. more holds additional fields of the subscription.
func sumTable(name, field, more string) string {
	return fmt.Sprintf("kind: subscription\nname: %s\ntopic: account\nretry: {attempts: 1, every: 1ms}\n%s\n"+
		"to: {sqlite: {file: x.db, table: %[1]s, upsert: {id: key}, columns: {kind: type, sum: %[3]s}}}\n---\n",
		name, more, field)
}

const (
	paidIn = `
kind: schema
name: deposited
topic: account
type: PaidIn
versions:
  0: {json: {required: [sum], properties: {sum: {}}}}
---
`
	// renamed is a schema that renames both the event type and its field.
	renamed = `
kind: schema
name: deposited
topic: account
type: Deposited
aliases: [PaidIn]
versions:
  0: {json: {required: [sum], properties: {sum: {}}}}
  1: {json: {required: [N], properties: {N: {type: number}}}, migrate: {set: {N: %s}, drop: [sum]}}
---
`
	copied = `
kind: source
name: copy
topic: copy
from: start
events: {topic: account, types: [Deposited], where: data.N > 0, data: '{"copied": data.N}'}
`
)

// applyNotes returns the notes of an apply response, one per line.
func applyNotes(done *gestav1.ApplyResourcesResponse) string {
	var all []string
	for _, e := range done.GetEffects() {
		all = append(all, e.GetNotes()...)
	}
	return strings.Join(all, "\n")
}

// paid is the event that an older build of the handler produces.
type paid struct {
	Sum int `json:"sum"`
}

func olderAccount() *client.Entity[balance, deposit, paid] {
	return &client.Entity[balance, deposit, paid]{
		Kind: "account",
		Decide: func(_ balance, c deposit, _ *client.About) (client.Decision[paid], error) {
			return client.Decision[paid]{Events: []paid{{Sum: c.N}}}, nil
		},
		Fold:     func(s balance, e paid) balance { s.Sum += e.Sum; return s },
		Commands: client.Commands[deposit]{"Deposit": deposit{}}, Events: client.Events[paid]{"PaidIn": {0: paid{}}},
	}
}

func appendPayment(t *testing.T, c *client.Client, key, typ string, version uint32, data string) {
	t.Helper()
	e := client.Event{Type: typ, SchemaVersion: version, Data: []byte(data), ContentType: "application/json"}
	if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "account", Key: key, Events: []client.Event{e}}); err != nil {
		t.Fatal(err)
	}
}

// waitFor waits until a subscription has caught up.
func waitFor(t *testing.T, c *client.Client, name string) {
	t.Helper()
	if err := c.WaitForSubscription(testcluster.Context(t), name, ""); err != nil {
		t.Fatal(err)
	}
}

// sumsOf returns the rows of a table as a string.
func sumsOf(t *testing.T, files *sqlite.Files, table string) (rows string) {
	t.Helper()
	file, err := files.Reader("x.db")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.QueryRow("select coalesce(group_concat(row, ', '), '') from (" +
		"select id || ' ' || kind || ' ' || sum as row from " + table + " order by id)").Scan(&rows); err != nil {
		t.Fatal(err)
	}
	return rows
}

// After an event type and its field are renamed, every reader sees both old and new events under the new names.
func TestRenamedEventsAreUpcast(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		files := &sqlite.Files{Dir: t.TempDir()}
		n := testcluster.StartNode(t, sqliteSinks(files))
		c := n.Client()
		older := olderAccount()
		stop := attachService(t, n, client.Service{Name: "accounts", Build: "older", Kinds: []client.Kind{older}})
		if _, err := older.Send(testcluster.Context(t), c, "ann", deposit{N: 5}, ""); err != nil {
			t.Fatal(err)
		}
		stop()
		applyAt(t, n, paidIn+sumTable("sums", "data.sum", "types: [PaidIn]"))
		waitFor(t, c, "sums")
		if got := sumsOf(t, files, "sums"); got != "ann PaidIn 5" {
			t.Fatalf("before the rename, the table has %q", got)
		}

		// A dry run evaluates events in their migrated form.
		next := fmt.Sprintf(renamed, "data.sum") + sumTable("sums", "data.N", "types: [Deposited]") + copied
		dry, err := gestav1.NewResourcesClient(n.Gateway().AdminConn(serverCaller)).ApplyResources(testcluster.Context(t),
			&gestav1.ApplyResourcesRequest{DryRun: true, Files: []*gestav1.ResourceFile{{Text: []byte(next)}}})
		if got := applyNotes(dry); err != nil || !strings.Contains(got, "of the latest 1 events in its topics, 1 match") ||
			!strings.Contains(got, `such as copy/ann Deposited {"copied":5}`) || strings.Contains(got, "missing from all of them") {
			t.Errorf("dry run: %v, %s", err, got)
		}
		applyAt(t, n, next+"---\n"+sumTable("large", "data.N", "where: data.N > 4")+
			sumTable("old", "data.sum", "schema: stored\ntypes: [Deposited]"))
		waitFor(t, c, "large") // by now the other subscriptions use their new definitions too
		appendPayment(t, c, "bob", "PaidIn", 0, `{"sum":6}`)
		appendPayment(t, c, "cid", "Deposited", 1, `{"N":7}`)
		for table, want := range map[string]string{
			"sums":  "ann PaidIn 5, bob Deposited 6, cid Deposited 7", // existing rows are not rewritten
			"large": "ann Deposited 5, bob Deposited 6, cid Deposited 7",
			"old":   "ann PaidIn 5, bob PaidIn 6",
		} {
			waitFor(t, c, table)
			if got := sumsOf(t, files, table); got != want {
				t.Errorf("table %s has %q; want %q", table, got, want)
			}
		}
		made := c.Read(testcluster.Context(t), client.TopicScope("copy"), client.ReadOptions{Follow: true})
		defer made.Close()
		for _, want := range []string{`Deposited 0 {"copied":5}`, `Deposited 0 {"copied":6}`, `Deposited 0 {"copied":7}`} {
			e, err := made.Next()
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintf("%s %d %s", e.Type, e.SchemaVersion, e.Data); got != want {
				t.Errorf("derived: %s; want %s", got, want)
			}
		}
		var typed []string
		byType := client.ReadOptions{Types: []string{"Deposited"}}
		for e, err := range c.Read(testcluster.Context(t), client.TopicScope("account"), byType).All() {
			if err != nil {
				t.Fatal(err)
			}
			typed = append(typed, e.Type)
		}
		if got := strings.Join(typed, " "); got != "PaidIn PaidIn Deposited" {
			t.Errorf("filtered by type, got %s", got)
		}

		var latest []string
		newest := client.ReadOptions{Latest: true, Where: "data.N > 0"}
		for e, err := range c.Read(testcluster.Context(t), client.TopicScope("account"), newest).All() {
			if err != nil {
				t.Fatal(err)
			}
			latest = append(latest, fmt.Sprintf("%s %s %d %s", e.Key, e.Type, e.SchemaVersion, e.Data))
		}
		if got := strings.Join(latest, ", "); got != `ann Deposited 1 {"N":5}, bob Deposited 1 {"N":6}, cid Deposited 1 {"N":7}` {
			t.Errorf("over gRPC, got %s", got)
		}
		status, body := get(t, n, "/v1/streams/account/ann/events?schema=latest")
		if status != 200 || !strings.Contains(body, `"type":"Deposited","schema_version":1,`) || !strings.Contains(body, `"data":{"N":5}`) {
			t.Errorf("by HTTP: %d %s", status, body)
		}

		a := account() // accepted although it knows neither the old type nor the old field
		a.Events = client.Events[deposited]{"Deposited": {1: deposited{}}}
		attachService(t, n, client.Service{Name: "accounts", Kinds: []client.Kind{a}})
		o, err := a.Send(testcluster.Context(t), c, "ann", deposit{N: 10}, "")
		var sum int
		if err == nil {
			err = o.Reply.Into(&sum)
		}
		if err != nil || sum != 15 {
			t.Errorf("the handler has %d, %v; want 15", sum, err)
		}
	})
}

// An event that cannot be migrated blocks only its own stream. Once the migration is fixed, the next attempt migrates
// it again.
func TestFixedMigrationIsRetried(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		files := &sqlite.Files{Dir: t.TempDir()}
		n := testcluster.StartNode(t, sqliteSinks(files))
		c := n.Client()
		appendPayment(t, c, "ann", "PaidIn", 0, `{"sum":"five"}`)
		appendPayment(t, c, "bob", "PaidIn", 0, `{"sum":"6"}`)
		applyAt(t, n, fmt.Sprintf(renamed, "int(data.sum)")+sumTable("sums", "data.N", ""))
		rows := func() string { return sumsOf(t, files, "sums") }
		subscriptions, ctx := gestav1.NewSubscriptionsClient(n.Gateway().AdminConn(serverCaller)), testcluster.Context(t)
		n.Await("the stream is parked", func() (parked bool) {
			list, err := subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: "sums"})
			if err != nil {
				t.Fatal(err)
			}
			for _, lane := range list.GetLanes() {
				for _, held := range lane.GetHeld() {
					parked = held.GetParked() && held.GetKey() == "ann"
					if parked && (!strings.Contains(held.GetReason(), "schema deposited") || strings.Contains(held.GetReason(), "five")) {
						t.Errorf("unexpected parking reason: %s", held.GetReason())
					}
				}
			}
			return parked
		})
		eventuallyEqual(t, "the table", "bob Deposited 6", rows)
		a := account()
		a.Events = client.Events[deposited]{"Deposited": {1: deposited{}}}
		attachService(t, n, client.Service{Name: "accounts", Kinds: []client.Kind{a}})
		status, body := get(t, n, "/v1/entities/account/ann/state")
		if status != 503 || !strings.Contains(body, "fix the migration") || strings.Contains(body, "five") {
			t.Errorf("an entity that cannot be migrated: %d %s", status, body)
		}

		done := applyAt(t, n, fmt.Sprintf(renamed, `'data.sum == "five" ? 5 : int(data.sum)'`))
		if got := applyNotes(done); !strings.Contains(got, "`gesta subscriptions rebuild sums`") ||
			!strings.Contains(got, "rebuilds its snapshots") {
			t.Errorf("notes for a changed migration: %s", got)
		}
		n.Settle()
		_, err := subscriptions.ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: "sums"})
		noError(t, err)
		eventuallyEqual(t, "the table", "ann Deposited 5, bob Deposited 6", rows)
		if o, err := a.Send(testcluster.Context(t), c, "ann", deposit{N: 10}, ""); err != nil || string(o.Reply.Data) != "15" {
			t.Errorf("the entity answers %s, %v", o.Reply.Data, err)
		}

		done = applyAt(t, n, strings.TrimSuffix(fmt.Sprintf(renamed, "data.sum"), "---\n")+"  2: {json: {}}\n")
		if got := applyNotes(done); !strings.Contains(got, "these readers receive both version 1 and version 2: subscription sums") {
			t.Errorf("notes for a version without a migration: %s", got)
		}
	})
}
