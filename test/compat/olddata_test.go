package compat

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// These tests open the directories that package event/olddata lists. Each lacks a record that later releases write. They
// cannot be recorded again, so each test says how its directory was made.

// In imports.tar.gz, 0.5 has appended to the topics live, used_dated and used_undated. It has then imported one event into
// each topic but live, twice. imports.json says which points are between the two imports.
func TestPastOfUnrecordedImports(t *testing.T) {
	t.Parallel()
	var isInside map[string]bool
	release05.decode(t, "imports.json", &isInside)
	c := dial(t, release05.open(t, "imports.tar.gz").p.grpc)
	for _, topic := range []string{"dated", "undated", "used_dated", "used_undated", "live"} {
		// An event with its own ID and an earlier time is also what an application writes when it backdates.
		isImport := topic != "live" && topic != "used_dated"
		for at, inside := range isInside {
			expectPastWarning(t, c, topic, at, inside && isImport)
		}
	}
}

// In forked.tar.gz, 0.5 has restored a backup that lacked the newest event of orders, and has appended another.
func TestPastOfUnrecordedFork(t *testing.T) {
	t.Parallel()
	var times map[string]string
	release05.decode(t, "forked.json", &times)
	c := dial(t, release05.open(t, "forked.tar.gz").p.grpc)
	expectPastWarning(t, c, "orders", "time:"+times["lost"], true)
	expectPastWarning(t, c, "orders", "time:"+times["restored"], false)
}

func queryPast(t *testing.T, c *client.Client, topic, at string) (warnings []string, err error) {
	result, err := c.Query(t.Context(), client.Query{SQL: "select key from events where topic = ?", Params: []any{topic}, At: at})
	if err != nil {
		return nil, err
	}
	return result.WarningCodes, nil
}

func expectPastWarning(t *testing.T, c *client.Client, topic, at string, want bool) {
	t.Helper()
	warnings, err := queryPast(t, c, topic, at)
	must(t, err)
	if slices.Contains(warnings, "past_not_covered") != want {
		t.Errorf("topic %s at %s has the warnings %v, want past_not_covered: %t", topic, at, warnings, want)
	}
}

// In unrecorded-source.tar.gz, 0.5 has captured row 1 of the PostgreSQL table items. The source then ran on 0.7, which
// recorded its spans. After a rollback, 0.5 captured row 2, and paused the source.
func TestPastOfUnrecordedSource(t *testing.T) {
	t.Parallel()
	var times map[string]string
	release05.decode(t, "unrecorded-source.json", &times)
	s := release05.open(t, "unrecorded-source.tar.gz")
	s.mustPlay([]exchange{apply("{kind: view, name: items, topic: items, captured: true, history: true}", "")})
	c := dial(t, s.p.grpc)
	expectQuery(t, c, "", "select id from items_history order by _from", "[[1] [2]]")
	expectUnrecordedPast(t, c, "time:"+times["before"])
	for period, want := range map[string]string{"recording": "[[1]] []", "rolled_back": "[[1] [2]] [view_incomplete]"} {
		result, err := c.Query(t.Context(), client.Query{SQL: "select id from items order by id", At: "time:" + times[period]})
		must(t, err)
		if got := fmt.Sprint(result.Rows, slices.Compact(result.WarningCodes)); got != want {
			t.Errorf("in the period %s, got %s, want %s: %q", period, got, want, result.Warnings)
		}
	}
}

// expectUnrecordedPast checks that the captured view items refuses a point, and names its history instead.
func expectUnrecordedPast(t *testing.T, c *client.Client, at string) {
	t.Helper()
	_, err := c.Query(t.Context(), client.Query{SQL: "select * from items", At: at})
	if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), "items_history") {
		t.Errorf("items at %s: got %v, want a refusal that names items_history", at, err)
	}
}

