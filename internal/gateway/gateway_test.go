package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testkit"
)

var anonymous gateway.Caller

// testTimeout is how long a test waits for an expected result.
const testTimeout = testkit.Timeout

type fixture struct {
	*gateway.Gateway
	shard   *gatewaytest.Shard
	topics  *gatewaytest.Topics
	cursors gateway.Cursors
}

func open(t *testing.T, o gateway.Options, topics ...string) fixture {
	t.Helper()
	f := fixture{shard: gatewaytest.NewShard(), topics: gatewaytest.NewTopics(topics...), cursors: o.Cursors}
	l := limits.Default()
	if o.Log == nil {
		o.Log = gatewaytest.Log(f.topics, f.shard)
	}
	o.Topics, o.Limits = f.topics, &l
	f.Gateway = gateway.New(o)
	return f
}

func call(done chan<- *gateway.Call, c *event.Commit) *gateway.Call {
	return &gateway.Call{Commit: c, Done: func(c *gateway.Call) { done <- c }}
}

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case v := <-from:
		return v
	case <-time.After(testTimeout):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

func TestContracts(t *testing.T) {
	gatewaytest.ShardContract(t, gatewaytest.Log(gatewaytest.NewTopics(), gatewaytest.NewShard()))
	gatewaytest.TopicsContract(t, gatewaytest.NewTopics())
}

func TestAppendReportsCreatedTopics(t *testing.T) {
	f := open(t, gateway.Options{}, "old")
	o, created, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"old", "1"}, [2]string{"new", "1"}))
	if err != nil || len(created) != 1 || created[0] != "new" || len(o.Streams) != 2 {
		t.Fatalf("%+v %v %v", o, created, err)
	}
	_, created, err = f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"new", "1"}))
	if err != nil || len(created) != 0 {
		t.Fatalf("created again: %v %v", created, err)
	}
}

func TestNoCreate(t *testing.T) {
	f := open(t, gateway.Options{})
	c := gatewaytest.Commit(event.Expect{}, [2]string{"orders", "1"})
	c.NoCreate = true
	_, _, err := f.Append(t.Context(), anonymous, c)
	if errs.CodeOf(err) != errs.NotFound || !strings.Contains(err.Error(), "gesta topics create orders") {
		t.Fatal(err)
	}
	if f.topics.TopicCount() != 0 || f.shard.Status().LastOffset != 0 {
		t.Fatal("events were written unexpectedly")
	}
}

// Calls stay in order when the second of three has to create a topic.
func TestOrderPreservedAcrossTopicCreation(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	done := make(chan *gateway.Call, 3)
	exact := func(topic string, n uint64) *event.Commit {
		return gatewaytest.Commit(event.Expect{Kind: event.Exact, Revision: n}, [2]string{topic, "k"})
	}
	calls := []*gateway.Call{call(done, exact("a", 0)), call(done, exact("b", 0)), call(done, exact("a", 1))}
	f.Submit(t.Context(), anonymous, calls)
	for i := range calls {
		c := receive(t, done)
		if c != calls[i] || c.Err != nil || c.Outcome.Streams[0].FirstOffset != uint64(i+1) {
			t.Fatalf("done %d: %+v %v", i, c.Outcome, c.Err)
		}
	}
}

func TestConcurrentAppendsCreateTopicOnce(t *testing.T) {
	f := open(t, gateway.Options{})
	var wg sync.WaitGroup
	var mu sync.Mutex
	var made []string
	for range 20 {
		wg.Go(func() {
			_, created, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"new", "k"}))
			mu.Lock()
			defer mu.Unlock()
			made = append(made, created...)
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if len(made) != 1 || f.topics.CreatedCount() != 1 {
		t.Fatalf("reported %v, created %d", made, f.topics.CreatedCount())
	}
}

func TestTopicCreationTimeout(t *testing.T) {
	f := open(t, gateway.Options{})
	release := f.topics.Hold()
	defer release()
	done := make(chan *gateway.Call, 1)
	c := call(done, gatewaytest.Commit(event.Expect{}, [2]string{"new", "k"}))
	c.Deadline = time.Now().Add(time.Millisecond)
	f.Submit(t.Context(), anonymous, []*gateway.Call{c})
	if got := receive(t, done); errs.CodeOf(got.Err) != errs.Unavailable {
		t.Fatal(got.Err)
	}
}

func TestCanceledAppendHasUnknownOutcome(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	f.shard.Hold()
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		_, _, err := f.Append(ctx, anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"}))
		result <- err
	}()
	testkit.Eventually(t, "the call is held", func() bool { return f.shard.Held() == 1 })
	cancel()
	if err := receive(t, result); errs.CodeOf(err) != errs.UnknownOutcome {
		t.Fatal(err)
	}
	f.shard.Release()
}

