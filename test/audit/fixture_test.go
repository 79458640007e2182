package audit

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const auditResource = "{kind: audit, name: main, callers: [account, 'shop-*'], topic: audit}"

// user is a client whose methods fail the test after an error.
type user struct {
	*client.Client
	t     testing.TB
	token string
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		noError(t, err)
		return v
	}
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// codeOf returns the error code of a call with one result.
func codeOf[T any](_ T, err error) client.Code { return client.CodeOf(err) }

// connect returns a client that reaches only n.
func connect(t testing.TB, n *testcluster.Node, token string) user {
	own := n.Addr()
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != own {
			return nil, syscall.ECONNREFUSED
		}
		return testkit.Dialer(t)(ctx, addr)
	}
	return user{testcluster.NewClient(t, client.Options{Addrs: []string{own}, Token: token, Dial: dial}), t, token}
}

// login creates a token with all permissions, and connects with it.
func login(t testing.TB, n *testcluster.Node, name string) user {
	anonymous := connect(t, n, "")
	token := must(anonymous.CreateToken(t.Context(), name, 0))(t)
	anonymous.apply("{kind: access, name: " + name + ", subjects: ['token:" + name + "'], actions: [admin]}")
	return connect(t, n, token.Secret)
}

// start starts a node with views and auditResource, and logs in as ann.
func start(t *testing.T) (*testcluster.Node, user) {
	n := testcluster.StartNode(t, node.WithViews(viewnode.Start))
	ann := login(t, n, "ann")
	ann.apply(auditResource)
	return n, ann
}

func startCluster(t *testing.T) *testcluster.Cluster {
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Start()
	return c
}

// others returns the running nodes except one.
func others(c *testcluster.Cluster, name string) []*testcluster.Node {
	return slices.DeleteFunc(c.Running(), func(n *testcluster.Node) bool { return n.Name == name })
}

func (u user) tryApply(documents ...string) ([]client.ResourceEffect, error) {
	text := []byte(strings.Join(documents, "\n---\n"))
	effects, _, err := u.Apply(u.t.Context(), []client.Declarations{{Text: text}}, client.Force())
	return effects, err
}

func (u user) apply(documents ...string) []client.ResourceEffect {
	u.t.Helper()
	return must(u.tryApply(documents...))(u.t)
}

func change(topic, key string) client.Append {
	return client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: "Changed", Data: []byte(`{"n":1}`)}}}
}

func (u user) put(topic, key string) {
	u.t.Helper()
	must(u.Append(u.t.Context(), change(topic, key)))(u.t)
}

func (u user) read(scope client.Scope, o client.ReadOptions) (all []client.Recorded) {
	u.t.Helper()
	for e, err := range u.Read(u.t.Context(), scope, o).All() {
		if client.CodeOf(err) == client.CodeNotFound {
			return nil
		}
		all = append(all, *must(e, err)(u.t))
	}
	return all
}

// await waits until list returns enough items, and compares them.
func (u user) await(what string, want []string, list func() []string) {
	u.t.Helper()
	testkit.Poll(func() bool { return len(list()) >= len(want) })
	if got := list(); !slices.Equal(got, want) {
		u.t.Errorf("%s:\n got %q\nwant %q", what, got, want)
	}
}

// wantCallers checks the callers of a stream's events, each given as "SUBJECT VIA".
func (u user) wantCallers(topic, key string, want ...string) {
	u.t.Helper()
	u.await(topic+"/"+key, want, func() (callers []string) {
		options := client.ReadOptions{WithStates: true, CommitEnds: true, Latest: true}
		for _, e := range u.read(client.StreamScope(topic, key), options) {
			callers = append(callers, strings.TrimSpace(e.Caller.Subject+" "+e.Caller.Via))
		}
		return callers
	})
}

// wantRecords checks the audit records that match a filter, each given as "SUBJECT TYPE OPERATION TARGET CODE".
func (u user) wantRecords(where string, want ...string) {
	u.t.Helper()
	u.await(where, want, func() (records []string) {
		for _, e := range u.read(client.TopicScope("audit"), client.ReadOptions{Where: where}) {
			var r struct{ Subject, Operation, Target, Code string }
			noError(u.t, json.Unmarshal(e.Data, &r))
			if e.Caller != (client.Caller{Subject: r.Subject, Via: "audit"}) {
				u.t.Errorf("record %s has the caller %v", e.Data, e.Caller)
			}
			records = append(records, strings.TrimSpace(strings.Join([]string{r.Subject, e.Type, r.Operation, r.Target, r.Code}, " ")))
		}
		return records
	})
}

// step is a command that records an event, and then sends Next to an entity, after a delay if it has one.
type step struct {
	Reject        bool
	ToKind, ToKey string
	Delay         time.Duration
	Next          *step
}

// stepKind returns a kind whose state counts its events.
func stepKind(name string) *client.Entity[int, step, int] {
	return &client.Entity[int, step, int]{
		Kind: name, Sends: []string{"account", "relay"}, SnapshotEvery: 1,
		Commands: client.Commands[step]{"Step": {}}, Events: client.Events[int]{"Stepped": {0: 0}},
		Fold: func(count, _ int) int { return count + 1 },
		Decide: func(_ int, s step, about *client.About) (client.Decision[int], error) {
			d := client.Decision[int]{Events: []int{1}}
			switch {
			case s.Reject:
				return d, client.Reject("declined", "no")
			case s.Delay > 0:
				d.Actions = append(d.Actions, client.Timer("next", about.Received.Add(s.Delay), "Step", s.Next).To(s.ToKind, s.ToKey))
			case s.Next != nil:
				d.Actions = append(d.Actions, client.Send(s.ToKind, s.ToKey, "Step", s.Next).OnFailure("Step"))
			}
			return d, nil
		},
	}
}

// Accounts record their callers, and relays do not.
var (
	accounts = stepKind("account")
	relays   = stepKind("relay")
)

func (u user) serve(kinds ...client.Kind) {
	u.t.Cleanup(must(u.StartServing(u.t.Context(), client.Service{Name: "steps", Kinds: kinds}))(u.t))
}

func (u user) send(kind *client.Entity[int, step, int], key, id string, s step) {
	u.t.Helper()
	must(kind.Send(u.t.Context(), u.Client, key, s, id))(u.t)
}
