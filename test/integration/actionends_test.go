package integration

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestTimersOfDeletedEntitiesNeverFire removes a tombstone in each possible way while its entity's timer is pending, and
// then restarts the node without its index.
func TestTimersOfDeletedEntitiesNeverFire(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	const expires = "{kind: topic, name: writer, keep: {age: 1m}}"
	for _, c := range []struct {
		name     string
		recreate bool
		remove   func(x *erasureFixture)
	}{
		{"trim", false, func(x *erasureFixture) { x.apply(expires) }},
		{"expiry", false, func(x *erasureFixture) {
			x.put("kept", "k", "id", "name")
			x.apply(expires)
		}},
		{"compaction", true, func(x *erasureFixture) {
			<-time.After(2 * time.Minute)
			x.apply("{kind: topic, name: writer, keep: {state: writer/0, after: 0s}}")
		}},
		{"erasure", true, func(x *erasureFixture) {
			_, err := x.db.Erase(x.t.Context(), "writer", []string{"deleted"}, client.EraseOptions{Events: []string{tombstoneID(x, "writer", "deleted")}, Now: true})
			x.check(err)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
				notes.snapshotEvery = 1
				stop := notes.serve(t, x.n, "writer")
				x.check(x.db.PauseTimers(ctx))
				postNote(t, x.db, "writer/deleted", postNotes{To: "r", Notes: []string{"never"}, After: time.Second})
				postNote(t, x.db, "writer/alive", postNotes{To: "r", Notes: []string{"alive"}, After: 2 * time.Second})
				_, err := x.db.DeleteEntity(ctx, client.Deletion{Kind: "writer", Key: "deleted"})
				x.check(err)
				day := oneDay
				if all, own := listedTimers(t, x.db, client.TimerQuery{DueWithin: &day}), listedTimers(t, x.db, client.TimerQuery{Kind: "writer", Key: "deleted"}); all != "alive:a0" || own != "" {
					t.Errorf("the listed timers are %q, and those of the deleted entity %q", all, own)
				}
				wantCode(t, x.db.FireTimer(ctx, "writer", "deleted", "n0"), client.CodeNotFound)
				if c.recreate {
					postNote(t, x.db, "writer/deleted", postNotes{To: "again", Notes: []string{"recreated"}, After: time.Second})
					for range 3 {
						postNote(t, x.db, "writer/deleted", postNotes{})
					}
				}
				c.remove(x)
				eventuallyEqual(t, "the ID of the tombstone", "", func() string { return tombstoneID(x, "writer", "deleted") })

				stop()
				x.n.Stop()
				x.check(os.RemoveAll(filepath.Join(x.n.Config.Data, "index")))
				x.start()
				notes.serve(t, x.n, "writer", "reader")
				x.check(x.db.ResumeTimers(ctx))
				if c.recreate {
					notes.await(t, "again", "recreated")
				}
				eventuallyEqual(t, "the timers", "", func() string { return listedTimers(t, x.db, client.TimerQuery{DueWithin: &day}) })
				awaitActions(t, x.db, client.ActionQuery{}, "")
				notes.await(t, "r", "alive")
			})
		})
	}
}

// tombstoneID returns the ID of a stream's first tombstone, or "" if it has none.
func tombstoneID(x *erasureFixture, topic, key string) string {
	r := x.db.Read(x.t.Context(), client.StreamScope(topic, key), client.ReadOptions{})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) || client.CodeOf(err) == client.CodeNotFound {
			return ""
		}
		if x.check(err); e.Type == "gesta.deleted" {
			return e.ID
		}
	}
}

