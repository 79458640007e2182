package integration

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// The commands and the event of the kinds writer and reader.
type (
	// postNotes sends each note to reader/To. With After, it sets a timer for each, named by its index.
	postNotes struct {
		To    string
		Notes []string
		After time.Duration
	}
	takeNote     struct{ Text string }
	noteReturned struct{ client.ActionFailure }
	noteHandled  struct{}
)

// poisonNote is a note on which readers fail until they are repaired.
const poisonNote = "poison"

// noteService has writers that send notes to readers. The notes are stored only in actions.
type noteService struct {
	repaired      atomic.Bool
	snapshotEvery int

	mu   sync.Mutex
	seen map[string][]string // by entity, the notes that it has taken or the outcomes of those that were returned
}

func (s *noteService) decide(_ struct{}, command any, about *client.About) (client.Decision[noteHandled], error) {
	d, text := client.Decision[noteHandled]{Events: []noteHandled{{}}}, ""
	switch c := command.(type) {
	case postNotes:
		for i, text := range c.Notes {
			a := client.Send("reader", c.To, "Take", takeNote{text})
			if c.After > 0 {
				a = client.Timer(fmt.Sprint(text[:1], i), about.Received.Add(c.After), "Take", takeNote{text}).To("reader", c.To)
			}
			d.Actions = append(d.Actions, a.OnFailure("Returned"))
		}
		return d, nil
	case takeNote:
		if text = c.Text; strings.HasPrefix(text, poisonNote) && !s.repaired.Load() {
			return d, errors.New("cannot read the note " + text)
		}
	case noteReturned:
		text = c.Outcome
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.seen[about.Key], text) { // a command may be decided more than once
		s.seen[about.Key] = append(s.seen[about.Key], text)
	}
	return d, nil
}

// serve attaches a handler for the given kinds to a node.
func (s *noteService) serve(t *testing.T, n *testcluster.Node, kinds ...string) (stop func()) {
	service := client.Service{Name: strings.Join(kinds, "-")}
	for _, kind := range kinds {
		e := &client.Entity[struct{}, any, noteHandled]{
			Kind: kind, NewLife: true, SnapshotEvery: s.snapshotEvery, Decide: s.decide, Fold: func(struct{}, noteHandled) struct{} { return struct{}{} },
			Commands: client.Commands[any]{"Post": postNotes{}, "Take": takeNote{}, "Returned": noteReturned{}},
			Events:   client.Events[noteHandled]{"Handled": {0: noteHandled{}}},
		}
		if kind != "reader" {
			e.Sends = []string{"reader"}
		}
		service.Kinds = append(service.Kinds, e)
	}
	return attachService(t, n, service)
}

// await waits until an entity has seen exactly the given notes.
func (s *noteService) await(t *testing.T, key string, want ...string) {
	t.Helper()
	eventuallyEqual(t, "the notes of "+key, strings.Join(want, " "), func() string {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Join(s.seen[key], " ")
	})
}

func newNoteService() *noteService { return &noteService{seen: map[string][]string{}} }

// eventuallyEqual waits, in virtual time, until get returns want.
func eventuallyEqual(t *testing.T, what, want string, get func() string) {
	t.Helper()
	var got string
	testkit.PollFor(15*time.Minute, func() bool {
		got = get()
		return got == want
	})
	if got != want {
		t.Fatalf("%s: got %q, want %q", what, got, want)
	}
}

func postNote(t *testing.T, db *client.Client, sender string, p postNotes) {
	t.Helper()
	kind, key, _ := strings.Cut(sender, "/")
	payload, _ := client.PayloadOf(p)
	if _, err := db.Execute(t.Context(), client.Command{Kind: kind, Key: key, Name: "Post", Payload: payload}); err != nil {
		t.Fatal(err)
	}
}

