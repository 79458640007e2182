package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// relayed is the command of a relay entity, which records Note and then sends Next to the relay To. Some notes have a
// further effect.
type relayed struct {
	Note     string
	Kind, To string
	Next     []relayed
}

// relayFailed is the failure command of a relay.
type relayFailed client.ActionFailure

type relayNoted struct{ Note string }

type relayNotes struct{ Notes []string }

// relay returns a relay kind that may send to the kinds in sends. While broken is set, it fails on the note "bug".
func relay(kind string, broken *atomic.Bool, sends ...string) *client.Entity[relayNotes, any, relayNoted] {
	return &client.Entity[relayNotes, any, relayNoted]{
		Kind: kind, Sends: sends,
		Commands: client.Commands[any]{"Relay": relayed{}, "Failed": relayFailed{}}, Events: client.Events[relayNoted]{"Noted": {0: relayNoted{}}},
		Fold: func(s relayNotes, e relayNoted) relayNotes { return relayNotes{append(slices.Clip(s.Notes), e.Note)} },
		Decide: func(_ relayNotes, command any, about *client.About) (d client.Decision[relayNoted], err error) {
			c, is := command.(relayed)
			if !is {
				f := command.(relayFailed)
				c.Note = fmt.Sprint(about.Metadata["note"], " to ", f.Key, ": ", f.Outcome, " ", f.Code)
			}
			switch {
			case c.Note == "reject":
				return d, client.Reject("declined", "no")
			case c.Note == "bug" && broken.Load():
				return d, fmt.Errorf("a bug")
			case c.Note == "loop":
				c.Kind, c.To, c.Next = kind, about.Key, []relayed{c}
			}
			d.Events, d.Delete, d.Reply = []relayNoted{{c.Note}}, c.Note == "delete", about.Revision
			for _, next := range c.Next {
				d.Actions = append(d.Actions, client.Send(c.Kind, c.To, "Relay", next).OnFailure("Failed").With("note", next.Note))
			}
			return d, nil
		},
	}
}

// relayTo returns the command that makes a relay send notes to another.
func relayTo(kind, key string, notes ...string) relayed {
	c := relayed{Note: "send", Kind: kind, To: key}
	for _, note := range notes {
		c.Next = append(c.Next, relayed{Note: note})
	}
	return c
}

// sendRelayed executes a relay's command.
func sendRelayed(t *testing.T, db *client.Client, kind, key, id string, c relayed) (client.Outcome, error) {
	data, _ := json.Marshal(c)
	return db.Execute(testcluster.Context(t), client.Command{Kind: kind, Key: key, Name: "Relay", ID: id, Payload: client.Payload{Data: data}})
}

// awaitNotes waits until a relay has recorded exactly the given notes.
func awaitNotes(t *testing.T, db *client.Client, kind, key string, want ...string) {
	t.Helper()
	var got relayNotes
	testkit.Eventually(t, fmt.Sprintf("%s/%s has the notes %.10q", kind, key, want), func() bool {
		got, _, _ = relay(kind, nil).State(testcluster.Context(t), db, key)
		return len(got.Notes) >= len(want)
	})
	if !slices.Equal(got.Notes, want) {
		t.Fatalf("%s/%s has the notes %q, want %q", kind, key, got.Notes, want)
	}
}

// parkedReasons returns why the parked pairs of a kind's actions are parked.
func parkedReasons(t *testing.T, db *client.Client, kind string) (reasons []string) {
	lanes, _ := db.SubscriptionLanes(testcluster.Context(t), "@actions."+kind)
	for _, l := range lanes {
		for _, h := range l.Held {
			if h.Parked {
				reasons = append(reasons, h.Reason)
			}
		}
	}
	return reasons
}

// attachSender attaches a handler that never answers, for a kind with the given sends.
func attachSender(t *testing.T, n *testcluster.Node, caller gateway.Caller, kind string, h entity.Handler, sends ...string) error {
	hello := &gestav1.Hello{Service: "relays", Protocol: 1, Kinds: []*gestav1.EntityKind{{Name: kind, Sends: sends}}}
	a, _, err := n.Gateway().Attach(t.Context(), caller, hello, h)
	if err == nil {
		t.Cleanup(func() { a.Detach("the test ends") })
	}
	return err
}

// TestClusterActions has the sender's shard, the target's shard and the handler on three nodes, so that actions, hop
// counts and failure commands cross the network.
func TestClusterActions(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, testClusterActions)
}

