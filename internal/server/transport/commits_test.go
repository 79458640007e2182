package transport

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// commitOf returns a commit of one event for a/k.
func commitOf(id string, expect event.Expect, size int) *event.Commit {
	b := eventwire.AppendEvent(nil, &eventwire.Event{ID: id, Type: "T", Data: make([]byte, size)})
	eid, typ, err := eventwire.ViewEvent(b)
	if err != nil {
		panic(err)
	}
	return &event.Commit{Streams: []event.Append{{Topic: []byte("a"), Key: []byte("k"), Expect: expect, Events: []event.Prepared{{ID: eid, Type: typ, Bytes: b}}}}, Bytes: len(b)}
}

func exactly(n uint64) event.Expect { return event.Expect{Kind: event.Exact, Revision: n} }

// calls returns a call for each commit, and a channel that receives them as they complete.
func calls(commits ...*event.Commit) ([]*event.Call, <-chan *event.Call) {
	done := make(chan *event.Call, 2*len(commits))
	list := make([]*event.Call, len(commits))
	for i, c := range commits {
		list[i] = &event.Call{Commit: c, Deadline: time.Now().Add(testTimeout), User: i, Done: func(c *event.Call) { done <- c }}
	}
	return list, done
}

func TestCommitsAreForwarded(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	list, done := calls(commitOf("1", exactly(0), 10), commitOf("2", exactly(1), 10), commitOf("3", exactly(1), 10), commitOf("4", event.Expect{Kind: event.Exists}, 10), commitOf("5", event.Expect{Kind: event.None}, 10))
	a.Submit(2, 1, list)
	for range list {
		c := receive(t, done)
		switch i := c.User.(int); i {
		case 2, 4:
			if e := wantCode(t, c.Err, errs.Conflict); e.Details["actual"] == "" {
				t.Errorf("no details: %+v", e)
			}
		default:
			revision := []uint64{1, 2, 0, 3}[i]
			if c.Err != nil || c.Outcome.Streams[0] != (event.StreamOutcome{FirstRevision: revision, LastRevision: revision, FirstOffset: revision, LastOffset: revision}) || c.Outcome.Position.History == 0 {
				t.Errorf("call %d: %+v %v", i, c.Outcome, c.Err)
			}
		}
	}
	// The stored events match the sent ones byte for byte.
	r, err := b.h.shard.Read(testContext(t), event.ReadSpec{Scope: event.ScopeAll})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := r.Next(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	var v eventwire.View
	if err := eventwire.ViewRecorded(batch.Events[0], &v); err != nil || !slices.Equal(v.Event, list[0].Commit.Streams[0].Events[0].Bytes) {
		t.Error("the received bytes differ from the sent ones", err)
	}
}

// Every field of a commit arrives.
func TestCommitFieldsAreForwarded(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	c := commitOf("1", event.Expect{}, 300)
	c.Streams = append(c.Streams, event.Append{Topic: []byte("b"), Expect: event.Expect{Kind: event.None}, FirstRevision: 57, Events: c.Streams[0].Events})
	c.CommandID, c.NoCreate, c.Request, c.Streams[0].ExpectedID = []byte("cmd"), true, &[32]byte{1, 2, 3}, []byte("before")
	c.RecreateTopics = [][]byte{[]byte("a")}
	c.Reply = &event.Payload{ContentType: "text/plain", Type: "R", Data: []byte("yes")}
	c.Streams[0].State = &event.State{Version: 7, Payload: event.Payload{Type: "S", Data: make([]byte, 1000)}}
	c.Streams[0].Events = append(slices.Clip(c.Streams[0].Events), commitOf("2", event.Expect{}, 300).Streams[0].Events...)
	c.Streams[0].EarlierStates = []event.State{{Version: 6, Payload: event.Payload{Type: "S", Data: []byte("earlier")}}}
	c.Bytes = 3*c.Bytes + 3 + 1000 + c.Streams[0].EarlierStatesBytes()
	b.h.submit = func(from Peer, shard uint32, calls []*event.Call) {
		got := calls[0].Commit
		if from.Node != "n1" || shard != 7 || len(calls) != 1 || calls[0].Deadline.IsZero() {
			t.Errorf("from %+v for shard %d", from, shard)
		}
		if string(got.CommandID) != "cmd" || string(got.Streams[0].ExpectedID) != "before" || !got.NoCreate || *got.Request != *c.Request || got.Bytes != c.Bytes || len(got.Streams) != 2 || got.Digest() != c.Digest() {
			t.Errorf("got %+v", got)
		}
		if len(got.RecreateTopics) != 1 || !got.MayFollowDeletion(0) {
			t.Errorf("NewLife is %q", got.RecreateTopics)
		}
		if got.Reply.ContentType != "text/plain" || got.Reply.Type != "R" || string(got.Reply.Data) != "yes" || got.Streams[0].State.Version != 7 || got.Streams[0].State.Type != "S" || len(got.Streams[0].State.Data) != 1000 {
			t.Errorf("got %+v and %+v", got.Reply, got.Streams[0].State)
		}
		if !reflect.DeepEqual(got.Streams[0].EarlierStates, c.Streams[0].EarlierStates) {
			t.Errorf("got the earlier states %+v", got.Streams[0].EarlierStates)
		}
		if got.Streams[0].FirstRevision != 0 || got.Streams[1].FirstRevision != 57 {
			t.Errorf("streams begin at %d and %d", got.Streams[0].FirstRevision, got.Streams[1].FirstRevision)
		}
		calls[0].Outcome = event.Outcome{Streams: make([]event.StreamOutcome, 2), Position: position.Position{Shard: 7, History: 1 << 63, Offset: 9}, Duplicate: true, Reply: got.Reply}
		calls[0].Done(calls[0])
	}
	list, done := calls(c)
	a.Submit(2, 7, list)
	o := receive(t, done)
	if o.Err != nil || !o.Outcome.Duplicate || o.Outcome.Position != (position.Position{Shard: 7, History: 1 << 63, Offset: 9}) || string(o.Outcome.Reply.Data) != "yes" {
		t.Errorf("%+v %v", o.Outcome, o.Err)
	}
}

func TestForwardedCommitsAreChecked(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.submit = func(Peer, uint32, []*event.Call) { t.Error("the commit was accepted unexpectedly") }
	large := commitOf("1", event.Expect{}, 2<<20)
	name := commitOf("1", event.Expect{}, 1)
	name.Streams[0].Topic = []byte("NO")
	state := commitOf("1", event.Expect{}, 1)
	state.Streams[0].State = &event.State{Payload: event.Payload{Data: make([]byte, limits.MiB+1)}}
	reply := commitOf("1", event.Expect{}, 1)
	reply.Reply = &event.Payload{Data: make([]byte, limits.MiB)}
	list, done := calls(large, name, state, reply)
	a.Submit(2, 1, list)
	for range list {
		c := receive(t, done)
		wantCode(t, c.Err, []errs.Code{errs.TooLarge, errs.Invalid, errs.TooLarge, errs.TooLarge}[c.User.(int)])
	}
}

func TestForwardToUnavailablePeer(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(9, 1, list) // incarnation 9 is unknown
	wantCode(t, receive(t, done).Err, errs.NoLeader)
	b.kill(t)
	list, done = calls(commitOf("1", event.Expect{}, 1), commitOf("2", event.Expect{}, 1))
	a.Submit(2, 1, list)
	for range list {
		wantCode(t, receive(t, done).Err, errs.NoLeader)
	}
}

// When the stream is lost, sent commits have an unknown outcome, and unsent commits are reported as not written.
func TestBrokenStreamReportsUnknownOutcome(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.shard.Hold()
	list, done := calls(commitOf("1", event.Expect{}, 1), commitOf("2", event.Expect{}, 1))
	a.Submit(2, 1, list)
	testkit.Eventually(t, "the peer has received the commits", func() bool { return b.h.shard.Held() == 2 })
	b.kill(t)
	for range list {
		wantCode(t, receive(t, done).Err, errs.UnknownOutcome)
	}
	again := start(t, a.book, 2, b.addr)
	testkit.Eventually(t, "commits are forwarded again", func() bool {
		list, done := calls(commitOf("1", event.Expect{}, 1))
		a.Submit(2, 1, list)
		return receive(t, done).Err == nil
	})
	if h, _, _ := again.h.shard.Head(testContext(t), []byte("a"), []byte("k")); h.Revision == 0 {
		t.Error("nothing was written")
	}
	if a.link(2).commits.bytes != 0 {
		t.Error("in-flight bytes were not released")
	}
}

func TestInFlightCommitsAreBounded(t *testing.T) {
	t.Parallel()
	l := limits.Default()
	l.InFlightBytes = 64 * limits.KiB
	a, b := pair(t, func(o *Options) { o.Limits = &l })
	b.h.shard.Hold()
	var commits []*event.Commit
	for i := range 100 {
		commits = append(commits, commitOf(fmt.Sprint(i), event.Expect{}, 1000))
	}
	list, done := calls(commits...)
	a.Submit(2, 1, list)
	busy := 0
	for range 100 - b.limit(a, 1000) {
		wantCode(t, receive(t, done).Err, errs.Busy)
		busy++
	}
	testkit.Eventually(t, "the remaining commits have arrived", func() bool { return b.h.shard.Held() == 100-busy })
	b.h.shard.Release()
	for range 100 - busy {
		if err := receive(t, done).Err; err != nil {
			t.Error(err)
		}
	}
	list, done = calls(commits[0])
	a.Submit(2, 1, list)
	if err := receive(t, done).Err; err != nil {
		t.Error("after capacity was freed:", err)
	}
}

// limit returns how many commits of a size may be in flight.
func (n *node) limit(from *node, size int) int {
	c := commitOf("10", event.Expect{}, size)
	return int(from.opts.Limits.InFlightBytes) / (c.Bytes + callOverhead)
}

// A commit is forwarded at most once.
func TestForwardedCommitsAreNotForwardedTwice(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	a, b, c := start(t, known, 1, ""), start(t, known, 2, ""), start(t, known, 3, "")
	b.h.submit = func(_ Peer, shard uint32, calls []*event.Call) { b.Submit(3, shard, calls) }
	c.h.submit = func(Peer, uint32, []*event.Call) { t.Error("a second hop") }
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(2, 1, list)
	wantCode(t, receive(t, done).Err, errs.NoLeader)
}

func TestNoLeaderErrorNamesLeader(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.shard.Fail(errs.New(errs.NoLeader, "not here").With("leader", "n3"))
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(2, 1, list)
	if e := wantCode(t, receive(t, done).Err, errs.NoLeader); e.Details["leader"] != "n3" {
		t.Errorf("%+v", e)
	}
}

// A call to an unresponsive leader fails soon after its deadline.
func TestDeadlineExpiresWithoutReply(t *testing.T) {
	t.Parallel()
	now := clock.NewManual(time.Now())
	a, b := pair(t, func(o *Options) { o.Clock = now })
	b.h.shard.Hold()
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(2, 1, list)
	testkit.Eventually(t, "the peer has received the commit", func() bool { return b.h.shard.Held() == 1 })
	now.Set(list[0].Deadline.Add(2 * heartbeatInterval))
	wantCode(t, receive(t, done).Err, errs.UnknownOutcome)
	b.kill(t) // it never responds
}

// A stopping node answers the calls that it accepted and asks the sender to stop. New commits fail immediately as not
// written.
func TestStoppingLeaderCompletesAcceptedCalls(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.shard.Hold()
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(2, 1, list)
	testkit.Eventually(t, "the peer has received the commit", func() bool { return b.h.shard.Held() == 1 })
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		b.stop(t)
	}()
	receive(t, b.draining.Done())
	later, end := calls(commitOf("2", event.Expect{}, 1))
	a.Submit(2, 1, later)
	wantCode(t, receive(t, end).Err, errs.NoLeader)
	b.h.shard.Release()
	if err := receive(t, done).Err; err != nil {
		t.Error("accepted commit:", err)
	}
	receive(t, closed)
}

