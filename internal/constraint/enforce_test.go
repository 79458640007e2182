package constraint_test

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestEnforcement(t *testing.T) {
	onNode(t, func(x fixture, _ *testcluster.Node) {
		x.serve(x.db, members())
		checkEnforcement(x)
	})
}

// The coordinator, the owner and the leader of a second shard are three different nodes.
func TestEnforcementAcrossNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		x := fixture{t, c.Node("n1").PinnedClient()}
		_, err := x.db.AddShard(t.Context(), 3)
		x.must(err)
		c.Await("n3 leads the second shard", func() bool { return x.db.TransferShard(t.Context(), 2, "n3") == nil && c.Leader(2) == "n3" })
		x.apply("{kind: topic, name: member, writers: handler, shards: [2]}", "{kind: topic, name: wide, writers: handler, partitions: 2}")
		if err := x.tryApply("{kind: unique, name: wide, topic: wide, value: state.x}"); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("got %v for a partitioned topic", err)
		}
		x.serve(c.Node("n2").PinnedClient(), members())
		checkEnforcement(x)
	})
}

func checkEnforcement(x fixture) {
	x.apply(uniqueEmail)
	if s := x.status("email"); s.State != "valid" {
		x.Fatalf("an empty topic has the status %+v", s)
	}
	x.accepts("holder=secret")
	if text := fmt.Sprintf("%+v", *client.RejectionOf(x.rejects("a=SECRET"))); strings.Contains(text, "secret") || strings.Contains(text, "holder") {
		x.Errorf("the rejection reveals too much: %s", text)
	}
	x.accepts("a=", "b=") // where excludes them
	x.accepts("a=1", "b=2")
	x.accepts("a=2", "b=1")
	x.accepts("a=1", "a=2") // only the final value counts
	if i, _ := client.FailedCommand(x.rejects("c=3", "d=3")); i != 1 {
		x.Errorf("the violation names command %d", i)
	}
	x.rejects("c=2", "a=2,kept")
	x.rejects("a=1")
	if s, _, err := members().State(x.Context(), x.db, "a"); s.Email != "2" {
		x.Errorf("after a violation, the state is %v (%v)", s, err)
	}

	_, err := x.db.Execute(x.Context(), command("sender", change{member: member{Email: "secret"}, To: "a"}))
	x.must(err)
	_, _, err = members().WaitForState(testcluster.Context(x.T), x.db, "sender", func(s member) bool { return s.Nick == "not_unique email" })
	x.must(err)

	checkReleases(x)
	x.must(x.db.DeleteResource(x.Context(), "unique", "email"))
	testkit.Eventually(x.T, "a duplicate is accepted", func() bool { return x.set("a=secret") == nil })
}

func checkReleases(x fixture) {
	ctx := x.Context()
	for key, release := range map[string]func(key string) (any, error){
		"change":   func(key string) (any, error) { return nil, x.set(key + "=") },
		"decision": func(key string) (any, error) { return x.db.Execute(ctx, command(key, change{Delete: true})) },
		"entity": func(key string) (any, error) {
			return x.db.DeleteEntity(ctx, client.Deletion{Kind: "member", Key: key})
		},
		"stream":  func(key string) (any, error) { return x.db.DeleteStream(ctx, "member", key, false) },
		"erasure": func(key string) (any, error) { return x.db.Erase(ctx, "member", []string{key}, client.EraseOptions{}) },
	} {
		x.accepts(key + "=" + key)
		x.rejects("heir=" + key)
		_, err := release(key)
		x.must(err)
		x.accepts("heir=" + key)
		x.rejects(key + "=" + key)
		x.accepts(key + "=new-" + key)
	}
}

// Commands that were decided on a rejected one are decided again, however many there are.
func TestPipelinedViolations(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		x.serve(x.db, members())
		x.apply(uniqueEmail)
		x.accepts("holder=taken")
		entities := gestav1.NewEntitiesClient(testcluster.DialGRPC(x.T, n.Addr())) // it does not retry
		var group sync.WaitGroup
		for i := range 80 {
			group.Go(func() {
				data := fmt.Appendf(nil, `{"email":%q}`, []string{"taken", "free"}[i%2])
				r, err := entities.Execute(x.Context(), &gestav1.ExecuteRequest{Kind: "member", Key: "a", Command: "Change", Payload: &gestav1.Payload{Data: data}})
				isRejected := strings.Contains(fmt.Sprint(err), "constraint email")
				if isRejected != (i%2 == 0) || (err != nil && !isRejected) || strings.Contains(string(r.GetReply().GetData()), "taken") {
					x.Errorf("%s: got %v, %v", data, r, err)
				}
			})
		}
		group.Wait()
	})
}

func TestHTTP(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		x.serve(x.db, members())
		x.apply(uniqueEmail)
		x.accepts("a=1")
		web := testcluster.HTTPClient(x.T)
		expect := func(body io.ReadCloser, want string) {
			defer body.Close()
			if got, _ := io.ReadAll(body); !strings.Contains(string(got), want) || !strings.Contains(string(got), `"email"`) {
				x.Errorf("got %s, want %s", got, want)
			}
		}
		r, err := web.Post("http://"+n.HTTPAddr()+"/v1/entities/member/b/commands/Change", "application/json", strings.NewReader(`{"email":"1"}`))
		x.must(err)
		expect(r.Body, `"not_unique"`)
		r, err = web.Get("http://" + n.HTTPAddr() + "/v1/constraints?name=email")
		x.must(err)
		expect(r.Body, `"valid"`)
	})
}

func TestApplyRefusesWhatCannotBeEnforced(t *testing.T) {
	onNode(t, func(x fixture, _ *testcluster.Node) {
		x.serve(x.db, members())
		x.apply(uniqueEmail, "{kind: topic, name: open}", "{kind: source, name: copy, topic: copy, events: {topic: open}}")
		x.accepts("a=1")
		tooMany := ""
		for i := range 8 {
			tooMany += fmt.Sprintf("---\n{kind: unique, name: u%d, topic: member, value: state.email}\n", i)
		}
		for text, want := range map[string]string{
			"{kind: unique, name: u, topic: missing, value: state.x}":                "writers: handler",
			"{kind: unique, name: u, topic: open, value: state.x}":                   "writers: handler",
			"{kind: unique, name: u, topic: copy, value: state.x}":                   "source copy",
			"{kind: unique, name: u, topic: 'm*', value: state.x}":                   "topic",
			"{kind: unique, name: u, topic: member}":                                 "value",
			"{kind: unique, name: u, topic: member, value: data.email}":              "data",
			"{kind: unique, name: u, topic: member, value: state}":                   "object",
			"{kind: unique, name: u, topic: member, value: state.emial}":             "--force",
			"{kind: unique, name: u, topic: member, value: state.email, where: key}": "boolean",
			"{kind: topic, name: member}":                                            "writers: handler",
			"{kind: topic, name: member, writers: handler, keep: {age: 1d}}":         "keep.state",
			"{kind: topic, name: member, writers: handler, keep: newest}":            "keep.state",
			"{kind: source, name: s, topic: member, events: {topic: open}}":          "handler",
			"{kind: topic, name: k, writers: handler, kafka: {brokers: ['127.0.0.1:1'], topic: k}}\n---\n" +
				"{kind: unique, name: u, topic: k, value: state.x}": "backed by Kafka",
			tooMany: "more than 8",
		} {
			if err := x.tryApply(text); err == nil || !strings.Contains(err.Error(), want) {
				x.Errorf("%s: got %v, want an error about %s", text, err, want)
			}
		}
	})
}