// listedTimers formats the result of a query as KEY:NAME words.
func listedTimers(t *testing.T, db *client.Client, q client.TimerQuery) string {
	t.Helper()
	list, err := db.Timers(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, timer := range list.Timers {
		words = append(words, timer.Key+":"+timer.Name)
	}
	if list.Truncated {
		words = append(words, "more")
	}
	return strings.Join(words, " ")
}

// awaitActions waits until the result of a query, as PAYLOAD:STATE words, is want.
func awaitActions(t *testing.T, db *client.Client, q client.ActionQuery, want string) (list client.ActionList) {
	t.Helper()
	eventuallyEqual(t, fmt.Sprintf("the actions of %+v", q), want, func() string {
		var err error
		if list, err = db.PendingActions(t.Context(), q); err != nil {
			return err.Error()
		}
		var words []string
		for _, a := range list.Actions {
			words = append(words, strings.TrimSuffix(strings.TrimPrefix(string(a.Command.Payload), `{"Text":"`), `"}`)+":"+a.State)
		}
		if list.Truncated {
			words = append(words, "more")
		}
		return strings.Join(words, " ")
	})
	return list
}

// virtualRequest sends an HTTP request to a node in virtual time, and returns the status and the body without whitespace.
func virtualRequest(t *testing.T, n *testcluster.Node, method, path, body string) string {
	t.Helper()
	request, _ := http.NewRequestWithContext(t.Context(), method, "http://"+n.HTTPAddr()+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response, err := testcluster.HTTPClient(t).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", strings.Join(strings.Fields(string(text)), ""))
}

func expectContains(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%.600q does not contain %q", got, part)
		}
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestActionsAPIThroughAnyNode runs each call through the nodes of a cluster in which the senders' shard has only one
// replica.
func TestActionsAPIThroughAnyNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, notes := newTestCluster(t, "n1", "n2", "n3"), newNoteService()
		c.Start()
		nodes := []*client.Client{c.Node("n1").PinnedClient(), c.Node("n2").PinnedClient(), c.Node("n3").PinnedClient()}
		shard, err := nodes[0].AddShard(t.Context(), 1)
		noError(t, err)
		_, err = nodes[0].CreateTopic(t.Context(), "writer", client.OnShards(shard.Shard))
		noError(t, err)
		notes.serve(t, c.Node("n1"), "writer", "reader")
		for i, db := range nodes {
			testTimerCalls(t, db, notes, fmt.Sprint("t", i))
		}
		// Parking takes long even in virtual time, so use only a node that has no replica of the shard.
		name := "n1"
		if c.Host(name).Local(shard.Shard) != nil {
			name = "n2"
		}
		n := c.Node(name)
		testParkedActions(t, n.PinnedClient(), notes, "p")

		postNote(t, nodes[0], "writer/a/b", postNotes{To: "http", Notes: []string{"x"}, After: time.Hour})
		expectContains(t, virtualRequest(t, n, "GET", "/v1/timers?kind=writer&key=a%2Fb", ""), `200 {"timers":[{"kind":"writer","key":"a/b","name":"x0","due":"`,
			`"command":{"kind":"reader","key":"http","name":"Take",`, `"payload":{"Text":"x"},"on_failure":"Returned"}}],"truncated":false,"now":"`, `"paused":""}`)
		for _, r := range []struct{ method, path, body, want string }{
			{"GET", "/v1/timers?due_within_seconds=9e9", "", `200 {"timers":[{`},
			{"GET", "/v1/timers?kind=unknown&key=k", "", `200 {"timers":[],`},
			{"GET", "/v1/timers", "", "400 "},
			{"GET", "/v1/timers?key=k", "", "400 "},
			{"GET", "/v1/timers?due_within_seconds=-1", "", "400 "},
			{"GET", "/v1/actions?kind=@outbox", "", "400 "},
			{"GET", "/v1/actions", "", `200 {"actions":[],"truncated":false}`},
			{"POST", "/v1/timers/writer/a%2Fb/fire", `{}`, "404 "},
			{"POST", "/v1/timers/writer/a%2Fb/fire", `{"name":"x0"}`, "204 "},
			{"POST", "/v1/timers/unknown/k/cancel", `{"name":"x0"}`, "404 "},
			{"POST", "/v1/actions/writer/k/abandon", `{"id":"none"}`, "404 "},
			{"POST", "/v1/timers/advance", `{"duration_seconds":60}`, "501 "},
		} {
			if got := virtualRequest(t, n, r.method, r.path, r.body); !strings.HasPrefix(got, r.want) {
				t.Errorf("%s %s: got %s, want %s", r.method, r.path, got, r.want)
			}
		}
		metrics := virtualRequest(t, n, "GET", "/metrics", "")
		expectContains(t, metrics, `gesta_actions_total{kind="reader",outcome="abandoned"}1`)
	})
}