func TestDeadlines(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	done := make(chan *gateway.Call, 2)
	given := time.Now().Add(time.Minute)
	with, without := call(done, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"})), call(done, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"}))
	with.Deadline = given
	f.Submit(t.Context(), anonymous, []*gateway.Call{with, without})
	if !with.Deadline.Equal(given) || time.Until(without.Deadline) > gateway.DefaultTimeout || time.Until(without.Deadline) < gateway.DefaultTimeout/2 {
		t.Fatalf("%v %v", with.Deadline, without.Deadline)
	}
}

// A call times out slightly before its caller, so that the caller learns the cause.
func TestInnerDeadline(t *testing.T) {
	now := time.Unix(100, 0)
	for wait, want := range map[time.Duration]time.Duration{10 * time.Second: 9750 * time.Millisecond, 800 * time.Millisecond: 700 * time.Millisecond, -time.Second: -time.Second} {
		if got := gateway.InnerDeadline(now, now.Add(wait)).Sub(now); got != want {
			t.Errorf("%v: %v, want %v", wait, got, want)
		}
	}
}

func TestAdmissionErrors(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	put := func() error {
		_, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"}))
		return err
	}
	read := func() error {
		r, err := f.Read(t.Context(), anonymous, 0, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("a")})
		if err == nil {
			r.Close()
		}
		return err
	}
	f.RejectAppends(errs.New(errs.NoSpace, "full"))
	if errs.CodeOf(put()) != errs.NoSpace || read() != nil {
		t.Fatal("with a full disk, want appends rejected and reads allowed")
	}
	if ready, checks := f.Ready(); ready || checks[1].OK {
		t.Fatalf("ready while full: %+v", checks)
	}
	f.RejectAppends(nil)
	if put() != nil {
		t.Fatal("still full")
	}
	f.Drain()
	if errs.CodeOf(put()) != errs.Unavailable || errs.CodeOf(read()) != errs.Unavailable {
		t.Fatal("while draining, want appends and reads rejected")
	}
	if ready, _ := f.Ready(); ready {
		t.Fatal("ready while draining")
	}
}

type denier struct {
	gateway.AllowAll
	action gateway.Action
}

func (d denier) Authorize(caller gateway.Caller, action gateway.Action, topic []byte) error {
	if action == d.action {
		return errs.New(errs.Forbidden, "%s may not do this to %s", caller.Name, topic)
	}
	return nil
}

func (d denier) Grant(caller gateway.Caller, action gateway.Action, topic []byte) (*authz.Grant, error) {
	return &authz.Grant{}, d.Authorize(caller, action, topic)
}

