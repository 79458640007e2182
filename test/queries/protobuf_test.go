package queries

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	httpsink "github.com/gesta-db/gesta/internal/subscription/sink/http"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func descriptors(topic, source string) string {
	return fmt.Sprintf("{kind: descriptors, name: %s, proto: %q}", topic, `syntax = "proto3"; `+source)
}

const bankMessages = "package bank; message Paid { int64 cents = 1; } message Account { int64 balance = 1; bool closed = 2; }"

// payInProtobuf stores an event and its state as Chief of State does.
func (f *fixture) payInProtobuf(key, typ string, cents int64) {
	amount := must(proto.Marshal(wrapperspb.Int64(cents)))(f.t)
	state := must(proto.Marshal(&anypb.Any{TypeUrl: "type.googleapis.com/bank.Account", Value: amount}))(f.t)
	wrapper := must(proto.Marshal(wrapperspb.Bytes(state)))(f.t)
	must(f.Append(f.t.Context(), client.Append{
		Topic: "bank", Key: key, Events: []client.Event{{Type: typ, ContentType: "application/protobuf", Data: amount}},
		States: []client.EntityState{{Type: "chief_of_state.v1.StateWrapper", ContentType: "application/protobuf", Data: wrapper}},
	}))(f.t)
}

func TestRegisteredDescriptors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.payInProtobuf("a", "bank.Paid", 0)
		f.payInProtobuf("b", "Paid", 9007199254740993)
		f.payInProtobuf("c", "other.Paid", 9)
		f.apply(descriptors("bank", "package bank; message Account {}"))
		f.apply("{kind: view, name: accounts, topic: bank, with_state: true, columns: {balance: state.balance, closed: state.closed}}")
		f.want("3,0", "select count(*), count(balance) from accounts")

		f.apply(descriptors("bank", bankMessages))
		f.node.Await("the view is rebuilt", func() bool { return format(f.query("select count(balance) from accounts").Rows) == "3" })
		f.want("0;9;9007199254740993", "select balance from accounts where not closed order by balance")
		f.apply(`{kind: view, name: owing, topic: bank, with_state: true, delete: 'state.balance == "0"', columns: {n: state.balance}}`)
		f.want("b;c", "select key from owing order by key")
		const payments = "select data from events where topic = 'bank'"
		f.want(`{"cents":0};{"cents":9007199254740993};<nil>`, payments)

		f.apply(`{kind: schema, name: paid, topic: bank, type: Paid, versions: {0: {message: Paid, proto: 'syntax = "proto3"; message Paid { int64 sum = 1; }'}}}`)
		f.want(`{"cents":0};{"sum":9007199254740993};<nil>`, payments)

		effects, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(descriptors("bamk", bankMessages))}}, client.DryRun())
		if err != nil || !strings.Contains(fmt.Sprint(effects[0].Notes), "bank") {
			t.Errorf("a misspelled topic: %v, %v", effects, err)
		}
		for text, want := range map[string]client.Code{
			descriptors("bank", bankMessages+" message Added {}"):                    "",
			descriptors("bank", strings.Replace(bankMessages, "int64", "string", 1)): client.CodeInvalid,
			descriptors("bank", strings.Replace(bankMessages, "Account", "Acct", 1)): client.CodeInvalid,
			descriptors("other", ""):           client.CodeInvalid,
			"{kind: descriptors, name: other}": client.CodeInvalid,
			"{kind: descriptors, name: other, descriptors: " + base64.StdEncoding.EncodeToString([]byte(bankMessages)) + "}": client.CodeInvalid,
		} {
			if _, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(text)}}, client.DryRun()); client.CodeOf(err) != want {
				t.Errorf("%s: got %v, want %q", text, err, want)
			}
		}
	})
}

// Only one node has the handler's descriptors. They take precedence on all nodes, and only expressions see numbers.
func TestProtobufStatesAcrossNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	type message = *gestav1.EntityState // any message with a 64-bit field
	tab := &client.Entity[message, message, message]{
		Kind: "tab", SnapshotEvery: 2, New: func() message { return &gestav1.EntityState{} },
		Decide: func(_, c message, _ *client.About) (client.Decision[message], error) {
			return client.Decision[message]{Events: []message{c}}, nil
		},
		Fold:     func(_, e message) message { return e },
		Commands: client.Commands[message]{"Set": {}}, Events: client.Events[message]{"Set": {0: {}}},
	}
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Options = []node.Option{node.WithViews(viewnode.Start), node.WithSink("http", openWebhook)}
	c.Start()
	db := c.Node("n1").PinnedClient()
	testcluster.Serve(t, db, client.Service{Name: "tabs", Kinds: []client.Kind{tab}})
	for i, n := range []uint64{5, 9, 1000} { // the first entity ends with a snapshot
		must(tab.Send(testcluster.Context(t), db, fmt.Sprint(i/2), &gestav1.EntityState{Revision: n}, ""))(t)
	}
	f := connect(t, c.Node("n1"), "")
	f.apply(descriptors("tab", "package gesta.v1; message EntityState {}"))
	f.apply("{kind: view, name: tabs, topic: tab, with_state: true, columns: " +
		`{n: state.revision, nine: 'state.revision == "9"'}}`)
	c.Settle() // each node must answer from its own table
	for _, n := range c.Running() {
		(&fixture{n.PinnedClient(), t, n}).want("9,integer,true;1000,integer,false", "select n, typeof(n), nine from tabs order by n")
	}

	var seen sync.Map
	webhook := testcluster.ServeHTTP(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		seen.Store(r.URL.Path, string(body))
	}))
	for _, s := range []struct{ name, body, want string }{
		{"output", "", `"revision":"1000"`}, {"expression", ", body: state", `"revision":1000`},
		{"text", `, body: '"#" + state.revision'`, `"#1000"`},
	} {
		f.apply(fmt.Sprintf(`{kind: subscription, name: %s, topic: tab, from: start, where: 'key == "1"', with_state: true, `+
			`to: {http: {url: "%s/%[1]s"%[3]s}}}`, s.name, webhook.URL, s.body))
		var body any
		c.Await("the state is delivered", func() bool {
			body, _ = seen.Load("/" + s.name)
			return body != nil
		})
		if !strings.Contains(body.(string), s.want) {
			t.Errorf("%s: got %s, want %s", s.name, body, s.want)
		}
	}
}

func openWebhook(s *resource.Subscription) (subscription.OpenedSink, error) {
	sink, err := httpsink.Open(s, func(text resource.Text) (string, error) { return text.Value, nil })
	return subscription.OpenedSink{Sink: sink}, err
}