// TestActionsToDeletedTopic checks that each action keeps its one outcome while its target's topic, which is on another
// shard, is deleted and recreated on a third, and that the log omits the handler's message.
func TestActionsToDeletedTopic(t *testing.T) {
	testkit.Slow(t, "parks an action")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		createReader := func() {
			shard, err := x.db.AddShard(ctx, 1)
			x.check(err)
			_, err = x.db.CreateTopic(ctx, "reader", client.OnShards(shard.Shard))
			x.check(err)
		}
		redeliver := func() {
			_, err := x.db.RestartSubscription(ctx, "@actions.reader", client.SubscriptionRestart{From: "start"})
			x.check(err)
			x.n.Settle()
			awaitActions(t, x.db, client.ActionQuery{}, "")
		}
		_, err := x.db.CreateTopic(ctx, "writer", client.OnShards(1))
		x.check(err)
		createReader()
		notes.serve(t, x.n, "writer", "reader")
		postNote(t, x.db, "writer/accepted", postNotes{To: "r1", Notes: []string{"a"}})
		postNote(t, x.db, "writer/parked", postNotes{To: "r2", Notes: []string{poisonNote + personalData}})
		list := awaitActions(t, x.db, client.ActionQuery{}, poisonNote+personalData+":parked")
		expectContains(t, list.Actions[0].Reason, personalData)

		_, err = x.db.DeleteTopicWithEvents(ctx, "reader", false)
		x.check(err)
		postNote(t, x.db, "writer/later", postNotes{To: "r3", Notes: []string{"b", "c"}})
		postNote(t, x.db, "writer/timer", postNotes{To: "r4", Notes: []string{"d"}, After: time.Second})
		for _, key := range []string{"parked", "later", "timer"} {
			notes.await(t, key, handling.OutcomeGone)
		}
		redeliver()
		notes.repaired.Store(true)
		createReader()
		redeliver()
		postNote(t, x.db, "writer/later", postNotes{To: "r3", Notes: []string{"new"}})
		notes.await(t, "r3", "new")
		for _, key := range []string{"accepted", "r2", "r4"} {
			notes.await(t, key)
		}
		if s, err := x.db.State(ctx, "reader", "r1"); s.Revision != 0 || err != nil && client.CodeOf(err) != client.CodeNotFound {
			t.Errorf("an accepted action was repeated in the new topic, which has revision %d: %v", s.Revision, err)
		}
		if s, err := x.db.State(ctx, "writer", "later"); err != nil || s.Revision != 4 {
			t.Errorf("two decisions and two failure commands led to revision %d: %v", s.Revision, err)
		}
	})
}

// interruptDeletions deletes a sender with a timer and the topic of a target, while timers and delivery are paused. It
// returns the function that resumes both, and checks that the timer never fires and that each action is gone once.
func interruptDeletions(t *testing.T, n *testcluster.Node) (finish func(*testcluster.Node)) {
	db, notes, ctx := n.Client(), newNoteService(), t.Context()
	stop := notes.serve(t, n, "writer", "reader")
	noError(t, db.PauseTimers(ctx))
	noError(t, db.PauseSubscription(ctx, "@actions.reader"))
	<-time.After(3 * time.Second)
	postNote(t, db, "writer/deleted", postNotes{To: "r", Notes: []string{"never"}, After: time.Second})
	postNote(t, db, "writer/timer", postNotes{To: "r", Notes: []string{"t"}, After: 2 * time.Second})
	postNote(t, db, "writer/sent", postNotes{To: "r", Notes: []string{"a"}})
	_, err := db.DeleteEntity(ctx, client.Deletion{Kind: "writer", Key: "deleted"})
	noError(t, err)
	postNote(t, db, "writer/deleted", postNotes{}) // recreated, so that it would receive the timer's failure
	stop()
	_, err = db.DeleteTopicWithEvents(ctx, "reader", false)
	noError(t, err)
	noError(t, db.Close())
	return func(n *testcluster.Node) {
		db := n.Client()
		notes.serve(t, n, "writer")
		noError(t, db.ResumeSubscription(ctx, "@actions.reader"))
		noError(t, db.ResumeSubscription(ctx, "@actions.writer"))
		noError(t, db.ResumeTimers(ctx))
		notes.await(t, "timer", handling.OutcomeGone) // it was due after the deleted entity's
		notes.await(t, "sent", handling.OutcomeGone)
		<-time.After(10 * time.Second)
		awaitActions(t, db, client.ActionQuery{}, "")
		notes.await(t, "deleted")
		for _, key := range []string{"timer", "sent"} {
			if s, err := db.State(ctx, "writer", key); err != nil || s.Revision != 2 {
				t.Errorf("a decision and a failure command led to revision %d of %s: %v", s.Revision, key, err)
			}
		}
	}
}

func TestDeletionsEndActionsAfterFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 2, 3)
		c.PinLeader(2)
		leader := c.PinLeader(1)
		c.Settle()
		for i, topic := range []string{"writer", "reader"} {
			_, err := c.Client(leader).CreateTopic(t.Context(), topic, client.OnShards(uint32(i+1)))
			noError(t, err)
		}
		finish := interruptDeletions(t, c.Node(leader))
		c.Crash(c.Leader(1))
		c.Settle() // for the elections of all groups
		finish(c.Node(c.Leader(1)))
	})
}

func TestDeletionsEndActionsAfterRestore(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x := newRecoveryFixture(t)
		finish := interruptDeletions(t, x.n)
		x.restore(x.copyData(), time.Minute)
		finish(x.n)
	})
}

// TestPreviewCountsActionsToUnavailableShard checks that the preview of an erasure counts the actions whose receipts it
// cannot read.
func TestPreviewCountsActionsToUnavailableShard(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, ctx := newTestCluster(t, "n1", "n2", "n3"), t.Context()
		c.Start()
		c.addShards("n1", 2, 1)
		c.Settle()
		lost := c.shardVoters("n1", 2)[0]
		n := slices.DeleteFunc(c.Running(), func(n *testcluster.Node) bool { return n.ID() == lost })[0]
		db := n.Client()
		for i, topic := range []string{"writer", "reader"} {
			_, err := db.CreateTopic(ctx, topic, client.OnShards(uint32(i+1)))
			noError(t, err)
		}
		newNoteService().serve(t, n, "writer")
		postNote(t, db, "writer/w", postNotes{To: "r", Notes: []string{"a", "b"}})
		postNote(t, db, "writer/w", postNotes{To: "s", Notes: []string{"c"}})
		postNote(t, db, "writer/w", postNotes{To: "r", Notes: []string{"t"}, After: oneDay})
		c.Crash(lost)
		c.Settle()
		if all, err := db.Erase(ctx, "writer", []string{"w"}, client.EraseOptions{DryRun: true}); err != nil || all[0].UndeliveredActions != 4 {
			t.Errorf("the preview is %+v, want 4 undelivered actions: %v", all, err)
		}
	})
}

// TestUndecodableTimerBlocksNothing stores such a timer for an entity, and deletes the entity's events in each way.
func TestUndecodableTimerBlocksNothing(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		notes.snapshotEvery = 1
		notes.serve(t, x.n, "writer", "editor")
		for _, kind := range []string{"writer", "editor"} {
			postNote(t, x.db, kind+"/k", postNotes{To: "r", Notes: []string{"t"}, After: oneDay})
			key := action.TimerKey(action.Entity{Kind: kind, Key: "k"}, "bad")
			_, err := shardOf(x.n, 1).Append(ctx, event.NewSystem(event.Timers, key, event.Expect{}, &event.Event{ID: kind, Type: action.Set, Data: []byte{0xff}}, nil))
			x.check(err)
			if got := listedTimers(t, x.db, client.TimerQuery{Kind: kind, Key: "k"}); got != "k:t0" {
				t.Errorf("the timers of %s are %q", kind, got)
			}
			_, err = x.db.DeleteEntity(ctx, client.Deletion{Kind: kind, Key: "k"})
			x.check(err)
		}
		for range 3 {
			postNote(t, x.db, "editor/k", postNotes{})
		}
		_, err := x.db.Erase(ctx, "editor", []string{"k"}, client.EraseOptions{Events: []string{tombstoneID(x, "editor", "k")}, Now: true})
		x.check(err)
		if deleted, err := x.db.DeleteTopicWithEvents(ctx, "editor", false); err != nil || !deleted.Done || deleted.UndeliveredActionsIncomplete {
			t.Errorf("the deletion of the topic returned %+v: %v", deleted, err)
		}
		x.apply("{kind: topic, name: writer, keep: {age: 1m}}")
		eventuallyEqual(t, "the ID of the tombstone", "", func() string { return tombstoneID(x, "writer", "k") })
	})
}