func TestEveryCallIsAuthorized(t *testing.T) {
	caller := gateway.Caller{Name: "eve"}
	for action, do := range map[gateway.Action][]func(fixture) error{
		authz.Append: {func(f fixture) error {
			_, _, err := f.Append(t.Context(), caller, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"}))
			return err
		}, func(f fixture) error { _, err := f.CreateTopic(t.Context(), caller, "b", gateway.Layout{}); return err }},
		authz.Read: {func(f fixture) error {
			_, err := f.Read(t.Context(), caller, 1, event.ReadSpec{Scope: event.ScopeAll})
			return err
		}, func(f fixture) error { _, _, err := f.Head(t.Context(), caller, []byte("a"), nil); return err },
			func(f fixture) error { _, _, err := f.ListStreams(caller, "a", "", "", false, 0); return err }},
		authz.Admin:       {func(f fixture) error { return f.DeleteTopic(t.Context(), caller, "a") }},
		authz.GetIdentity: {func(f fixture) error { _, err := status(f, caller); return err }},
		authz.Discover:    {func(f fixture) error { _, _, err := f.ListTopics(caller, "", "", 0); return err }},
		authz.Describe:    {func(f fixture) error { _, err := f.DescribeTopic(caller, "a"); return err }},
	} {
		for i, act := range do {
			if err := act(open(t, gateway.Options{Authorizer: denier{action: action}}, "a")); errs.CodeOf(err) != errs.Forbidden {
				t.Errorf("action %d, call %d: %v", action, i, err)
			}
			if err := act(open(t, gateway.Options{}, "a")); err != nil {
				t.Errorf("action %d, call %d, allowed: %v", action, i, err)
			}
		}
	}
}

// The topic list omits topics on which the caller has no permission.
func TestListOmitsForbiddenTopics(t *testing.T) {
	f := open(t, gateway.Options{Authorizer: topicHider{hidden: "payroll"}}, "orders", "payroll")
	topics, _, err := f.ListTopics(anonymous, "", "", 0)
	if err != nil || len(topics) != 1 || topics[0].GetName() != "orders" {
		t.Error(topics, err)
	}
}

type topicHider struct {
	gateway.AllowAll
	hidden string
}

func (b topicHider) IsAllowed(_ gateway.Caller, _ gateway.Action, topic []byte) bool {
	return string(topic) != b.hidden
}

// The following types fake the topic catalog of a node that cannot refresh it.
type (
	staleTopics struct{ known }
	known       interface{ gateway.Topics }
)

func (staleTopics) Refresh(context.Context) error {
	return errs.New(errs.NoLeader, "no leader")
}

// Another node may have created a topic, so it is not reported as missing while the catalog cannot be refreshed.
func TestStaleCatalogDoesNotReportNotFound(t *testing.T) {
	l, topics := limits.Default(), staleTopics{gatewaytest.NewTopics()}
	g := fixture{Gateway: gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics, Limits: &l})}
	ctx, name := t.Context(), []byte("orders")
	_, _, head := g.Head(ctx, anonymous, name, []byte("k"))
	_, read := g.Read(ctx, anonymous, gateway.FirstShard, event.ReadSpec{Scope: event.ScopeTopic, Topic: name})
	_, describe := g.DescribeTopic(anonymous, "orders")
	_, _, streams := g.ListStreams(anonymous, "orders", "", "", false, 0)
	_, _, add := g.Append(ctx, anonymous, &event.Commit{NoCreate: true, Streams: []event.Append{{Topic: name, Key: []byte("k")}}})
	for what, err := range map[string]error{"head": head, "read": read, "describe": describe, "streams": streams, "append": add, "delete": g.DeleteTopic(ctx, anonymous, "orders")} {
		if errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestTopics(t *testing.T) {
	f := open(t, gateway.Options{})
	ctx := t.Context()
	for i := range 3 {
		if info, err := f.CreateTopic(ctx, anonymous, fmt.Sprint("t", i), gateway.Layout{}); err != nil || info.Shard != gateway.FirstShard || info.Events != 0 {
			t.Fatal(info, err)
		}
	}
	if _, err := f.CreateTopic(ctx, anonymous, "t1", gateway.Layout{}); errs.CodeOf(err) != errs.Exists {
		t.Fatal(err)
	}
	if _, err := f.CreateTopic(ctx, anonymous, "T/1", gateway.Layout{}); errs.CodeOf(err) != errs.Invalid {
		t.Fatal(err)
	}
	if list, more, err := f.ListTopics(anonymous, "t", "t0", 1); err != nil || len(list) != 1 || list[0].Name != "t1" || !more {
		t.Fatal(list, more, err)
	}
	if _, _, err := f.ListTopics(anonymous, "", "", gateway.MaxPageSize+1); errs.CodeOf(err) != errs.TooLarge {
		t.Fatal(err)
	}
	if _, err := f.DescribeTopic(anonymous, "t9"); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
	if _, _, err := f.ListStreams(anonymous, "t9", "", "", false, 0); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
}

func TestDeleteTopic(t *testing.T) {
	f := open(t, gateway.Options{}, "empty", "full")
	if _, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"full", "k"})); err != nil {
		t.Fatal(err)
	}
	if err := f.DeleteTopic(t.Context(), anonymous, "full"); errs.CodeOf(err) != errs.Conflict {
		t.Fatal(err)
	}
	if err := f.DeleteTopic(t.Context(), anonymous, "none"); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
	if err := f.DeleteTopic(t.Context(), anonymous, "empty"); err != nil {
		t.Fatal(err)
	}
	if _, ok := f.topics.Topic([]byte("empty")); ok {
		t.Fatal("still there")
	}
}

// A deletion waits for appends that saw the topic, and then finds their events. Later appends wait for the deletion.
func TestDeletionWaitsForInFlightAppends(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	f.shard.Hold()
	early, late := make(chan *gateway.Call, 1), make(chan *gateway.Call, 1)
	f.Submit(t.Context(), anonymous, []*gateway.Call{call(early, gatewaytest.Commit(event.Expect{}, [2]string{"a", "1"}))})
	deleted := make(chan error, 1)
	go func() { deleted <- f.DeleteTopic(t.Context(), anonymous, "a") }()
	// The next append blocks until the deletion ends, but only once the deletion has locked the name, so wait for that
	// first.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	testkit.Eventually(t, "the deletion has started", func() bool {
		_, err := f.CreateTopic(expired(t), anonymous, "a", gateway.Layout{})
		return errs.CodeOf(err) == errs.Unavailable
	})
	go f.Submit(ctx, anonymous, []*gateway.Call{call(late, gatewaytest.Commit(event.Expect{}, [2]string{"a", "2"}))})
	select {
	case err := <-deleted:
		t.Fatalf("topic was deleted during an append: %v", err)
	case <-late:
		t.Fatal("an append overtook a deletion")
	default:
	}
	f.shard.Release()
	if c := receive(t, early); c.Err != nil {
		t.Fatal(c.Err)
	}
	if err := receive(t, deleted); errs.CodeOf(err) != errs.Conflict {
		t.Fatal(err)
	}
	if c := receive(t, late); c.Err != nil || len(c.Created) != 0 {
		t.Fatal(c.Err, c.Created)
	}
}

