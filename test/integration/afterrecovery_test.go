package integration

import (
	"context"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// recoveryFixture is a node that is restored from copies of its data directory. Its sinks and its upstream system are
// not restored with it. It runs in virtual time.
type recoveryFixture struct {
	erasureFixture
	hook     keyRecorder
	upstream drainableUpstream
	// environment is that of the newest source connector that can run.
	environment atomic.Pointer[source.Environment]
}

func newRecoveryFixture(t *testing.T) *recoveryFixture {
	x := &recoveryFixture{upstream: drainableUpstream{newFakeUpstream()}}
	x.t = t
	x.files = &sqlite.Files{Dir: t.TempDir()}
	x.n = testcluster.NewNode(t, testcluster.DefaultConfig(t), x.connectors()...)
	x.n.Config.Limits.IDWindow = 30 * time.Second
	x.start()
	return x
}

func (x *recoveryFixture) connectors() []node.Option {
	return []node.Option{node.WithSinks(map[string]subscription.Factory{
		"sqlite": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			sink, err := x.files.Open(s)
			return subscription.OpenedSink{TxSink: sink}, err
		},
		"http": func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{Sink: &x.hook}, nil
		},
	}), node.WithSources(map[string]source.Factory{
		"postgres": func(at source.Environment, _ *resource.Source) (source.Connector, error) {
			if at.BackedUp != nil {
				x.environment.Store(&at)
			}
			return x.upstream, nil
		},
	})}
}

func (x *recoveryFixture) start() {
	x.n.Start()
	x.db = x.n.Client()
	x.n.Settle()
}

// copyData returns a copy of the data directory.
func (x *recoveryFixture) copyData() (dir string) {
	x.n.Stop()
	dir = x.t.TempDir()
	x.check(os.CopyFS(dir, os.DirFS(x.n.Config.Data)))
	x.start()
	return dir
}

// restore replaces the node with one that is recovered from a copy, after a downtime.
func (x *recoveryFixture) restore(dir string, downtime time.Duration) {
	x.n.Stop()
	<-time.After(downtime)
	x.n.Config.Data = x.t.TempDir()
	x.check(os.CopyFS(x.n.Config.Data, os.DirFS(dir)))
	x.check(os.RemoveAll(x.n.Config.Data + "/admin.token")) // the copy has lost its file mode
	err := forceRecovery(x.t, x.n.Config.Data, datadir.Recovery{})
	x.check(err)
	x.start()
}

func (x *recoveryFixture) resume(names ...string) {
	x.t.Helper()
	for _, name := range names {
		x.check(x.db.ResumeSubscription(x.t.Context(), name))
	}
	x.n.Settle()
}

func (x *recoveryFixture) rebuild(name string) {
	x.t.Helper()
	rebuild, err := x.db.RebuildSubscription(x.t.Context(), name, false)
	x.check(err)
	x.n.Await("the rebuild of "+name+" has finished", func() bool {
		_, err := x.db.SubscriptionLanes(x.t.Context(), rebuild.Name)
		return client.CodeOf(err) == client.CodeNotFound
	})
	x.n.Settle()
}

// expectLane checks the state of a subscription's only lane, and that its reason contains the given strings.
func (x *recoveryFixture) expectLane(name, state string, texts ...string) (reason string) {
	x.t.Helper()
	lanes, err := x.db.SubscriptionLanes(x.t.Context(), name)
	x.check(err)
	if lanes[0].State != state {
		x.t.Errorf("%s is %s, want %s: %s", name, lanes[0].State, state, lanes[0].Reason)
	}
	x.expectText(lanes[0].Reason, texts...)
	return lanes[0].Reason
}

func (x *recoveryFixture) expectText(got string, texts ...string) {
	x.t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			x.t.Errorf("%q does not contain %q", got, want)
		}
	}
}

// expectRows checks the table of a subscription that sqliteTable has defined with copyNameSpec.
func (x *recoveryFixture) expectRows(name, want string) {
	x.t.Helper()
	file, err := x.files.Reader(name + ".db")
	x.check(err)
	defer file.Close()
	var got string
	x.check(file.QueryRow("select coalesce(group_concat(id || '=' || name, ' '), '') from (select * from t order by id)").Scan(&got))
	if got != want {
		x.t.Errorf("%s has the rows %q, want %q", name, got, want)
	}
}