// TestBulkCancelAndAbandon checks the filters of the bulk calls, and the count in the preview of a topic's deletion.
func TestBulkCancelAndAbandon(t *testing.T) {
	testkit.Slow(t, "parks actions")
	testcluster.Run(t, func(t *testing.T) {
		x, notes, ctx := newErasureFixture(t), newNoteService(), t.Context()
		shard, err := x.db.AddShard(ctx, 1)
		x.check(err)
		_, err = x.db.CreateTopic(ctx, "writer", client.OnShards(1, shard.Shard))
		x.check(err)
		notes.serve(t, x.n, "writer", "editor", "reader")
		const senders = 10
		for i := range senders {
			postNote(t, x.db, fmt.Sprint("writer/w", i), postNotes{To: "r", Notes: slices.Repeat([]string{"t"}, 30), After: time.Duration(i+1) * oneDay})
		}
		postNote(t, x.db, "editor/e", postNotes{To: "r", Notes: []string{"t"}, After: oneDay})
		for _, sender := range []string{"writer/w0", "writer/w1", "editor/e"} {
			postNote(t, x.db, sender, postNotes{To: "of-" + sender, Notes: []string{"poison1", "a", "poison2", "b"}})
		}
		const blocked = "poison1:parked a:blocked poison2:blocked b:blocked"
		for _, q := range []client.ActionQuery{{Kind: "writer", Key: "w0"}, {Kind: "writer", Key: "w1"}, {Kind: "editor"}} {
			awaitActions(t, x.db, q, blocked)
		}
		x.n.Settle()
		if preview, err := x.db.DeleteTopicWithEvents(ctx, "writer", true); err != nil || preview.UndeliveredActions != 30*senders+8 || preview.UndeliveredActionsIncomplete {
			t.Errorf("the preview is %+v: %v", preview, err)
		}

		expectContains(t, virtualRequest(t, x.n, "POST", "/v1/timers/writer/cancel", `{"due_within_seconds":0}`), `200 {"canceled":0,"truncated":false}`)
		day := oneDay
		for _, c := range []struct {
			filter client.TimerFilter
			want   uint64
		}{
			{client.TimerFilter{Kind: "writer", Command: "Other"}, 0},
			{client.TimerFilter{Kind: "unknown"}, 0},
			{client.TimerFilter{Kind: "writer", Key: "w9", Name: "t1"}, 1},
			{client.TimerFilter{Kind: "writer", DueWithin: &day}, 30},
			{client.TimerFilter{Kind: "writer", Name: "t1"}, senders - 2},
			{client.TimerFilter{Kind: "writer", Command: "Take"}, 29 * (senders - 1)},
			{client.TimerFilter{Kind: "writer"}, 0},
		} {
			for _, dryRun := range []bool{true, false} {
				if n, err := x.db.CancelTimers(ctx, c.filter, dryRun); err != nil || n != c.want {
					t.Errorf("%+v, dry run %v: canceled %d timers, want %d: %v", c.filter, dryRun, n, c.want, err)
				}
			}
		}
		if got := listedTimers(t, x.db, client.TimerQuery{DueWithin: &day}); got != "e:t0" {
			t.Errorf("the remaining timers are %q", got)
		}
		_, err = x.db.CancelTimers(ctx, client.TimerFilter{}, false)
		wantCode(t, err, client.CodeInvalid)

		abandon := func(f client.ActionFilter, want uint64) {
			t.Helper()
			for _, dryRun := range []bool{true, false} {
				if got, err := x.db.AbandonActions(ctx, f, dryRun); err != nil || got != (client.AbandonedActions{Abandoned: want}) {
					t.Errorf("%+v, dry run %v: got %+v, want %d abandoned: %v", f, dryRun, got, want, err)
				}
			}
		}
		abandon(client.ActionFilter{Kind: "writer", TargetKind: "editor"}, 0)
		abandon(client.ActionFilter{Kind: "writer", Command: "Other"}, 0)
		abandon(client.ActionFilter{Kind: "writer", Key: "w0", Parked: true}, 1)
		notes.await(t, "of-writer/w0", "a")
		awaitActions(t, x.db, client.ActionQuery{Kind: "writer", Key: "w0"}, "poison2:parked b:blocked")
		abandon(client.ActionFilter{Kind: "writer", TargetKind: "reader"}, 6)
		notes.await(t, "w1", handling.OutcomeAbandoned)
		postNote(t, x.db, "writer/w1", postNotes{To: "of-writer/w1", Notes: []string{"new"}})
		notes.await(t, "of-writer/w1", "new")
		awaitActions(t, x.db, client.ActionQuery{}, blocked)
	})
}