func expired(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// However appends and deletions interleave, a deleted topic never has events.
func TestConcurrentDeletionsAndAppends(t *testing.T) {
	f := open(t, gateway.Options{})
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for n := range 50 {
				if i%2 == 0 {
					topic := fmt.Sprint("t", n%7)
					if _, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{topic, "k"})); err != nil {
						t.Error(err)
					}
					continue
				}
				err := f.DeleteTopic(t.Context(), anonymous, fmt.Sprint("t", n%7))
				if code := errs.CodeOf(err); err != nil && code != errs.Conflict && code != errs.NotFound {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	for n := range 7 {
		name := []byte(fmt.Sprint("t", n))
		events, err := f.shard.TopicEvents(name)
		if _, ok := f.topics.Topic(name); err != nil || events > 0 && !ok {
			t.Errorf("%s has %d events and exists %v, %v", name, events, ok, err)
		}
	}
}

func TestReads(t *testing.T) {
	f := open(t, gateway.Options{}, "a")
	if _, err := f.Read(t.Context(), anonymous, 1, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("b")}); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
	if _, err := f.Read(t.Context(), anonymous, 2, event.ReadSpec{Scope: event.ScopeAll}); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
	if h, _, err := f.Head(t.Context(), anonymous, []byte("b"), nil); err != nil || h.Revision != 0 {
		t.Fatal("want a zero head for a topic that does not exist", err)
	}
}

func TestListener(t *testing.T) {
	var events []string
	record := func(format string, args ...any) { events = append(events, fmt.Sprintf(format, args...)) }
	f := open(t, gateway.Options{Listener: &gateway.Listener{
		AppendDone:   func(_ time.Duration, events, _ int, err error) { record("append %d %v", events, err) },
		ReadStarted:  func() { record("read") },
		ReadEnded:    func() { record("end") },
		ReadBatch:    func(_ time.Duration, events, _ int, live bool) { record("batch %d %v", events, live) },
		TopicCreated: func(name string) { record("created %s", name) },
		TopicDeleted: func(name string) { record("deleted %s", name) },
	}})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"}))
	must(err)
	failure := errors.New("broken")
	f.shard.Fail(failure)
	if _, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"})); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	f.shard.Fail(nil)
	r, err := f.Read(t.Context(), anonymous, 1, event.ReadSpec{Scope: event.ScopeAll})
	must(err)
	_, err = r.Next(t.Context())
	must(err)
	r.Close()
	r.Close()
	_, err = f.CreateTopic(t.Context(), anonymous, "b", gateway.Layout{})
	must(err)
	must(f.DeleteTopic(t.Context(), anonymous, "b"))
	want := []string{"created a", "append 1 <nil>", "append 1 broken", "read", "batch 1 false", "end", "created b", "deleted b"}
	if fmt.Sprint(events) != fmt.Sprint(want) {
		t.Fatalf("reported %q, want %q", events, want)
	}
}

func status(f fixture, caller gateway.Caller) (*gestav1.StatusResponse, error) {
	return gestav1.NewNodeClient(f.AdminConn(caller)).Status(context.Background(), &gestav1.StatusRequest{})
}

func TestReadyAndStatus(t *testing.T) {
	var reasons []string
	ready := func() (bool, []string) { return len(reasons) == 0, reasons }
	f := open(t, gateway.Options{Identity: gateway.Identity{NodeID: "n1", Version: "v"}, ClusterReady: ready}, "a")
	f.SetDisk(gateway.Disk{Free: 2, Floor: 1})
	s, err := status(f, anonymous)
	if err != nil || !s.Ready || s.GetNodeId() != "n1" || s.Topics != 1 || s.GetDiskFreeBytes() != 2 || len(s.Shards) != 1 {
		t.Fatalf("%+v %v", s, err)
	}
	reasons = []string{"it is behind", "and more"}
	if s, _ := status(f, anonymous); s.Ready || len(s.Reasons) != 1 || s.Reasons[0] != "it is behind; and more" {
		t.Fatalf("%+v", s)
	}
}
