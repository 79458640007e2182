package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// erasureFixture is a node whose SQLite files are in its data directory. It runs in virtual time.
type erasureFixture struct {
	t     *testing.T
	files *sqlite.Files
	n     *testcluster.Node
	db    *client.Client
}

func newErasureFixture(t *testing.T) *erasureFixture {
	x := &erasureFixture{t: t, n: testcluster.NewNode(t, testcluster.DefaultConfig(t))}
	x.n.Config.Limits.IDWindow = time.Second
	x.files = &sqlite.Files{Dir: filepath.Join(x.n.Config.Data, "sqlite")}
	x.n.Options = []node.Option{sqliteSinks(x.files), node.WithSinkResidue(x.files.Residue)}
	t.Cleanup(func() {
		if strings.Contains(x.n.Log(), personalData) {
			t.Errorf("the log contains the marker:\n%s", x.n.Log())
		}
	})
	x.start()
	return x
}

func (x *erasureFixture) start() {
	x.n.Start()
	x.db = x.n.Client()
}

func (x *erasureFixture) check(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// apply applies each resource in turn, and lets it process the existing events.
func (x *erasureFixture) apply(resources ...string) {
	x.t.Helper()
	for _, text := range resources {
		q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}, Now: true}
		_, err := gestav1.NewResourcesClient(x.n.Gateway().AdminConn(serverCaller)).ApplyResources(x.t.Context(), q)
		x.check(err)
		x.n.Settle()
	}
}

func (x *erasureFixture) remove(kind, name string) {
	x.t.Helper()
	x.check(x.db.DeleteResource(x.t.Context(), kind, name))
}

// put appends an event that has name both as a value and as a field name.
func (x *erasureFixture) put(topic, key, id, name string) {
	x.t.Helper()
	e := client.Event{ID: id, Type: "Joined", Data: fmt.Appendf(nil, `{"name":%q,"seen":{%[1]q:true}}`, name)}
	_, err := x.db.Append(x.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}})
	x.check(err)
}

// erase erases the stream customers/c-1 immediately.
func (x *erasureFixture) erase() {
	x.t.Helper()
	_, err := x.db.Erase(x.t.Context(), "customers", []string{"c-1"}, client.EraseOptions{Now: true})
	x.check(err)
	x.n.Settle()
}

// awaitNoFile waits until no file contains the marker.
func (x *erasureFixture) awaitNoFile() {
	x.t.Helper()
	awaitPersonalData(x.t, x.n, false)
}

// awaitExpiry waits until retention has deleted all events of a topic.
func (x *erasureFixture) awaitExpiry(name string) {
	x.t.Helper()
	eventuallyEqual(x.t, "the number of events in "+name, "0", func() string {
		topic, err := x.db.Topic(x.t.Context(), name)
		x.check(err)
		return fmt.Sprint(topic.Events)
	})
}

// statuses returns the text of everything that the permission to observe gives access to.
func (x *erasureFixture) statuses(caller gateway.Caller) string {
	x.t.Helper()
	var all strings.Builder
	conn, ctx := x.n.Gateway().AdminConn(caller), x.t.Context()
	add := func(response any, err error) {
		x.t.Helper()
		x.check(err)
		fmt.Fprintln(&all, response)
	}
	subscriptions, schemas := gestav1.NewSubscriptionsClient(conn), gestav1.NewSchemasClient(conn)
	lanes, err := subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{})
	add(lanes, err)
	for _, l := range lanes.GetLanes() {
		add(subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: l.GetSubscription()}))
		brief, cancel := context.WithTimeout(ctx, time.Second)
		_, err := subscriptions.WaitForSubscription(brief, &gestav1.WaitForSubscriptionRequest{Name: l.GetSubscription()})
		cancel()
		fmt.Fprintln(&all, err)
	}
	add(gestav1.NewSourcesClient(conn).ListSources(ctx, &gestav1.ListSourcesRequest{}))
	list, err := schemas.ListSchemas(ctx, &gestav1.ListSchemasRequest{})
	add(list, err)
	for _, s := range list.GetSchemas() {
		add(schemas.CheckSchema(ctx, &gestav1.CheckSchemaRequest{Name: s.GetName()}))
	}
	add(gestav1.NewNodeClient(conn).Status(ctx, &gestav1.StatusRequest{}))
	if text := all.String(); strings.Contains(text, "\x00") || strings.Contains(text, `\x00`) {
		x.t.Errorf("a marked detail was not resolved:\n%s", text)
	}
	return all.String()
}

