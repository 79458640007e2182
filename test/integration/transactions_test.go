package integration

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// memo is the command of a notebook. It is recorded as Copies events, and echoed in the reply.
type memo struct {
	Text   string
	Copies int
	// To is the key of a notebook that receives the memo as an action and from a timer.
	To     string
	Delete bool
}

// notebooks returns a kind whose state is its number of events. It rejects the memo "no", and the memo "first" unless it
// is empty.
func notebooks(kind string, snapshotEvery int) *client.Entity[int, memo, string] {
	return &client.Entity[int, memo, string]{
		Kind: kind, SnapshotEvery: snapshotEvery, Sends: []string{kind}, CheckReplay: true,
		Commands: client.Commands[memo]{"Note": {}}, Events: client.Events[string]{"Noted": {0: ""}},
		Fold: func(n int, _ string) int { return n + 1 },
		Decide: func(n int, m memo, about *client.About) (client.Decision[string], error) {
			if m.Text == "no" || m.Text == "first" && n > 0 {
				return client.Decision[string]{}, client.Reject("refused", "not now").With("events", fmt.Sprint(n))
			}
			d := client.Decision[string]{Events: slices.Repeat([]string{m.Text}, m.Copies), Reply: fmt.Sprint(m.Text, n), Delete: m.Delete}
			if one := (memo{Text: m.Text, Copies: 1}); m.To != "" {
				d.Actions = []client.Action{client.Send(kind, m.To, "Note", one), client.Timer("t", about.Received.Add(time.Hour), "Note", one)}
			}
			return d, nil
		},
	}
}

// noteOn returns the command that sends a memo to the entity KIND/KEY.
func noteOn(name string, m memo) client.Command {
	kind, key, _ := strings.Cut(name, "/")
	data, _ := json.Marshal(m)
	return client.Command{Kind: kind, Key: key, Name: "Note", Payload: client.Payload{Data: data}}
}

// transactor sends transactions for a test.
type transactor struct {
	*testing.T
	db *client.Client
}

