package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// retentionFixture is a node with a topic, beats, that is subject to retention, and a table that subscribes to it.
type retentionFixture struct {
	t     *testing.T
	table *fakeTable
	now   *clock.Manual
	disk  *fakeDisk
	n     *testcluster.Node
	db    *client.Client
}

func newRetentionFixture(t *testing.T) *retentionFixture {
	k := &retentionFixture{t: t, table: &fakeTable{rows: map[string]int{}}, now: clock.NewManual(time.Now().Add(-30 * 24 * time.Hour)), disk: &fakeDisk{}}
	k.disk.free.Store(1 << 40)
	k.n = testcluster.NewNode(t, testcluster.DefaultConfig(t), k.table.sinks(), node.WithClock(k.now))
	k.n.WrapFS = k.disk.wrap
	return k.start()
}

func (k *retentionFixture) start() *retentionFixture {
	k.n.Start()
	k.db = k.n.Client()
	return k
}

func (k *retentionFixture) apply(text string, opts ...client.ApplyOption) []client.ResourceEffect {
	k.t.Helper()
	effects, _, err := k.db.Apply(testcluster.Context(k.t), []client.Declarations{{Text: []byte(text)}}, opts...)
	if err != nil {
		k.t.Fatal(err)
	}
	return effects
}

// subscribe creates the subscription for the table.
func (k *retentionFixture) subscribe() {
	k.subscribeTo("{postgres: {url: postgres://x/y, table: beats}}")
}

func (k *retentionFixture) subscribeTo(to string) {
	k.t.Helper()
	k.apply("kind: subscription\nname: table\ntopic: beats\nfrom: start\nto: " + to + "\n")
}

func (k *retentionFixture) pause() {
	k.t.Helper()
	if err := k.db.PauseSubscription(testcluster.Context(k.t), "table"); err != nil {
		k.t.Fatal(err)
	}
}

func (k *retentionFixture) resume() {
	k.t.Helper()
	if err := k.db.ResumeSubscription(testcluster.Context(k.t), "table"); err != nil {
		k.t.Fatal(err)
	}
}

// write appends events of 1,000 bytes, in commits of 50.
func (k *retentionFixture) write(from, to int) {
	k.t.Helper()
	for i := from; i < to; i += 50 {
		a := client.Append{Topic: "beats", Key: fmt.Sprint(i / 50 % 3)}
		for j := range 50 {
			a.Events = append(a.Events, client.Event{ID: fmt.Sprint(i + j), Type: "Beat", Data: make([]byte, 1000)})
		}
		if _, err := k.db.Append(testcluster.Context(k.t), a); err != nil {
			k.t.Fatal(err)
		}
	}
}

func (k *retentionFixture) topic() client.Topic {
	k.t.Helper()
	found, err := k.db.Topic(testcluster.Context(k.t), "beats")
	if err != nil {
		k.t.Fatal(err)
	}
	return found
}

const countLimitedTopic = "kind: topic\nname: beats\nkeep: {events: 4000}\n"

// TestRetentionByCount checks that retention waits for a paused subscription, and deletes events once they have been
// delivered. Subscriptions continue after a restart, even if their checkpoints were in the deleted part of the log.
func TestRetentionByCount(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		k.write(0, 50)
		k.subscribe()
		k.apply("kind: subscription\nname: quiet\ntopic: others\nfrom: start\nto: {consumers: {}}\n")
		k.apply("kind: topic\nname: others\nschemas: required\nshards: [1]\n")
		testkit.Eventually(t, "the table has the first events", func() bool { return k.table.has(50) })
		k.pause()
		k.write(50, 12_000)
		k.now.Advance(2 * time.Minute)
		if notes := fmt.Sprint(k.apply(countLimitedTopic, client.DryRun())[0].Notes); !strings.Contains(notes, "permanently delete") {
			t.Errorf("the dry run reported %s", notes)
		}
		k.apply(countLimitedTopic, client.Immediately())
		testkit.Eventually(t, "the table is reported as blocking retention", func() bool {
			is := k.topic().Keep
			return is != nil && len(is.Shards) == 1 && len(is.Shards[0].Holders) == 1 && is.Shards[0].Holders[0].Name == "table"
		})
		if events := k.topic().Events; events != 12_000 {
			t.Errorf("%d events remain during the retention hold", events)
		}
		k.resume()
		testkit.Eventually(t, "the table has all events", func() bool { return k.table.has(12_000) })
		testkit.Eventually(t, "delivered events are deleted", func() bool { return k.topic().Events < 9000 })
		if events := k.topic().Events; events < 4000 {
			t.Errorf("%d events are left", events)
		}
		k.n.Stop()
		k.start().write(12_000, 12_050)
		testkit.Eventually(t, "delivery continues", func() bool { return k.table.has(12_050) })
	})
}