func (x *recoveryFixture) warnings() string {
	s, err := x.db.Status(x.t.Context())
	x.check(err)
	return strings.Join(s.Reasons, "; ")
}

// keyRecorder is a sink that records the idempotency key and the restart number of each delivery, by event ID.
type keyRecorder struct {
	mu       sync.Mutex
	keys     map[string][]string
	restarts map[string]int64
}

func (k *keyRecorder) Deliver(_ context.Context, events []subscription.Event) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keys == nil {
		k.keys, k.restarts = map[string][]string{}, map[string]int64{}
	}
	for _, e := range events {
		var r eventwire.Recorded
		if err := eventwire.DecodeRecorded(e.Recorded, &r); err != nil {
			return err
		}
		k.keys[r.ID] = append(k.keys[r.ID], string(subscription.AppendName(nil, e.Subscription, &r, e.Restart)))
		k.restarts[r.ID] = e.Restart
	}
	return nil
}

func (k *keyRecorder) Close() {}

// drainableUpstream is a fakeUpstream that retains all changes, and whose feeds can be drained.
type drainableUpstream struct{ *fakeUpstream }

type drainableFeed struct{ *upstreamFeed }

func (u drainableUpstream) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	u.mu.Lock()
	u.forgotten = 0
	u.mu.Unlock()
	f, err := u.fakeUpstream.Open(ctx, at)
	if err != nil {
		return nil, err
	}
	return drainableFeed{f.(*upstreamFeed)}, nil
}

func (f drainableFeed) Drain(context.Context) (number uint64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return uint64(len(f.txs) - f.began), nil
}

// TestTablesAheadOfLog restores a node whose tables have rows of lost events, and takes each way out.
func TestTablesAheadOfLog(t *testing.T) {
	testkit.Slow(t, "restores a node twice")
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newRecoveryFixture(t), t.Context()
		x.put("seats", "a1", "", "free")
		x.put("quiet", "q1", "", "old")
		x.put("idle", "i1", "", "skipped")
		x.apply(strings.Join([]string{
			sqliteTable("rebuilt", "seats", "", copyNameSpec), sqliteTable("kept", "seats", "", copyNameSpec),
			sqliteTable("versioned", "seats", "", copyNameSpec+", version: revision"), sqliteTable("events", "seats", "", ""),
			sqliteTable("quiet", "quiet", "", copyNameSpec), sqliteTable("idle", "idle", ", from: end", copyNameSpec),
		}, "\n---\n"))
		backup := x.copyData()
		for range 20 { // more than the restored log will have
			x.put("seats", "a1", "", "sold")
		}
		x.put("seats", "a2", "", "sold")
		x.n.Settle()
		x.restore(backup, 0)

		x.expectLane("rebuilt", "paused", "recovery", "gesta subscriptions resume rebuilt")
		x.resume("rebuilt", "kept", "versioned", "events", "quiet", "idle")
		x.expectLane("quiet", "running") // it has no lost event
		x.resume("rebuilt")
		x.expectLane("rebuilt", "ahead", "ahead of the log by 2", "only copy", "rebuild rebuilt", "resume rebuilt --from-fork")
		for _, dry := range []bool{true, false} {
			_, err := x.db.RestartSubscription(ctx, "rebuilt", client.SubscriptionRestart{DryRun: dry})
			if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), "gesta subscriptions rebuild rebuilt") {
				t.Errorf("restart: %v", err)
			}
		}
		brief, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		if x.db.WaitForSubscription(brief, "rebuilt", "") == nil {
			t.Error("waiting succeeded for a table that is ahead")
		}

		x.rebuild("rebuilt")
		x.expectRows("rebuilt", "a1=free")
		x.expectLane("rebuilt", "running")
		x.check(x.db.ResumeFromFork(ctx, "kept"))
		for _, name := range []string{"versioned", "events"} {
			if err := x.db.ResumeFromFork(ctx, name); client.CodeOf(err) != client.CodeInvalid {
				t.Errorf("resuming %s from the fork: %v", name, err)
			}
			if reason := x.expectLane(name, "ahead"); strings.Contains(reason, "--from-fork") {
				t.Errorf("%s advises what it refuses: %s", name, reason)
			}
		}
		x.rebuild("versioned")
		x.put("seats", "a1", "", "held")
		x.put("quiet", "q1", "", "new")
		x.n.Settle()
		x.expectRows("rebuilt", "a1=held")
		x.expectRows("versioned", "a1=held")
		x.expectRows("kept", "a1=held a2=sold")
		x.expectRows("quiet", "q1=new")

		// The checkpoints now belong to a history that a second restore does not contain.
		x.restore(backup, 0)
		x.resume("rebuilt", "idle")
		x.expectLane("idle", "running")
		x.expectRows("idle", "")
		x.expectLane("rebuilt", "ahead", "another restore")
		if err := x.db.ResumeFromFork(ctx, "rebuilt"); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("resuming from an unknown fork: %v", err)
		}
		x.rebuild("rebuilt")
		x.expectRows("rebuilt", "a1=free")
		x.expectLane("rebuilt", "running")

		// An operator who has emptied a paused table may restart it.
		_, err := x.db.RestartSubscription(ctx, "kept", client.SubscriptionRestart{})
		if client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("restart while paused: %v", err)
		}
		_, err = x.db.RestartSubscription(ctx, "kept", client.SubscriptionRestart{Emptied: true})
		x.check(err)
		x.resume("kept")
		x.expectLane("kept", "running")
	})
}