// observed returns the statuses for a caller that may observe, and read only the given topic.
func (x *erasureFixture) observed(topic string) string {
	x.t.Helper()
	x.apply("{kind: access, name: watch, subjects: [anyone], actions: [observe]}\n---\n" +
		"{kind: access, name: look, subjects: [anyone], actions: [read], topics: [" + topic + "]}")
	access := gestav1.NewAccessClient(x.n.Gateway().AdminConn(serverCaller))
	_, err := access.CloseAccess(x.t.Context(), &gestav1.CloseAccessRequest{Force: true})
	x.check(err)
	text := x.statuses(gateway.Caller{})
	_, err = access.OpenAccess(x.t.Context(), &gestav1.OpenAccessRequest{})
	x.check(err)
	return text
}

func derivedTopic(name, output, input, more string) string {
	return fmt.Sprintf("{kind: source, name: %s, topic: %s, events: {topic: %s%s}}", name, output, input, more)
}

func sqliteTable(name, topic, options, table string) string {
	return fmt.Sprintf("{kind: subscription, name: %s, topic: %s%s, to: {sqlite: {file: %[1]s.db, table: t%[4]s}}}", name, topic, options, table)
}

const (
	copyNameSpec      = ", upsert: {id: key}, columns: {name: data.name}"
	parseNameSpec     = ", upsert: {id: key}, columns: {born: timestamp(data.name)}"
	singleAttemptSpec = ", retry: {attempts: 1, at_least: 1s}"
)

// copyingFeature is a feature that copies or quotes the events of the topic customers.
type copyingFeature struct {
	name string
	// quotes is set if the feature shows the marker in a status.
	quotes bool
	use    func(x *erasureFixture)
}

var copyingFeatures = []copyingFeature{
	{"table", false, func(x *erasureFixture) { x.apply(sqliteTable("latest", "customers", "", copyNameSpec)) }},
	{"event table", false, func(x *erasureFixture) { x.apply(sqliteTable("events", "customers", ", types: [Joined]", "")) }},
	{"rebuilt table", false, func(x *erasureFixture) {
		x.apply(sqliteTable("rebuilt", "customers", "", copyNameSpec))
		_, err := x.db.RebuildSubscription(x.t.Context(), "rebuilt", false)
		x.check(err)
	}},
	{"parked stream", true, func(x *erasureFixture) { x.apply(sqliteTable("parked", "customers", singleAttemptSpec, parseNameSpec)) }},
	{"stopped lane", true, func(x *erasureFixture) {
		x.apply(sqliteTable("stopped", "customers", singleAttemptSpec+", order: strict, on_error: stop", parseNameSpec))
	}},
	{"failing filter", true, func(x *erasureFixture) {
		x.apply(sqliteTable("filtered", "customers", ", where: 'timestamp(data.name) < recorded'", copyNameSpec))
	}},
	{"parking consumer", true, func(x *erasureFixture) {
		x.apply("{kind: subscription, name: mails, topic: customers, from: start}")
		leave := subscribe(x.t, x.db, "mails", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			return client.Park("cannot handle " + string(d.Data))
		})
		x.n.Settle()
		leave()
	}},
	{"derived chain", false, func(x *erasureFixture) {
		x.apply(derivedTopic("first", "first", "customers", ""), derivedTopic("second", "second", "first", ""), sqliteTable("third", "second", "", copyNameSpec))
	}},
	{"former derived topic", false, func(x *erasureFixture) {
		x.apply(derivedTopic("moved", "old", "customers", ""), sqliteTable("of-old", "old", "", copyNameSpec), derivedTopic("moved", "new", "customers", ""))
	}},
	{"deleted source", false, func(x *erasureFixture) {
		x.apply(derivedTopic("kept", "kept", "customers", ""), derivedTopic("gone", "orphan", "kept", ""))
		x.remove("source", "gone")
	}},
	{"failing derived topic", true, func(x *erasureFixture) {
		x.apply(derivedTopic("born", "born", "customers", `, key: '"all"', where: 'key == "c-1"', data: '{"on": timestamp(data.name)}'`),
			sqliteTable("of-born", "born", "", ", upsert: {id: key}"))
	}},
	{"violated schema", true, func(x *erasureFixture) {
		x.apply(`{kind: schema, name: joined, topic: customers, type: Joined, versions: {0: {json: {properties: {seen: {additionalProperties: {type: string}}}}}}}`)
		x.put("customers", "c-1", "", personalData)
	}},
}

