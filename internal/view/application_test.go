package view_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// These tests cover the calls with which an application sets itself up and awaits its writes.

// Replicas that start before their cluster apply a shared view and one each of their own.
func TestReplicasApplyAtStartup(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const shared = "{kind: view, name: sums, topic: account, with_state: true}"
		c.Crash()
		var running sync.WaitGroup
		var created atomic.Int64
		for i := range 12 {
			db := c.Client(c.members[i%3].Name)
			running.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				effects, err := db.EnsureResources(ctx, fmt.Sprintf("%s\n---\n{kind: view, name: own%d, topic: t}", shared, i))
				if err != nil {
					t.Errorf("replica %d: %v", i, err)
				} else if effects[0].Action != "unchanged" {
					created.Add(1)
				}
			})
		}
		wait(5 * time.Second)
		c.Start()
		running.Wait()
		c.awaitLeaders()
		views, version, err := c.db.Resources(t.Context(), "view")
		if err != nil || len(views) != 13 || created.Load() > 1 {
			t.Fatalf("%d views, the shared one written %d times: %v", len(views), created.Load(), err)
		}

		c.serve(accounts(0, 0, 1))
		c.deposit("a", 1, "")
		loads := func() (n int64) {
			for _, m := range c.members {
				m.want("sums", "select key from sums", "a")
				n += m.loads.Load()
			}
			return n
		}
		before := loads()
		_, err = c.db.EnsureResources(t.Context(), "# restarted\n"+shared)
		c.must(err)
		c.awaitReady()
		views, after, err := c.db.Resources(t.Context(), "view")
		if err != nil || len(views) != 13 || after != version || loads() != before {
			t.Fatalf("after a restart: %d views, version %d (was %d), %d loads (were %d): %v", len(views), after, version, loads(), before, err)
		}
		if _, err := c.db.EnsureResources(t.Context(), "{kind: view, name: v}"); client.CodeOf(err) != client.CodeInvalid {
			t.Fatal(err)
		}
	})
}

func TestWaitForWriteIgnoresOtherStreams(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		_, err := c.db.AddShard(t.Context(), 3)
		c.must(err)
		c.awaitLeaders()
		c.apply("{kind: topic, name: t, shards: [1, 2]}\n---\n{kind: subscription, name: s, topic: t, lanes: 2}")
		var delivered sync.Map
		ctx, cancel := context.WithCancel(t.Context())
		var consumer sync.WaitGroup
		defer consumer.Wait()
		defer cancel()
		consumer.Go(func() {
			_ = c.db.Subscribe(ctx, "s", func(_ context.Context, d *client.Delivery) error {
				switch {
				case strings.HasPrefix(d.Key, "bad"):
					return client.Park("poison")
				case strings.HasPrefix(d.Key, "slow"):
					return client.RetryAfter(time.Hour, "later")
				}
				wait(time.Second)
				delivered.Store(strings.Clone(d.Key), true)
				return nil
			}, client.SubscribeOptions{})
		})
		write := func(key string, timeout time.Duration) (position string, err error) {
			r, err := c.db.Append(t.Context(), client.Append{Topic: "t", Key: key, Events: []client.Event{{Type: "Set"}}})
			c.must(err)
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return r.Position, c.db.WaitForWrite(ctx, "s", r.Position, client.StreamID{Topic: "t", Key: key})
		}
		for i := range 8 { // enough keys for every lane of both shards
			if _, err := write(fmt.Sprint("bad", i), time.Minute); client.CodeOf(err) != client.CodeRejected {
				t.Fatalf("wait for a parked stream: %v", err)
			}
		}
		if _, err := write("slow", 20*time.Second); !isTransient(err) {
			t.Fatalf("wait for a stream that is being retried: %v", err)
		}
		for i := range 8 {
			key := fmt.Sprint("good", i)
			position, err := write(key, time.Minute)
			if _, ok := delivered.Load(key); err != nil || !ok {
				t.Fatalf("%s: delivered %t: %v", key, ok, err)
			}
			if err := c.db.WaitForSubscription(t.Context(), "s", position); client.CodeOf(err) != client.CodeRejected {
				t.Fatalf("wait for all streams up to %s: %v", key, err)
			}
		}
		many := slices.Repeat([]client.StreamID{{Topic: "t", Key: "good0"}}, 257)
		if err := c.db.WaitForWrite(t.Context(), "s", "", many...); client.CodeOf(err) != client.CodeRejected {
			t.Fatalf("a wait for too many streams must cover all, including the parked ones: %v", err)
		}
		c.must(c.retry(func() error { return c.db.PauseLane(t.Context(), "s", 1) }))
		if _, err := write("b", time.Minute); err != nil { // "b" is in lane 0, and "a" in lane 1
			t.Fatalf("wait while another lane is paused: %v", err)
		}
		if _, err := write("a", 20*time.Second); !isTransient(err) {
			t.Fatalf("wait in a paused lane: %v", err)
		}
		if err := c.db.WaitForWrite(t.Context(), "s", "", client.StreamID{Key: "a"}); client.CodeOf(err) != client.CodeInvalid {
			t.Fatalf("wait for a stream without a topic: %v", err)
		}
	})
}

// Each node fails once while a client waits.
func TestWaitForStateAcrossFailovers(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		kind := accounts(0, 0, 1)
		c.serve(kind)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var tested []int64
		var waiting sync.WaitGroup
		waiting.Go(func() {
			s, revision, err := kind.WaitForState(ctx, c.db, "saga", func(s account) bool {
				tested = append(tested, s.Sum)
				return s.Sum == 3
			})
			if err != nil || s.Sum != 3 || revision != 3 {
				t.Errorf("state %+v at revision %d: %v", s, revision, err)
			}
		})
		for _, m := range c.members {
			wait(2 * time.Second)
			m.Crash()
			c.must(c.retry(func() error {
				_, err := kind.Send(t.Context(), c.db, "saga", deposit{N: 1}, m.Name)
				return err
			}))
			m.Start()
			c.awaitLeaders()
		}
		if waiting.Wait(); len(slices.Compact(slices.Clone(tested))) != len(tested) {
			t.Errorf("tested a state twice: %v", tested)
		}

		short, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, _, err := kind.WaitForState(short, c.db, "saga", func(account) bool { return false }); client.CodeOf(err) != client.CodeUnavailable {
			t.Errorf("timeout: %v", err)
		}
		_, _, err := kind.WaitForState(ctx, c.db, "saga", func(account) bool { return c.eraseNow("account", "saga") != nil })
		if client.CodeOf(err) != client.CodeGone {
			t.Errorf("erased entity: %v", err)
		}
	})
}