// Unanswered commits are recalled when the leader changes, and late replies to them are ignored.
func TestCommitsAreRecalled(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.shard.Hold()
	list, done := calls(commitOf("1", event.Expect{}, 1), commitOf("2", event.Expect{}, 1))
	a.Submit(2, 1, list)
	testkit.Eventually(t, "the peer has received the commits", func() bool { return b.h.shard.Held() == 2 })
	a.Recall(2, 7)
	a.Recall(3, 1)
	select {
	case c := <-done:
		t.Fatalf("another shard's call was recalled: %v", c.Err)
	default:
	}
	a.Recall(2, 1)
	for range list {
		wantCode(t, receive(t, done).Err, errs.UnknownOutcome)
	}
	b.h.shard.Release()
	list, done = calls(commitOf("3", event.Expect{}, 1))
	a.Submit(2, 1, list)
	if c := receive(t, done); c.Err != nil || c.Outcome.Streams[0].FirstRevision != 3 {
		t.Errorf("after that: %+v %v", c.Outcome, c.Err)
	}
}

// A stopping node waits for the replies to the commits that it sent.
func TestStoppingNodeWaitsForItsCommits(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	b.h.shard.Hold()
	list, done := calls(commitOf("1", event.Expect{}, 1))
	a.Submit(2, 1, list)
	testkit.Eventually(t, "the peer has received the commit", func() bool { return b.h.shard.Held() == 1 })
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		a.stop(t)
	}()
	receive(t, a.draining.Done())
	b.h.shard.Release()
	if err := receive(t, done).Err; err != nil {
		t.Error(err)
	}
	receive(t, closed)
}