// TestRebuildWithoutRecovery rebuilds a table whose checkpoint lies beyond the log, in the same history.
func TestRebuildWithoutRecovery(t *testing.T) {
	testkit.Slow(t, "starts a copy of a node")
	testcluster.Run(t, func(t *testing.T) {
		x := newRecoveryFixture(t)
		x.put("seats", "a1", "", "free")
		x.apply(sqliteTable("seats", "seats", "", copyNameSpec))
		backup := x.copyData()
		for range 50 { // more than the copy's log will have
			x.put("seats", "a2", "", "sold")
		}
		x.n.Settle()
		x.n.Stop()
		x.n.Config.Data = backup
		x.check(os.RemoveAll(backup + "/admin.token")) // the copy has lost its file mode
		x.start()

		x.expectLane("seats", "stopped")
		x.rebuild("seats")
		x.put("seats", "a3", "", "held")
		x.n.Settle()
		x.expectRows("seats", "a1=free a3=held")
	})
}

// TestRebuildWithLostShard rebuilds a table that has a checkpoint for a shard that the restored cluster lacks.
func TestRebuildWithLostShard(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newRecoveryFixture(t), t.Context()
		x.put("seats-a", "a1", "", "free")
		x.apply(sqliteTable("seats", "'seats-*'", "", copyNameSpec))
		backup := x.copyData()
		_, err := x.db.AddShard(ctx, 1)
		x.check(err)
		_, err = x.db.CreateTopic(ctx, "seats-b", client.OnShards(2))
		x.check(err)
		x.put("seats-b", "b1", "", "sold")
		x.n.Settle()
		x.expectRows("seats", "a1=free b1=sold")
		x.restore(backup, 0)

		x.resume("seats")
		x.rebuild("seats")
		x.expectRows("seats", "a1=free")
	})
}

// TestRedeliveryAfterRestore checks that events up to the fork are redelivered with their original keys, and that their
// IDs are still known although the copy is older than the deduplication window.
func TestRedeliveryAfterRestore(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newRecoveryFixture(t), t.Context()
		x.put("orders", "o-1", "first", "a")
		x.apply("{kind: subscription, name: hook, topic: orders, from: start, to: {http: {url: 'http://localhost/hook'}}}")
		x.check(x.db.PauseSubscription(ctx, "hook"))
		x.put("orders", "o-1", "survivor", "b")
		backup := x.copyData()
		x.resume("hook")
		x.put("orders", "o-1", "lost", "c")
		x.restore(backup, time.Hour)

		x.put("orders", "o-1", "survivor", "b")
		x.put("orders", "o-1", "new", "d")
		x.resume("hook")
		if topic, err := x.db.Topic(ctx, "orders"); err != nil || topic.Events != 3 {
			t.Errorf("the topic has %d events, want 3: %v", topic.Events, err)
		}
		x.hook.mu.Lock()
		defer x.hook.mu.Unlock()
		if keys := x.hook.keys["survivor"]; len(keys) != 2 || keys[0] != keys[1] {
			t.Errorf("the surviving event was delivered with the keys %q", keys)
		}
		if x.hook.restarts["new"] <= x.hook.restarts["lost"] {
			t.Errorf("an event that reuses a revision has no higher restart number: %v", x.hook.restarts)
		}
	})
}