// TestRetentionHoldExpires checks that events are deleted if a subscription has not received them within a week,
// whether or not it had received any before. The subscription then stops with an explanation, and can be restarted to
// continue with the remaining events.
func TestRetentionHoldExpires(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	for _, had := range []int{50, 0} {
		t.Run(fmt.Sprint(had, " events"), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				k := newRetentionFixture(t)
				k.write(0, 50)
				if had > 0 {
					k.subscribe()
					testkit.Eventually(t, "the table has the first events", func() bool { return k.table.has(had) })
					k.pause()
				} else {
					k.table.unavailable.Store(true)
					k.subscribe()
				}
				k.checkHoldExpires(had)
			})
		})
	}
}

// TestRetentionHoldExpiresForSQLite is the same for a SQLite sink, which does not run on the shard's leader. It is
// paused before its first event.
func TestRetentionHoldExpiresForSQLite(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		k.write(0, 50)
		k.table.unavailable.Store(true)
		k.subscribeTo("{sqlite: {file: x.db, table: beats}}")
		k.pause()
		k.checkHoldExpires(0)
	})
}

func (k *retentionFixture) checkHoldExpires(had int) {
	t := k.t
	k.write(50, 12_000)
	k.now.Advance(8 * 24 * time.Hour)
	k.apply(countLimitedTopic, client.Immediately())
	testkit.Eventually(t, "undelivered events are deleted", func() bool { return k.topic().Events < 9000 })
	k.apply("kind: topic\nname: beats\n") // otherwise, retention could delete another segment after the restart
	k.n.Stop()
	k.table.unavailable.Store(false)
	k.start().resume()
	var lane client.SubscriptionLane
	stops := func() bool {
		all, err := k.db.SubscriptionLanes(testcluster.Context(t), "table")
		if err != nil || len(all) != 1 {
			return false
		}
		lane = all[0]
		return lane.State == "stopped"
	}
	testkit.Eventually(t, "the subscription stops", stops)
	k.resume()
	testkit.Eventually(t, "the subscription stops again after a plain resume", stops)
	if !strings.Contains(lane.Reason, "rebuild") || !strings.Contains(lane.Reason, "--from start") {
		t.Errorf("it says %q", lane.Reason)
	}
	if _, err := k.db.RestartSubscription(testcluster.Context(t), "table", client.SubscriptionRestart{From: "start"}); err != nil {
		t.Fatal(err)
	}
	k.resume()
	left := int(k.topic().Events)
	testkit.Eventually(t, "delivery continues with the remaining events", func() bool { return k.table.has(had + left) })
}

// TestRetentionOnFullDisk lowers a retention limit while the disk is full. Events must be deleted, and appends must
// resume automatically.
func TestRetentionOnFullDisk(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		k.write(0, 12_000)
		k.now.Advance(2 * time.Minute)
		k.disk.free.Store(1)
		log := dial(t, k.n)
		refused := func() bool {
			_, err := log.Append(testcluster.Context(t), &gestav1.AppendRequest{
				Streams: []*gestav1.StreamAppend{{Topic: "beats", Key: "k", Events: []*gestav1.Event{{Type: "Beat"}}}}})
			return err != nil && strings.Contains(err.Error(), "min_free_disk")
		}
		testkit.Eventually(t, "appends are rejected", refused)
		k.apply(countLimitedTopic, client.Immediately())
		testkit.Eventually(t, "events are deleted", func() bool { return k.topic().Events < 9000 })
		k.disk.free.Store(1 << 40)
		testkit.Eventually(t, "appends succeed", func() bool { return !refused() })
	})
}