// TestBulkAbandonKeepsEarlierActions checks that an action is not abandoned behind one that does not match, which its
// receipt would also end.
func TestBulkAbandonKeepsEarlierActions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x, sender := newErasureFixture(t), relay("order", nil, "payment")
		sender.Decide = func(relayNotes, any, *client.About) (d client.Decision[relayNoted], err error) {
			d.Events = []relayNoted{{}}
			for _, name := range strings.Fields("Charge Refund Charge Charge") {
				d.Actions = append(d.Actions, client.Send("payment", "p", name, relayed{}))
			}
			return d, nil
		}
		attachService(t, x.n, client.Service{Name: "relays", Kinds: []client.Kind{sender}})
		_, err := sendRelayed(t, x.db, "order", "o", "", relayed{})
		x.check(err)
		got, err := x.db.AbandonActions(t.Context(), client.ActionFilter{Kind: "order", Command: "Charge"}, false)
		x.check(err)
		left, err := x.db.PendingActions(t.Context(), client.ActionQuery{Kind: "order"})
		if got != (client.AbandonedActions{Abandoned: 1, Skipped: 2}) || len(left.Actions) != 3 || err != nil {
			t.Errorf("got %+v, and %d actions remain: %v", got, len(left.Actions), err)
		}
	})
}

// TestBulkAbandonKeepsFailureCommands abandons the actions between entities of one kind twice, as a call that is
// continued does. Their on_failure commands are actions of the same kind, and must be delivered.
func TestBulkAbandonKeepsFailureCommands(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newErasureFixture(t), t.Context()
		attachService(t, x.n, client.Service{Name: "relays", Kinds: []client.Kind{relay("order", new(atomic.Bool), "order")}})
		_, err := sendRelayed(t, x.db, "order", "a", "", relayTo("order", "b", "first"))
		x.check(err)
		awaitNotes(t, x.db, "order", "b", "first")
		x.check(x.db.PauseSubscription(ctx, "@actions.order"))
		x.n.Settle()
		_, err = sendRelayed(t, x.db, "order", "a", "", relayTo("order", "b", "second"))
		x.check(err)
		for _, want := range []uint64{1, 0} {
			if got, err := x.db.AbandonActions(ctx, client.ActionFilter{Kind: "order"}, false); err != nil || got.Abandoned != want {
				t.Errorf("got %+v, want %d abandoned: %v", got, want, err)
			}
		}
		x.check(x.db.ResumeSubscription(ctx, "@actions.order"))
		awaitNotes(t, x.db, "order", "a", "send", "send", "second to b: abandoned abandoned")
	})
}

// TestReplayRestartsChainAtHopLimit checks that a replay, and not a restart of the node, gives a loop one more chain.
func TestReplayRestartsChainAtHopLimit(t *testing.T) {
	testkit.Slow(t, "runs two chains of actions")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		service := client.Service{Name: "relays", Kinds: []client.Kind{relay("order", new(atomic.Bool), "order")}}
		awaitParked := func(chains int) {
			t.Helper()
			x.n.Settle()
			eventuallyEqual(t, "the parked actions", "1", func() string { return fmt.Sprint(len(parkedReasons(t, x.db, "order"))) })
			awaitNotes(t, x.db, "order", "spinning", slices.Repeat([]string{"loop"}, chains*handling.MaxHops)...)
		}
		stop := attachService(t, x.n, service)
		_, err := sendRelayed(t, x.db, "order", "spinning", "", relayed{Note: "loop"})
		x.check(err)
		awaitParked(1)
		stop()
		x.n.Stop()
		x.start()
		attachService(t, x.n, service)
		awaitParked(1)
		x.check(x.db.ReplaySubscription(t.Context(), "@actions.order", "", ""))
		awaitParked(2)
	})
}