// testTimerCalls lists, fires, cancels and pauses the timers of writer/key.
func testTimerCalls(t *testing.T, db *client.Client, notes *noteService, key string) {
	ctx, own := t.Context(), client.TimerQuery{Kind: "writer", Key: key}
	expect := func(q client.TimerQuery, want string) {
		t.Helper()
		if got := listedTimers(t, db, q); got != strings.ReplaceAll(want, "K", key) {
			t.Errorf("%s: got the timers %q, want %q", key, got, want)
		}
	}
	postNote(t, db, "writer/"+key, postNotes{To: "of-" + key, Notes: []string{"a", "b"}, After: 48 * time.Hour})
	noError(t, db.PauseTimers(ctx))
	postNote(t, db, "writer/"+key, postNotes{To: "of-" + key, Notes: []string{"c"}, After: time.Second})
	<-time.After(3 * time.Second)
	now, year := time.Duration(0), 365*24*time.Hour
	expect(own, "K:c0 K:a0 K:b1")
	expect(client.TimerQuery{DueWithin: &now}, "K:c0")
	expect(client.TimerQuery{Kind: "writer", DueWithin: &year, Limit: 2}, "K:c0 K:a0 more")
	expect(client.TimerQuery{Kind: "reader", DueWithin: &year}, "")
	if list, err := db.Timers(ctx, own); err != nil || list.Paused == "" {
		t.Errorf("the pause is not reported: %v", err)
	}

	noError(t, db.CancelTimer(ctx, "writer", key, "a0"))
	noError(t, db.FireTimer(ctx, "writer", key, "b1"))
	wantCode(t, db.FireTimer(ctx, "writer", key, "a0"), client.CodeNotFound)
	wantCode(t, db.CancelTimer(ctx, "writer", key, "b1"), client.CodeNotFound)
	notes.await(t, "of-"+key, "b")
	noError(t, db.ResumeTimers(ctx))
	notes.await(t, "of-"+key, "b", "c")
	expect(own, "")
}

// testParkedActions parks two actions of writer/key. It abandons the first, and replays the second after a repair.
func testParkedActions(t *testing.T, db *client.Client, notes *noteService, key string) {
	ctx, own := t.Context(), client.ActionQuery{Kind: "writer", Key: key}
	notes.repaired.Store(false)
	postNote(t, db, "writer/"+key, postNotes{To: "of-" + key, Notes: []string{"a", "poison1", "b", "poison2", "c"}})
	list := awaitActions(t, db, own, "poison1:parked b:blocked poison2:blocked c:blocked")
	expectContains(t, list.Actions[0].Reason, "cannot read the note")
	awaitActions(t, db, client.ActionQuery{Limit: 2}, "poison1:parked b:blocked more")
	awaitActions(t, db, client.ActionQuery{Kind: "reader"}, "")

	wantCode(t, db.AbandonAction(ctx, "writer", key, list.Actions[1].ID), client.CodeConflict)
	noError(t, db.AbandonAction(ctx, "writer", key, list.Actions[0].ID))
	wantCode(t, db.AbandonAction(ctx, "writer", key, list.Actions[0].ID), client.CodeNotFound)
	notes.await(t, key, "abandoned")
	awaitActions(t, db, own, "poison2:parked c:blocked")

	// A restart does not skip undelivered actions.
	_, err := db.RestartSubscription(ctx, "@actions.reader", client.SubscriptionRestart{From: "end"})
	noError(t, err)
	awaitActions(t, db, own, "poison2:parked c:blocked")

	notes.repaired.Store(true)
	noError(t, db.ReplaySubscription(ctx, "@actions.reader", "", ""))
	notes.await(t, "of-"+key, "a", "b", "poison2", "c")
	awaitActions(t, db, client.ActionQuery{}, "")
}