// With concurrent callers and repeated disconnects, every call completes exactly once.
func TestEveryCallCompletesOnce(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	wire := startProxy(t, b)
	const callers, each = 8, 100
	var wg sync.WaitGroup
	var mu sync.Mutex
	codes := map[errs.Code]int{}
	for w := range callers {
		wg.Go(func() {
			for i := range each {
				list, done := calls(commitOf(fmt.Sprint(w, i, "a"), event.Expect{}, 100), commitOf(fmt.Sprint(w, i, "b"), event.Expect{}, 100))
				a.Submit(2, 1, list)
				for range list {
					c := receive(t, done)
					mu.Lock()
					codes[errs.CodeOf(c.Err)]++
					mu.Unlock()
				}
				if w == 0 && i%20 == 10 {
					wire.cut()
				}
			}
		})
	}
	wg.Wait()
	h, _, err := b.h.shard.Head(context.Background(), []byte("a"), []byte("k"))
	if err != nil {
		t.Fatal(err)
	}
	sum := 0
	for code, n := range codes {
		sum += n
		if code != "" && code != errs.NoLeader && code != errs.UnknownOutcome {
			t.Errorf("%d calls ended with %q", n, code)
		}
	}
	if sum != 2*callers*each || codes[""] == 0 {
		t.Errorf("%d ends of %d: %v", sum, 2*callers*each, codes)
	}
	if written := int(h.Revision); written < codes[""] || written > codes[""]+codes[errs.UnknownOutcome] {
		t.Errorf("%d commits were written; %d were acknowledged and %d had an unknown outcome", written, codes[""], codes[errs.UnknownOutcome])
	}
}