// succeeds asserts the results of a transaction, each given as "REVISION+EVENTS REPLY".
func (x transactor) succeeds(id string, commands []client.Command, want ...string) client.TransactionResult {
	x.Helper()
	result, err := x.db.Transact(testcluster.Context(x.T), client.Transaction{ID: id, Commands: commands})
	var got []string
	for _, r := range result.Results {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d+%d %s", r.Revision, r.Events, strings.Trim(string(r.Reply.Data), `"`))))
	}
	if err != nil || !slices.Equal(got, want) {
		x.Fatalf("transaction %s has the results %q and the error %v, want %q", id, got, err, want)
	}
	return result
}

// fails asserts a transaction's error code and failed command, which is -1 for none, and that it wrote no events.
func (x transactor) fails(id string, code client.Code, index int, commands ...client.Command) *client.Error {
	x.Helper()
	revisions := func() (all []uint64) {
		for _, c := range commands {
			head, _ := x.db.Head(testcluster.Context(x.T), c.Kind, c.Key) // zero for an invalid name
			all = append(all, head.Revision)
		}
		return all
	}
	before := revisions()
	_, err := x.db.Transact(testcluster.Context(x.T), client.Transaction{ID: id, Commands: commands})
	e := wantCode(x.T, err, code)
	if got, ok := client.FailedCommand(err); ok != (index >= 0) || ok && got != index || !slices.Equal(before, revisions()) {
		x.Fatalf("%v has the details %v, want command %d; the revisions went from %v to %v", err, e.Details, index, before, revisions())
	}
	return e
}

// TestTransactions runs the same checks on one node, and with the coordinator, the shard's leader and the owners of two
// kinds spread over three nodes.
func TestTransactions(t *testing.T) {
	ledgers, diaries := client.Service{Name: "ledgers", Kinds: []client.Kind{notebooks("ledger", 1)}}, client.Service{Name: "diaries", Kinds: []client.Kind{notebooks("diary", 3)}}
	t.Run("single", func(t *testing.T) {
		testcluster.Run(t, func(t *testing.T) {
			n := testcluster.StartNode(t)
			attachService(t, n, ledgers)
			attachService(t, n, diaries)
			checkTransactions(transactor{t, n.Client()})
		})
	})
	t.Run("cluster", func(t *testing.T) {
		testkit.Slow(t, "starts a cluster")
		testcluster.Run(t, func(t *testing.T) {
			c := newTestCluster(t, "n1", "n2", "n3")
			c.Start()
			c.addShards("n1", 2, 3)
			c.Await("n3 leads the first shard", func() bool {
				return c.Host("n1").TransferShard(testcluster.Context(t), 1, "n3") == nil && c.Leader(1) == "n3"
			})
			attachService(t, c.Node("n2"), ledgers)
			attachService(t, c.Node("n3"), diaries)
			x := transactor{t, c.Node("n1").PinnedClient()}
			checkTransactions(x)

			if _, err := c.Host("n1").Meta().EnsureTopic(testcluster.Context(t), "far", meta.Layout{Shards: []uint32{2}}); err != nil {
				t.Fatal(err)
			}
			if e := x.fails("far", client.CodeInvalid, -1, noteOn("diary/a", memo{Copies: 1}), noteOn("far/a", memo{})); e.Details["shards"] != "1,2" || !strings.Contains(e.Message, "saga") {
				t.Errorf("got %v with %v", e, e.Details)
			}
			_, err := x.db.Append(testcluster.Context(t), client.Append{Topic: "plain", Events: []client.Event{{Type: "E"}}}, client.Guard("far", "a", client.None()))
			wantCode(t, err, client.CodeInvalid)
		})
	})
}

func checkTransactions(x transactor) {
	ctx, one := testcluster.Context(x.T), memo{Text: "x", Copies: 1}
	first := []client.Command{noteOn("ledger/a", memo{Text: "first", Copies: 2}), noteOn("diary/a", one), noteOn("ledger/a", one), noteOn("diary/guard", memo{Text: "first"})}
	results := []string{"2+2 first0", "1+1 x0", "3+1 x2", "0+0 first0"}
	original := x.succeeds("t-1", first, results...)
	results[3] = "0+0"                            // a guard's reply is not stored
	again := x.succeeds("t-1", first, results...) // it would be rejected now
	if original.Repeated, original.Results[3].Reply = true, (client.Payload{}); !reflect.DeepEqual(again, original) {
		x.Errorf("the retry has the result %+v, want %+v", again, original)
	}
	x.fails("t-1", client.CodeInvalid, -1, noteOn("diary/other", one))
	var stored []string
	for r, err := range x.db.Read(ctx, client.TopicScope("ledger"), client.ReadOptions{WithStates: true}).All() {
		if err != nil || r.State == nil {
			x.Fatalf("got %+v, %v", r, err)
		}
		stored = append(stored, fmt.Sprint(r.ID, "=", string(r.State.Data)))
	}
	if want := []string{"t-1/0/0=1", "t-1/0/1=2", "t-1/2/0=3"}; !slices.Equal(stored, want) {
		x.Errorf("the events and their snapshots are %q, want %q", stored, want)
	}

	// The entities are reserved in another order than that of the commands.
	sending := memo{Text: "lost", Copies: 1, To: "target"}
	e := x.fails("t-2", client.CodeRejected, 1, noteOn("diary/a", sending), noteOn("ledger/a", memo{Text: "no"}), noteOn("diary/a", memo{Text: "no"}))
	if no := client.RejectionOf(e); no.Code != "refused" || no.Message != "not now" || no.Details["events"] != "3" || no.Details["command_key"] != "a" {
		x.Errorf("got the rejection %+v", no)
	}
	stale := noteOn("diary/a", one)
	stale.Expect = client.None()
	x.fails("t-3", client.CodeConflict, 1, noteOn("ledger/a", one), stale)
	for expected, lasting := range []string{"true", "", "", ""} { // diary/a is at revision 1
		stale.Expect = client.Revision(uint64(expected))
		e := x.fails("t-3", client.CodeConflict, 1, noteOn("diary/a", memo{Copies: 3}), stale)
		if e.Details["actual_revision"] != "1" || e.Details["lasting"] != lasting || !strings.Contains(e.Message, "to 4") {
			x.Errorf("expecting revision %d after the entity's own events: got %v with %v", expected, e, e.Details)
		}
	}
	x.fails("t-4", client.CodeGone, 1, noteOn("diary/a", memo{Delete: true}), noteOn("diary/a", one))
	x.fails("t-5", client.CodeInvalid, 1, noteOn("diary/a", one), client.Command{Kind: "diary", Key: "b", Name: "Unknown"})
	x.fails("t-6", client.CodeInvalid, 0, noteOn("diary/", one))
	x.fails("t-7", client.CodeInvalid, -1)
	x.fails("t-8", client.CodeTooLarge, -1, slices.Repeat([]client.Command{noteOn("diary/a", one)}, 33)...)
	x.fails("t-9", client.CodeTooLarge, -1, noteOn("diary/b", memo{Copies: 40}), noteOn("diary/c", memo{Copies: 40}))
	x.fails(strings.Repeat("i", 241), client.CodeTooLarge, -1, noteOn("diary/a", one))

	// The handlers' states show no trace of those. A later action on a timer replaces the earlier one.
	sending.Text = "sent"
	x.succeeds("t-10", []client.Command{noteOn("diary/a", sending), noteOn("ledger/a", memo{Delete: true}), noteOn("diary/a", sending)}, "2+1 sent1", "4+1 3", "3+1 sent2")
	testkit.Eventually(x, "both actions are delivered", func() bool {
		head, _ := x.db.Head(ctx, "diary", "target")
		return head.Revision >= 2
	})
	x.succeeds("", []client.Command{noteOn("diary/target", memo{})}, "2+0 2")
	if day := 24 * time.Hour; listedTimers(x.T, x.db, client.TimerQuery{DueWithin: &day}) != "a:t" {
		x.Errorf("the timers are %q", listedTimers(x.T, x.db, client.TimerQuery{DueWithin: &day}))
	}
	x.fails("t-11", client.CodeGone, 1, noteOn("diary/a", one), noteOn("ledger/a", memo{}))

	// An append outdates the handler's state of a guard.
	if _, err := x.db.Append(ctx, client.Append{Topic: "diary", Key: "guard", Events: []client.Event{{Type: "Noted", Data: []byte(`"x"`)}}}); err != nil {
		x.Fatal(err)
	}
	x.fails("t-12", client.CodeRejected, 1, noteOn("diary/a", one), noteOn("diary/guard", memo{Text: "first"}))
	checkWriteSkew(x)
	checkGuards(x)
}

// checkWriteSkew races pairs of transactions that each write the entity that the other requires to be empty.
func checkWriteSkew(x transactor) {
	for round := range 10 {
		names := []string{fmt.Sprint("diary/skew", round), fmt.Sprint("ledger/skew", round)}
		codes := make([]client.Code, 2)
		var racing sync.WaitGroup
		for i := range codes {
			racing.Go(func() {
				_, err := x.db.Transact(testcluster.Context(x.T), client.Transaction{Commands: []client.Command{noteOn(names[i], memo{Text: "first"}), noteOn(names[1-i], memo{Copies: 1})}})
				codes[i] = client.CodeOf(err)
			})
		}
		racing.Wait()
		if slices.Sort(codes); !slices.Equal(codes, []client.Code{"", client.CodeRejected}) {
			x.Fatalf("the transactions ended with %q", codes)
		}
	}
}

// checkGuards checks the guards of plain appends. diary/a is at revision 3, and ledger/a is deleted.
func checkGuards(x transactor) {
	write := func(id string, guards ...client.AppendOption) (client.Result, error) {
		return x.db.Append(testcluster.Context(x.T), client.Append{Topic: "plain", Key: "k", Events: []client.Event{{ID: id, Type: "E"}}}, guards...)
	}
	for code, guards := range map[client.Code][]client.AppendOption{
		client.CodeConflict: {client.Guard("diary", "a", client.Revision(2)), client.Guard("diary", "a", client.None()), client.Guard("missing", "a", client.Exists())},
		client.CodeGone:     {client.Guard("ledger", "a", client.Exists())},
		client.CodeInvalid:  {client.Guard("diary", "a", client.Any()), client.Guard("plain", "k", client.None()), client.Guard("@outbox", "a", client.None())},
	} {
		for _, guard := range guards {
			_, err := write("e", guard)
			wantCode(x.T, err, code)
		}
	}
	guards := []client.AppendOption{client.Guard("diary", "a", client.Revision(3)), client.Guard("missing", "a", client.None())}
	if r, err := write("e", guards...); err != nil || len(r.Streams) != 1 || r.Streams[0].LastRevision != 1 {
		x.Fatalf("got %+v, %v", r, err)
	}
	_, err := x.db.Topic(testcluster.Context(x.T), "missing")
	wantCode(x.T, err, client.CodeNotFound)
	x.succeeds("", []client.Command{noteOn("diary/a", memo{Copies: 1})}, "4+1 3")
	if r, err := write("e", guards...); err != nil || !r.Repeated {
		x.Errorf("a retry after the guarded stream has changed has the result %+v, %v", r, err)
	}
}

// TestTransactionAfterErasure erases an entity that one transaction wrote and another guarded. No file may keep its
// replies. Before and after the files are rewritten, and after a restart, a retry must succeed without executing anything.
func TestTransactionAfterErasure(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		f, ctx := newErasureFixture(t), t.Context()
		f.n.Stop()
		f.n.Config.Data, f.n.Config.Limits.IDWindow = t.TempDir(), time.Hour
		f.start()
		service := client.Service{Name: "notes", Kinds: []client.Kind{notebooks("customers", 1), notebooks("diary", 100)}}
		stop, x := attachService(t, f.n, service), transactor{t, f.db}
		commands := []client.Command{noteOn("customers/c-1", memo{Text: personalData, Copies: 1}), noteOn("diary/a", memo{Copies: 2})}
		original := x.succeeds("t", commands, "1+1 "+personalData+"0", "2+2 0")
		guarded := []client.Command{noteOn("customers/c-1", memo{Text: personalData}), noteOn("customers/c-2", memo{}), noteOn("customers/c-2", memo{Copies: 1})}
		x.succeeds("g", guarded, "1+0 "+personalData+"1", "0+0 0", "1+1 0")
		retry := func() {
			t.Helper()
			if r := x.succeeds("t", commands, "1+1", "2+2"); !r.Repeated || r.Position != original.Position {
				t.Errorf("the retry has the result %+v, want that of %+v", r, original)
			}
			x.succeeds("g", guarded, "1+0", "0+0 0", "1+1 0")
		}
		_, err := f.db.Erase(ctx, "customers", []string{"c-1"}, client.EraseOptions{Now: true})
		f.check(err)
		retry()
		f.awaitNoFile()
		retry()
		stop()
		_, err = f.db.Erase(ctx, "diary", []string{"a"}, client.EraseOptions{Events: []string{"t/1/0"}})
		wantCode(t, err, client.CodeConflict) // a transaction's event is an entity's
		f.n.Stop()
		if report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: f.n.Config.Data}); err != nil || len(report.Findings) > 0 {
			t.Errorf("the check of the data directory found %+v, %v", report.Findings, err)
		}
		f.start()
		x.db = f.db
		retry() // needs no handler

		// A new entity starts above the revisions of erased ones.
		attachService(t, f.n, service)
		fresh := []client.Command{noteOn("customers/c-3", memo{}), noteOn("customers/c-3", memo{Copies: 1})}
		result, err := f.db.Transact(ctx, client.Transaction{Commands: fresh})
		head, _ := f.db.Head(ctx, "customers", "c-3")
		if err != nil || result.Results[0].Revision != 0 || result.Results[1].Revision != head.Revision {
			t.Errorf("got %+v and %v, but the entity is at revision %d", result, err, head.Revision)
		}
	})
}

// TestTransactionPermissions checks that every command needs execute, and that a guard needs only read.
func TestTransactionPermissions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newEnforcedNode(t)
		items := []resource.Item{
			{Kind: "access", Name: "writes", Spec: []byte(`{"subjects":["token:c"],"actions":["append","execute"],"topics":["mine"]}`)},
			{Kind: "access", Name: "reads", Spec: []byte(`{"subjects":["token:c"],"actions":["read"],"topics":["reserved"]}`)},
			{Kind: "topic", Name: "reserved", Spec: []byte(`{"writers":"handler"}`)},
		}
		if _, _, err := n.Host().Meta().ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: items, Salt: "x"}); err != nil {
			t.Fatal(err)
		}
		caller := gateway.Caller{Identity: authz.NewIdentity("token:c")}
		guarded := func(topic string) error {
			commit := event.NewSystem("mine", "k", event.Expect{}, &event.Event{ID: client.NewID(), Type: "E"}, nil)
			commit.Guards = []event.Append{{Topic: []byte(topic), Key: []byte("g"), Expect: event.Expect{Kind: event.None}}}
			_, _, err := n.Gateway().Append(testcluster.Context(t), caller, commit)
			return err
		}
		testkit.Eventually(t, "a guard on a readable topic is accepted", func() bool { return guarded("reserved") == nil })
		if err := guarded("mine"); errs.CodeOf(err) != errs.Forbidden {
			t.Errorf("a guard without read has the error %v", err)
		}
		commands := []*entity.Call{{Request: entity.Request{Kind: "mine", Key: "k", Command: "Do"}}, {
			Request: entity.Request{Kind: "reserved", Key: "k", Command: "Do"},
		}}
		err := n.Gateway().Transact(testcluster.Context(t), caller, &gateway.Transaction{Transaction: entity.Transaction{Commands: commands}})
		if errs.CodeOf(err) != errs.Forbidden || errs.As(err).Details["command_index"] != "1" {
			t.Errorf("a command without execute has the error %v", err)
		}
	})
}