// TestActionPermissions checks which callers can see and change timers and actions, and that none can reach the topics
// that store them.
func TestActionPermissions(t *testing.T) {
	testkit.Slow(t, "parks actions")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		notes.serve(t, x.n, "writer", "editor", "reader")
		for _, kind := range []string{"writer", "editor"} {
			postNote(t, x.db, kind+"/k", postNotes{To: kind, Notes: []string{poisonNote}})
			postNote(t, x.db, kind+"/k", postNotes{To: kind, Notes: []string{"t"}, After: time.Hour})
		}
		awaitActions(t, x.db, client.ActionQuery{}, "poison:parked poison:parked")
		expectSystemTopicsHidden(t, x)

		g := &enforcedNode{Node: x.n, t: t, admin: admin.WithCaller(ctx, gateway.Caller{Local: true, Identity: authz.Server()})}
		g.applyRule("authors", "subjects: [cert:author, cert:both]\nactions: [read]\ntopics: [writer]\n")
		g.applyRule("both", "subjects: [cert:both]\nactions: [read]\ntopics: [reader]\n")
		g.applyRule("observers", "subjects: [cert:observer]\nactions: [observe]\n")
		g.applyRule("senders", "subjects: [cert:sender]\nactions: [operate]\ntopics: [writer]\n")
		g.applyRule("targets", "subjects: [cert:target]\nactions: [operate]\ntopics: [reader]\n")
		_, err := g.Internals().Authn.CloseAccess(g.admin, &gestav1.CloseAccessRequest{Force: true})
		noError(t, err)
		for name, want := range map[string]string{
			"author": "timers=writer actions=writer list", "both": "timers=writer actions=writer reason list", "observer": "",
			"sender": "fire cancel abandon cancel-all abandon-all", "target": "replay",
		} {
			if got := permittedActionCalls(t, x.n, name); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	})
}

// permittedActionCalls returns a word for each thing that a subject can see or do.
func permittedActionCalls(t *testing.T, n *testcluster.Node, subject string) string {
	conn := n.Gateway().AdminConn(gateway.Caller{Name: subject, Addr: "192.0.2.1:1", Identity: &authz.Identity{Subject: "cert:" + subject}})
	api, ctx := gestav1.NewActionsClient(conn), t.Context()
	var words []string
	timers, err := api.ListTimers(ctx, &gestav1.ListTimersRequest{DueWithin: durationpb.New(2 * time.Hour)})
	noError(t, err)
	for _, timer := range timers.GetTimers() {
		words = append(words, "timers="+timer.GetKind())
	}
	actions, err := api.ListActions(ctx, &gestav1.ListActionsRequest{})
	noError(t, err)
	for _, a := range actions.GetActions() {
		if words = append(words, "actions="+a.GetKind()); strings.Contains(a.GetReason(), "cannot read the note") {
			words = append(words, "reason")
		}
	}
	try := func(word string) func(any, error) {
		return func(_ any, err error) {
			if errs.CodeOf(err) != errs.Forbidden {
				words = append(words, word)
			}
		}
	}
	try("list")(api.ListTimers(ctx, &gestav1.ListTimersRequest{Kind: "writer", Key: "k"}))
	try("list-other")(api.ListActions(ctx, &gestav1.ListActionsRequest{Kind: "editor"}))
	try("fire")(api.FireTimer(ctx, &gestav1.FireTimerRequest{Kind: "writer", Key: "k", Name: "none"}))
	try("cancel")(api.CancelTimer(ctx, &gestav1.CancelTimerRequest{Kind: "writer", Key: "k", Name: "none"}))
	try("cancel-other")(api.CancelTimer(ctx, &gestav1.CancelTimerRequest{Kind: "editor", Key: "k", Name: "none"}))
	try("abandon")(api.AbandonAction(ctx, &gestav1.AbandonActionRequest{Kind: "writer", Key: "k", Id: "none"}))
	for kind, suffix := range map[string]string{"writer": "", "editor": "-other"} {
		try("cancel-all" + suffix)(api.CancelTimers(ctx, &gestav1.CancelTimersRequest{Kind: kind, DryRun: true}))
		try("abandon-all" + suffix)(api.AbandonActions(ctx, &gestav1.AbandonActionsRequest{Kind: kind, DryRun: true}))
	}
	try("pause")(api.PauseTimers(ctx, &gestav1.PauseTimersRequest{Paused: true}))
	try("advance")(api.AdvanceTime(ctx, &gestav1.AdvanceTimeRequest{}))
	try("replay")(gestav1.NewSubscriptionsClient(conn).ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: "@actions.reader", Topic: "@outbox", Key: "none"}))
	return strings.Join(words, " ")
}