// TestErasedMarker plants a marker in a stream, uses features that copy or quote it, and erases the stream. Before the
// erasure, only a caller who may read the stream sees the marker. Afterwards, it is in no file and no output. It runs
// each feature that quotes events alone, and seeded random combinations of all features.
func TestErasedMarker(t *testing.T) {
	for _, f := range copyingFeatures {
		if f.quotes && !testing.Short() {
			t.Run(f.name, func(t *testing.T) {
				testcluster.Run(t, func(t *testing.T) { testErasedMarker(t, []copyingFeature{f}, false) })
			})
		}
	}
	for seed := range uint64(testkit.Scale(3)) {
		rng, features := rand.New(rand.NewPCG(seed, 0)), slices.Clone(copyingFeatures)
		rng.Shuffle(len(features), func(i, j int) { features[i], features[j] = features[j], features[i] })
		if seed != 1 { // one run has all features
			features = features[:3+rng.IntN(4)]
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) { testErasedMarker(t, features, seed%2 == 0) })
		})
	}
}

func testErasedMarker(t *testing.T, features []copyingFeature, restart bool) {
	x := newErasureFixture(t)
	x.put("customers", "c-2", "", "2001-02-03T04:05:06Z")
	x.put("customers", "c-1", "", personalData)
	for _, f := range features {
		t.Log(f.name)
		f.use(x)
	}
	x.n.Settle()
	if text := x.observed("others"); strings.Contains(text, personalData) {
		t.Errorf("a caller who may not read the topic sees the marker:\n%s", text)
	}
	if slices.ContainsFunc(features, func(f copyingFeature) bool { return f.quotes }) {
		if text := x.observed("customers"); !strings.Contains(text, personalData) {
			t.Errorf("a caller who may read the topic does not see the details:\n%s", text)
		}
	}
	if restart {
		x.n.Stop()
		x.start()
		x.n.Settle()
	}
	x.erase()
	if text := x.statuses(serverCaller) + fmt.Sprint(receipt(t, x.db)); strings.Contains(text, personalData) {
		t.Errorf("the erased marker is shown:\n%s", text)
	}
	x.awaitNoFile()
	if len(filesWith(t, x.n.Config.Data, "2001-02-03T04:05:06Z")) == 0 {
		t.Error("another stream was erased too")
	}
}

// TestConsumerReasonSurvivesRestart checks that the reason for parking an event is stored, although not as plain text.
func TestConsumerReasonSurvivesRestart(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", "Ann")
		x.apply("{kind: subscription, name: mails, topic: customers, from: start}")
		leave := subscribe(t, x.db, "mails", client.SubscribeOptions{}, func(context.Context, *client.Delivery) error { return client.Park(personalData) })
		x.n.Settle()
		leave()
		x.n.Stop()
		x.start()
		x.n.Settle()
		if lanes, err := x.db.SubscriptionLanes(t.Context(), ""); err != nil || len(lanes[0].Held) != 1 || lanes[0].Held[0].Reason != personalData {
			t.Errorf("%+v, %v", lanes, err)
		}
		x.awaitNoFile()
	})
}

// TestReceiptNamesOtherCopies checks that the receipt names the copies that an erasure does not reach, and that the
// erasure spares a derived stream that also has other events.
func TestReceiptNamesOtherCopies(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.put("suppliers", "c-1", "", "Acme")
		x.apply(
			derivedTopic("by-name", "by-name", "customers", ", key: data.name"),
			derivedTopic("rekeyed", "rekeyed", "customers", ", key: data.name"),
			derivedTopic("mixed", "mixed", "customers", ""), derivedTopic("mixed", "mixed", "suppliers", ""),
			derivedTopic("unrelated", "unrelated", "suppliers", ""),
			sqliteTable("deleted", "customers", "", copyNameSpec),
			sqliteTable("moved", "customers", "", copyNameSpec), sqliteTable("moved", "customers", "", "2"+copyNameSpec),
		)
		x.remove("source", "rekeyed")
		x.remove("source", "unrelated")
		x.remove("subscription", "deleted")
		x.erase()
		var named []string
		for _, h := range receipt(t, x.db).Holders {
			if h.Kind != "node" && h.Kind != "subscription" {
				named = append(named, h.Kind+" "+h.Name)
			}
		}
		want := []string{"file deleted.db", "sink moved (table t in moved.db)", "source by-name", "topic mixed", "topic rekeyed"}
		if slices.Sort(named); !slices.Equal(named, want) {
			t.Errorf("the receipt names %q, want %q", named, want)
		}
		for topic, want := range map[string]uint64{"mixed": 2, "unrelated": 1} {
			if got, err := x.db.Topic(t.Context(), topic); err != nil || got.Events != want {
				t.Errorf("topic %s has %d events, want %d: %v", topic, got.Events, want, err)
			}
		}
	})
}