// In removals.tar.gz, 0.7 has compacted and trimmed the topic beats, with records of the causes, and has erased an owner
// from invoices. After a rollback, 0.5 compacted prices and trimmed beats again. The causes must be inferred only once.
//
// The trimmed segments also had a resync and eight spans of a source that captured the topic gone. Span i lasts from second
// 10*i for five seconds. The trim must have kept the resync, the latest span, and a summary of the others.
func TestRemovalsWithoutCauses(t *testing.T) {
	t.Parallel()
	data := filepath.Join(release05.unpack(t, "removals.tar.gz"), "data")
	n := startNode(t, data)
	n.Await("the causes are inferred", func() bool { return recordedCauses(t, n, "prices") == "[inferred]" })
	if got, want := recordedCauses(t, n, "beats"), "[compaction inferred trim]"; got != want {
		t.Errorf("the causes for beats are %s, want %s", got, want)
	}
	resyncKey := coverage.ResyncKey(coverage.Rows{Topic: "gone", KeyPrefix: "items/"}, "id")
	if got := newestRecord(t, n, resyncKey).Resync; got.UpTo != 7 {
		t.Errorf("the resync is %+v, want one up to offset 7", got)
	}
	for second, want := range map[int64]coverage.Reason{1: coverage.Summarized, 70: coverage.Snapshot, 75: ""} {
		if got := n.Coverage(1).Reason("gone", time.Unix(second, 0)); got != want {
			t.Errorf("second %d has the reason %q, want %q", second, got, want)
		}
	}
	n.Stop()

	p := serve(t, current(t), data)
	gesta(t, p.grpc, "{kind: topic, name: invoices, keep: {age: 36500d}}", "apply", "-", "--now") // would change another inference
	at := "time:" + time.Now().UTC().Format(time.RFC3339Nano)
	for topic, lost := range map[string]bool{"beats": true, "prices": true, "invoices": false} {
		if _, err := queryPast(t, dial(t, p.grpc), topic, at); (err != nil) != lost {
			t.Errorf("the past of %s returns %v, want a refusal: %t", topic, err, lost)
		}
	}
}

// recordedCauses formats the causes in a topic's newest coverage record.
func recordedCauses(t *testing.T, n *testcluster.Node, topic string) string {
	return fmt.Sprint(slices.Sorted(maps.Keys(newestRecord(t, n, coverage.TopicKey(topic)).Removals)))
}

// newestRecord returns the coverage record with a key, which is empty if there is none.
func newestRecord(t *testing.T, n *testcluster.Node, key string) coverage.Record {
	reader, err := n.Host().Local(1).Read(t.Context(), event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key),
		From: event.Point{Kind: event.End}, Backwards: true, Limit: 1,
	})
	must(t, err)
	defer reader.Close()
	batch, _ := reader.Next(t.Context())
	if len(batch.Events) == 0 {
		return coverage.Record{}
	}
	var e eventwire.Recorded
	must(t, eventwire.DecodeRecorded(batch.Events[0], &e))
	record, err := coverage.Parse(e.Key, e.Data)
	must(t, err)
	return record
}

// In key-updates.tar.gz, 0.5 has captured an update that changed the key of a row of items from 1 to 2.
func TestKeyUpdatesWithoutLinks(t *testing.T) {
	t.Parallel()
	addr := release05.open(t, "key-updates.tar.gz").p.grpc
	gesta(t, addr, "", "erase", "items/2", "--now", "--yes")
	testkit.Eventually(t, "the receipt names the row's earlier stream", func() bool {
		return strings.Contains(gesta(t, addr, "", "erasures", "items/2", "-o", "json"), "items/1")
	})
}

// In erased-copies.tar.gz, 0.5 has copied orders/a to the derived topic copies, and has then deleted that stream.
func TestErasureOfCopyWithoutInput(t *testing.T) {
	t.Parallel()
	release05.open(t, "erased-copies.tar.gz").mustPlay([]exchange{
		command("erase orders/a --now --yes"),
		jsonCommand("erasures copies/a").until(`"state": ?"erased"`),
	})
}

// In owner-views.tar.gz, 0.6 has erased Ann from orders while the deletion of another stream was pending. Its receipt names
// the view buyers, but not the view's topic.
func TestOwnerReceiptWithUnmarkedView(t *testing.T) {
	t.Parallel()
	addr := release06.open(t, "owner-views.tar.gz").p.grpc
	testkit.Eventually(t, "the receipt is complete, and omits the view", func() bool {
		receipt := gesta(t, addr, "", "erasures", "--owner", "customer/ann", "-o", "json")
		return strings.Contains(receipt, `"state":"erased"`) && !strings.Contains(receipt, "buyers")
	})
}