// expectSystemTopicsHidden checks that a caller with every permission can neither read nor write the topics of actions.
func expectSystemTopicsHidden(t *testing.T, x *erasureFixture) {
	ctx := t.Context()
	for _, topic := range []string{"@outbox", "@timers", "@inbox"} {
		for _, r := range []struct{ method, path, body string }{
			{"GET", "/v1/topics/T/events", ""}, {"GET", "/v1/topics/T/streams", ""}, {"GET", "/v1/streams/T/k/events", ""}, {"GET", "/v1/topics/T/counts", ""},
			{"POST", "/v1/streams/T/k/events", `{"events":[{"type":"set","data":{}}]}`},
			{"POST", "/v1/commits", `{"streams":[{"topic":"a","key":"k","events":[{"type":"A"}]},{"topic":"T","key":"k","events":[{"type":"set"}]}]}`},
			{"POST", "/v1/topics/T/erasures", `{"keys":["k"]}`}, {"POST", "/v1/topics/T/delete", `{}`},
			{"POST", "/v1/resources", `{kind: subscription, name: s, topic: "T"}`},
			{"POST", "/v1/resources", `{kind: source, name: s, topic: copy, events: {topic: "T"}}`},
		} {
			got := virtualRequest(t, x.n, r.method, strings.Replace(r.path, "T", topic, 1), strings.Replace(r.body, `"T"`, `"`+topic+`"`, 1))
			if !strings.HasPrefix(got, "400 ") || !strings.Contains(got, "topic") {
				t.Errorf("%s %s %s with %s: %s", r.method, r.path, r.body, topic, got)
			}
		}
		_, err := x.db.Read(ctx, client.TopicScope(topic), client.ReadOptions{}).Next()
		wantCode(t, err, client.CodeInvalid)
		_, err = x.db.Append(ctx, client.Append{Topic: topic, Key: "k", Events: []client.Event{{Type: "set"}}})
		wantCode(t, err, client.CodeInvalid)
	}
	x.apply(`{kind: subscription, name: all, topics: ["*"], from: start}`)
	for path, body := range map[string]string{"GET /v1/shards/1/events": "", "GET /v1/topics": "", "POST /v1/subscriptions/all/pull": `{"max":100}`} {
		method, path, _ := strings.Cut(path, " ")
		if got := virtualRequest(t, x.n, method, path, body); !strings.Contains(got, "writer") || strings.Contains(got, "@") {
			t.Errorf("%s: %s", path, got)
		}
	}
	if got := virtualRequest(t, x.n, "POST", "/v1/subscriptions/@actions.reader/pull", `{}`); strings.HasPrefix(got, "200 ") {
		t.Errorf("a consumer can pull actions: %s", got)
	}
}