// TestFormerCopiesAreErasedBeforeTheirInputs checks the order on which a retry relies to recognize the remaining
// copies, and that an invalid request erases none.
func TestFormerCopiesAreErasedBeforeTheirInputs(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.apply(derivedTopic("first", "first", "customers", ""), derivedTopic("second", "second", "first", ""))
		x.remove("source", "first")
		x.remove("source", "second")
		if _, err := x.db.Erase(t.Context(), "customers", []string{"c-1", ""}, client.EraseOptions{}); client.CodeOf(err) != client.CodeInvalid {
			t.Fatalf("erasing an empty key: %v", err)
		}
		if head, err := x.db.Head(t.Context(), "second", "c-1"); err != nil || head.Revision != 1 {
			t.Fatalf("an invalid request has changed a copy: %+v, %v", head, err)
		}
		x.erase()
		var tombstones []uint64
		for _, topic := range []string{"second", "first", "customers"} {
			head, err := x.db.Head(t.Context(), topic, "c-1")
			x.check(err)
			tombstones = append(tombstones, head.Offset)
		}
		if !slices.IsSorted(tombstones) {
			t.Errorf("the tombstones of the copy's copy, the copy and the original have the offsets %v", tombstones)
		}
		x.awaitNoFile()
	})
}

// TestFormerTopicWithTwoInputs erases two streams whose copies have reached one topic by different paths.
func TestFormerTopicWithTwoInputs(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.put("customers", "c-2", "", personalData)
		x.apply(derivedTopic("left", "left", "customers", ""), derivedTopic("right", "right", "customers", ""),
			derivedTopic("both", "both", "left", `, where: 'key == "c-1"'`), derivedTopic("both", "both", "right", `, where: 'key == "c-2"'`))
		x.remove("source", "both")
		if both, err := x.db.Topic(t.Context(), "both"); err != nil || both.Events != 2 {
			t.Fatalf("the topic has %d copies, want 2: %v", both.Events, err)
		}
		_, err := x.db.Erase(t.Context(), "customers", []string{"c-1", "c-2"}, client.EraseOptions{Now: true})
		x.check(err)
		x.awaitNoFile()
	})
}

// TestEraseEventWithoutKey erases one event of a plain log.
func TestEraseEventWithoutKey(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("journal", "", "e1", personalData)
		x.put("journal", "", "e2", "restock")
		if _, err := x.db.Erase(t.Context(), "journal", []string{""}, client.EraseOptions{}); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("erasing all events without a key: %v", err)
		}
		_, err := x.db.Erase(t.Context(), "journal", nil, client.EraseOptions{Events: []string{"e1"}, Now: true})
		x.check(err)
		x.awaitNoFile()
		if len(filesWith(t, x.n.Config.Data, "restock")) == 0 {
			t.Error("the other event was erased too")
		}
	})
}

// TestProjectionsOutliveExpiredEvents checks that a table and a derived topic outlive their events until the stream is erased or a rebuild
// is confirmed.
func TestProjectionsOutliveExpiredEvents(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		_, err := gestav1.NewClusterClient(x.n.Gateway().AdminConn(serverCaller)).AddShard(t.Context(), &gestav1.AddShardRequest{})
		x.check(err)
		x.apply("{kind: topic, name: customers, shards: [2], keep: {age: 1m}}", "{kind: topic, name: history, shards: [1]}",
			sqliteTable("latest", "customers", "", copyNameSpec),
			derivedTopic("history", "history", "customers", ""))
		x.put("customers", "c-1", "", personalData)
		x.put("customers", "c-2", "", "Ben")
		x.awaitExpiry("customers")
		x.erase()
		x.awaitNoFile()

		rows := func() (n int) {
			x.n.Settle()
			db, err := x.files.Reader("latest.db")
			x.check(err)
			defer db.Close()
			x.check(db.QueryRow("select count(*) from t").Scan(&n))
			return n
		}
		if plan, err := x.db.RebuildSubscription(t.Context(), "latest", true); err != nil || !strings.Contains(fmt.Sprint(plan.Notes), "have expired") {
			t.Errorf("dry run: %+v, %v", plan, err)
		}
		if _, err := x.db.RebuildSubscription(t.Context(), "latest", false); client.CodeOf(err) != client.CodeInvalid || rows() != 1 {
			t.Errorf("unconfirmed rebuild: %v, %d rows", err, rows())
		}
		if _, err := x.db.ForceRebuildSubscription(t.Context(), "latest"); err != nil || rows() != 0 {
			t.Errorf("confirmed rebuild: %v, %d rows", err, rows())
		}
	})
}
