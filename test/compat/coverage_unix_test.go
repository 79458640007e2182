//go:build unix

package compat

import (
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRollbackWithCoverageRecords has a release lead, compact, trim, capture into and mirror a log with coverage records.
// The next upgrade must find those records, and infer the causes of the release's own removals once.
func TestRollbackWithCoverageRecords(t *testing.T) {
	testkit.Slow(t, "starts an earlier release and an external server")
	postgres, err := servers.StartPostgres("wal_level=logical", "fsync=off")
	servers.Require(t, err)
	t.Cleanup(postgres.Stop)
	isLastWithoutRecords := func(r release) bool { return r.name == "804d742c" }
	forEachReleaseThat(t, isLastWithoutRecords, func(t *testing.T, r release) {
		data := filepath.Join(t.TempDir(), "data")
		var lastWithRecords string
		// Virtual time is in the past, so the release need not wait before it removes the events.
		testcluster.Run(t, func(t *testing.T) { lastWithRecords = writeCoverageRecords(t, data) })

		old := serve(t, r.binary(t), data)
		db := coveredLog{t, dial(t, old.grpc)}
		db.keep("beats", "{events: 1}")
		db.keep("prices", "{newest: true, after: 0s}")
		testkit.Eventually(t, "the release compacts, and trims the records", func() bool {
			_, err := os.Stat(lastWithRecords)
			return err != nil && db.count("prices") == 1
		})
		receipt, err := db.OwnerErasure(t.Context(), "customer", "ann")
		if err != nil || receipt.Topics[0].Events != 1 || receipt.MustRepeat {
			t.Errorf("the release returns the receipt %+v and the error %v, want one erased event", receipt, err)
		}
		mirrorEveryTopic(t, old.grpc, data, postgres.URL)
		old.stop(t)

		n := startCoveredNode(t, data)
		n.Await("the causes are inferred", func() bool { return recordedCauses(t, n, "prices") == "[inferred]" })
		if got, want := recordedCauses(t, n, "beats"), "[compaction inferred trim]"; got != want {
			t.Errorf("the causes for beats are %s, want %s", got, want)
		}
		expectTrimmedSpans(t, n)
		n.Stop()

		upgraded := serve(t, current(t), data)
		db = coveredLog{t, dial(t, upgraded.grpc)}
		db.keep("invoices", "{age: 36500d}") // would change the result of another inference
		at := "time:" + time.Now().UTC().Format(time.RFC3339Nano)
		for topic, lost := range map[string]bool{"beats": true, "prices": true, "invoices": false} {
			q := client.Query{SQL: "select count(*) from events where topic = ?", Params: []any{topic}, At: at}
			_, err := db.Query(t.Context(), q)
			if (err != nil) != lost {
				t.Errorf("the past of %s returns %v, want a refusal: %t", topic, err, lost)
			}
		}
		upgraded.stop(t)
	})
}

// writeCoverageRecords compacts and trims one topic, and then writes to others. It returns the newest segment that may
// have a coverage record.
func writeCoverageRecords(t *testing.T, data string) string {
	n := startCoveredNode(t, data)
	db := coveredLog{t, n.Client()}
	for _, step := range []struct{ policy, causes string }{
		{"{newest: true, after: 0s}", "[compaction]"}, {"{events: 1}", "[compaction trim]"},
	} {
		db.put("beats/a", "beats/a")
		db.seal()
		db.put("beats/b")
		db.keep("beats", step.policy)
		<-time.After(3 * time.Minute)
		n.Await("the causes are "+step.causes, func() bool { return recordedCauses(t, n, "beats") == step.causes })
	}
	db.apply("{kind: topic, name: beats}")
	writeSpans(t, n)
	segments, err := filepath.Glob(filepath.Join(data, "shards", "0001", "*.seg"))
	must(t, err)
	db.seal()
	db.put("prices/a", "prices/a", "invoices/ann", "invoices/bob", "beats/c")
	db.apply("{kind: ownership, name: customer, topics: [{topic: invoices, owners: [data.by]}]}")
	_, err = db.EraseOwner(t.Context(), "customer", "ann", client.EraseOwnerOptions{Now: true})
	must(t, err)
	db.seal()
	n.Stop()
	return slices.Max(segments)
}

// mirrorEveryTopic uses a source whose topic has no prefix, so that it decodes each coverage record as a definition.
func mirrorEveryTopic(t *testing.T, addr, data, url string) {
	const resources = `
{kind: source, name: shop, topic: "{table}", postgres: {url: %q, tables: [items]}}
---
{kind: subscription, name: copy, topic: items, from: start, to: {sqlite: {file: shop.db, mirror: true}}}
`
	upstream, err := sql.Open("pgx", url)
	must(t, err)
	defer upstream.Close()
	execSQL(t, upstream, "create table items (id int primary key)", "insert into items values (1), (2)")
	startSource(t, addr, "shop", fmt.Sprintf(resources, url))
	awaitEvents(t, addr, "items", 2)
	awaitDelivery(t, addr, "copy")
	expectRows(t, openSQLite(t, filepath.Dir(data)), "select id from items order by id", "1", "2")
}

func startCoveredNode(t *testing.T, data string, options ...node.Option) *testcluster.Node {
	config := testcluster.DefaultConfig(t)
	config.Data = data
	config.Limits = node.DefaultConfig().Limits
	n := testcluster.NewNode(t, config, options...)
	n.Start()
	return n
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

// coveredLog is a client whose calls must succeed.
type coveredLog struct {
	t *testing.T
	*client.Client
}

func (l coveredLog) apply(text string) {
	_, _, err := l.Apply(l.t.Context(), []client.Declarations{{Text: []byte(text)}}, client.Immediately())
	must(l.t, err)
}

func (l coveredLog) keep(topic, policy string) {
	l.apply(fmt.Sprintf("{kind: topic, name: %s, keep: %s}", topic, policy))
}

// put appends to each stream an event that names its key as the owner.
func (l coveredLog) put(streams ...string) {
	for _, stream := range streams {
		topic, key, _ := strings.Cut(stream, "/")
		e := client.Event{Type: "Changed", Data: fmt.Appendf(nil, `{"by": %q}`, key)}
		_, err := l.Append(l.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}})
		must(l.t, err)
	}
}

// seal ends the open segment with an erasure. It requires virtual time.
func (l coveredLog) seal() {
	l.put("beats/erased")
	_, err := l.Erase(l.t.Context(), "beats", []string{"erased"}, client.EraseOptions{Now: true})
	must(l.t, err)
	<-time.After(time.Minute)
}

func (l coveredLog) count(topic string) (events int) {
	for _, err := range l.Read(l.t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
		must(l.t, err)
		events++
	}
	return events
}