// TestRetentionAndErasureAfterRestore checks that a restored node deletes nothing under a retention policy until it is
// resumed. Erasure works meanwhile, but its receipts stay open while a source may import the streams again.
func TestRetentionAndErasureAfterRestore(t *testing.T) {
	testkit.Slow(t, "restores a node and waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newRecoveryFixture(t), t.Context()
		customer := func(key string) source.Event {
			return source.Event{Topic: "customers", Key: key, Type: "Joined", Data: []byte(`{}`)}
		}
		x.upstream.commit(customer("c-1"))
		x.apply("{kind: topic, name: meters, keep: {age: 1m}}\n---\n" +
			"{kind: source, name: shop, topic: customers, postgres: {url: 'postgres://x/y', tables: [public.customers]}}")
		x.put("meters", "m-1", "", "410")
		backup := x.copyData()
		x.upstream.commit(customer("c-1"), customer("c-2"))
		x.restore(backup, 2*time.Minute)
		x.expectText(x.warnings(), "sources paused", "gesta topics resume-retention", "no running backup")

		erase := func(want string) {
			t.Helper()
			_, err := x.db.Erase(ctx, "customers", []string{"c-1", "c-2"}, client.EraseOptions{Now: true})
			x.check(err)
			<-time.After(20 * time.Second)
			receipts := 0
			for e, err := range x.db.Erasures(ctx, "customers") {
				x.check(err)
				receipts++
				if open := reasonsFor(e, "source", "shop") != ""; e.State != want || open != (want != "erased") {
					t.Errorf("%s is %s, want %s: %v", e.Key, e.State, want, e.Holders)
				}
			}
			if receipts != 2 {
				t.Errorf("%d receipts, want 2", receipts)
			}
		}
		erase("removed")
		erase("removed") // the source is still paused
		x.check(x.db.ResumeSource(ctx, "shop", false))
		x.n.Settle()
		erase("erased")

		meters, err := x.db.Topic(ctx, "meters")
		if err != nil || meters.Events != 1 || !meters.Keep.Paused {
			t.Fatalf("before retention was resumed: %+v, %v", meters, err)
		}
		if resumed, err := x.db.ResumeRetention(ctx, ""); err != nil || len(resumed) != 1 {
			t.Fatalf("resumed %v: %v", resumed, err)
		}
		x.awaitExpiry("meters")
		if got := x.warnings(); got != "" {
			t.Errorf("after everything was resumed: %s", got)
		}
	})
}

// TestBackupAfterRecovery checks what sources and erasure receipts learn about a backup, before and after a recovery.
func TestBackupAfterRecovery(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x, ctx := newRecoveryFixture(t), t.Context()
		backedUp := func() bool {
			checkpoint, covered, err := x.environment.Load().BackedUp()
			x.check(err)
			return covered >= checkpoint
		}
		x.upstream.commit(source.Event{Topic: "customers", Key: "c-1", Type: "Joined", Data: []byte(`{}`)})
		x.apply("{kind: source, name: shop, topic: customers, postgres: {url: 'postgres://x/y', tables: [public.customers], confirm: backed_up}}")
		if backedUp() {
			t.Error("the source's checkpoint counts as backed up without a backup")
		}
		x.apply("{kind: backup, name: local, every: 1s, to: {directory: '" + t.TempDir() + "'}}")
		_, err := x.db.CreateRestorePoint(ctx, "local", "before")
		x.check(err)
		if x.n.Settle(); !backedUp() {
			t.Error("the source's checkpoint is not backed up")
		}
		x.erase()
		expiry := time.Now().AddDate(0, 0, 15).Format("2006-01-")
		x.expectText(reasonsFor(receipt(t, x.db), "backup", "local"), "gesta backup delete before", expiry)

		x.restore(x.copyData(), 0)
		x.expectText(x.warnings(), "no running backup (gesta backup resume)")
		x.expectText(reasonsFor(receipt(t, x.db), "backup", "local"), "gesta backup delete --timeline")
		x.check(x.db.ResumeSource(ctx, "shop", false))
		if x.n.Settle(); backedUp() {
			t.Error("the source's checkpoint counts as backed up while the backup is paused")
		}
	})
}