func testClusterActions(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.Start()
	c.addShards("n1", 2, 3)
	for i, topic := range []string{"order", "payment"} {
		shard, name := uint32(i+1), fmt.Sprint("n", i+1)
		c.Await(name+" leads a shard", func() bool {
			return c.Host(name).TransferShard(testcluster.Context(t), shard, name) == nil && c.Leader(shard) == name
		})
		if _, err := c.Host(name).Meta().EnsureTopic(testcluster.Context(t), topic, meta.Layout{Shards: []uint32{shard}}); err != nil {
			t.Fatal(err)
		}
	}
	var broken atomic.Bool
	attachService(t, c.Node("n3"), client.Service{Name: "relays", Kinds: []client.Kind{relay("order", &broken, "order", "payment"), relay("payment", &broken)}})
	db := c.Client("n1")
	send := func(key, id string, command relayed) client.Outcome {
		t.Helper()
		o, err := sendRelayed(t, db, "order", key, id, command)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}

	first := send("a", "once", relayTo("payment", "p", "1", "reject", "2", "delete", "3"))
	awaitNotes(t, db, "order", "a", "send", "reject to p: rejected declined", "3 to p: gone gone")
	if again := send("a", "once", relayTo("payment", "p", "1", "reject", "2", "delete", "3")); !again.Repeated || again.Position != first.Position || string(again.Reply.Data) != "0" {
		t.Errorf("the retry of a command has the outcome %+v, want that of %+v", again, first)
	}
	if _, err := sendRelayed(t, db, "order", "a", "", relayTo("ticket", "t", "1")); err == nil || !strings.Contains(err.Error(), "cannot send to kind ticket") {
		t.Errorf("sending to an undeclared kind: %v", err)
	}

	broken.Store(true)
	send("b", "", relayTo("payment", "q", "1", "bug", "2"))
	send("spinning", "", relayed{Note: "loop"})
	eventuallyEqual(t, "the number of parked pairs", "2", func() string {
		return fmt.Sprint(len(parkedReasons(t, db, "payment")) + len(parkedReasons(t, db, "order")))
	})
	if bug, loop := parkedReasons(t, db, "payment"), parkedReasons(t, db, "order"); !slices.Equal(bug, []string{"code internal"}) || !slices.Equal(loop, []string{"code action_hops"}) {
		t.Fatalf("the parked pairs have the reasons %q and %q", bug, loop)
	}
	awaitNotes(t, db, "order", "spinning", slices.Repeat([]string{"loop"}, handling.MaxHops)...)
	send("c", "", relayTo("payment", "q", "other"))
	awaitNotes(t, db, "payment", "q", "1", "other")
	for _, err := range []error{db.SkipFailing(testcluster.Context(t), "@actions.payment", 0), db.DeleteResource(testcluster.Context(t), "subscription", "@actions.payment")} {
		if client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("dropping pending actions: %v", err)
		}
	}
	broken.Store(false)
	if err := db.ReplaySubscription(testcluster.Context(t), "@actions.payment", "", ""); err != nil {
		t.Fatal(err)
	}
	awaitNotes(t, db, "payment", "q", "1", "other", "bug", "2")
}

// TestWebhookActions exchanges actions between a webhook and a handler in the node's process.
func TestWebhookActions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		failures := make(chan client.ActionFailure, 16)
		hook := testcluster.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var q struct {
				Commands []struct {
					Name string
					Data client.ActionFailure
				}
			}
			_ = json.NewDecoder(r.Body).Decode(&q)
			var decisions []string
			for _, c := range q.Commands {
				if c.Name == "Failed" {
					failures <- c.Data
					decisions = append(decisions, `{}`)
					continue
				}
				decisions = append(decisions, `{"events":[{"type":"Sent"}],"actions":[{"name":"unknown","cancel":true},
				{"send":{"kind":"payment","key":"p","command":"Relay","data":{"Note":"1"}}},
				{"send":{"kind":"payment","key":"p","command":"Relay","data":{"Note":"reject"},"on_failure":"Failed"}}]}`)
			}
			fmt.Fprintf(w, `{"decisions":[%s]}`, strings.Join(decisions, ","))
		}))
		c := testcluster.DefaultConfig(t)
		c.Webhooks = filepath.Join(t.TempDir(), "webhooks.json")
		if err := os.WriteFile(c.Webhooks, fmt.Appendf(nil, `{"handlers":[{"url":%q,"service":"hook","kinds":[{"name":"order","sends":["payment"]}]}]}`, hook.URL), 0o600); err != nil {
			t.Fatal(err)
		}
		n := start(t, c)
		ctx, stop := context.WithCancel(context.Background())
		served := make(chan error)
		go func() {
			served <- client.ServeLocal(ctx, n.Attach, client.Service{Name: "relays", Kinds: []client.Kind{relay("payment", nil, "order")}})
		}()
		defer func() { stop(); <-served }()
		db := n.Client()
		testkit.Eventually(t, "the webhook accepts a command", func() bool {
			_, err := sendRelayed(t, db, "order", "a", "first", relayed{})
			return err == nil
		})
		select {
		case f := <-failures:
			if f.Outcome != handling.OutcomeRejected || f.Code != "declined" || f.Key != "p" {
				t.Errorf("the webhook received the failure %+v", f)
			}
		case <-testcluster.Context(t).Done():
			t.Fatal("the webhook received no failure")
		}
		if _, err := sendRelayed(t, db, "payment", "sender", "", relayTo("order", "b", "any")); err != nil {
			t.Fatal(err)
		}
		awaitNotes(t, db, "payment", "p", "1", "1")
	})
}

// TestSendsRequirePermission checks the permissions of a handler with sends, when it attaches and afterwards.
func TestSendsRequirePermission(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newEnforcedNode(t)
		group := n.Host().Meta()
		rule := func(name, action, topic string) {
			spec := fmt.Appendf(nil, `{"subjects":["token:c"],"actions":[%q],"topics":[%q]}`, action, topic)
			if _, _, err := group.ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: []resource.Item{{Kind: "access", Name: name, Spec: spec}}, Salt: "x"}); err != nil {
				t.Fatal(err)
			}
		}
		rule("serves", "serve", "order")
		caller, h := gateway.Caller{Identity: authz.NewIdentity("token:c")}, drainRecorder{make(chan string, 1)}
		testkit.Eventually(t, "the handler may send to its own kind", func() bool {
			return attachSender(t, n.Node, caller, "order", drainRecorder{make(chan string, 1)}, "order") == nil
		})
		err := attachSender(t, n.Node, caller, "order", h, "order", "payment")
		if _, declared := group.Resource(resource.KindSubscription, "@actions.payment"); errs.CodeOf(err) != errs.Forbidden || declared {
			t.Fatalf("without execute on the target: %v", err)
		}
		rule("sends", "execute", "payment")
		testkit.Eventually(t, "the handler may send to another kind", func() bool { return attachSender(t, n.Node, caller, "order", h, "order", "payment") == nil })
		rule("sends", "execute", "other")
		select {
		case reason := <-h.reason:
			if !strings.Contains(reason, "no longer authorized") {
				t.Error(reason)
			}
		case <-testcluster.Context(t).Done():
			t.Error("the handler remains attached without the permission")
		}
	})
}

// TestRetentionKeepsPendingActions expires the events around an action whose delivery is paused. The paused subscription of
// another kind, which has nothing to deliver, blocks nothing and survives the trim.
func TestRetentionKeepsPendingActions(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		attachService(t, k.n, client.Service{Name: "relays", Kinds: []client.Kind{relay("order", nil, "payment"), relay("payment", nil)}})
		pause := func(kind string, on bool) {
			if err := k.n.Host().Meta().Pause(testcluster.Context(t), resource.KindSubscription, "@actions."+kind, on); err != nil {
				t.Fatal(err)
			}
		}
		pause("order", true)
		pause("payment", true)
		<-time.After(time.Second)
		if _, err := sendRelayed(t, k.db, "order", "a", "", relayTo("payment", "p", "1", "reject")); err != nil {
			t.Fatal(err)
		}
		k.write(0, 5000)
		k.apply("kind: topic\nname: beats\nkeep: {age: 1h}\n---\nkind: topic\nname: order\nkeep: {age: 1h}\n", client.Immediately())
		k.now.Advance(20 * 24 * time.Hour)
		k.apply("kind: topic\nname: beats\nkeep: {age: 2h}\n", client.Immediately())
		trimmed := func() bool { return k.n.Host().Local(1).TrimPoint().Offset > 1 }
		var holders []client.RetentionHold
		testkit.PollFor(15*time.Minute, func() bool {
			topic := k.topic()
			if len(topic.Keep.Shards) > 0 {
				holders = topic.Keep.Shards[0].Holders
			}
			return len(holders) > 0 && topic.Events < 5000
		})
		if len(holders) != 1 || holders[0].Name != "@actions.payment" || !holders[0].Until.IsZero() || trimmed() || k.topic().Events == 5000 {
			t.Fatalf("%d events remain, trimmed is %v, and the holders are %+v", k.topic().Events, trimmed(), holders)
		}
		pause("payment", false)
		awaitNotes(t, k.db, "payment", "p", "1")
		k.write(5000, 9000)
		k.apply("kind: topic\nname: beats\nkeep: {events: 100}\n", client.Immediately())
		for i := 0; i < 100 && !trimmed(); i++ {
			<-time.After(10 * time.Second)
			k.now.Advance(time.Minute)
		}
		if !trimmed() {
			t.Fatalf("the log was not trimmed: %+v", k.topic().Keep)
		}
		pause("order", false)
		awaitNotes(t, k.db, "order", "a", "reject to p: rejected declined")
	})
}
