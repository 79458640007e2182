package runner

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// waitBriefly returns the code with which `subscriptions wait` ends within a few seconds.
func waitBriefly(t *testing.T, m *Subscriptions) errs.Code {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	return errs.CodeOf(m.Wait(ctx, "copy", nil))
}

// rejectKey returns a function for failWith that rejects the events of a stream.
func rejectKey(key string) func(*subscription.Event) error {
	return func(e *subscription.Event) error {
		if string(e.View.Key) == key {
			return &subscription.Failure{Fault: subscription.FaultEvent, Code: "23514"}
		}
		return nil
	}
}

func TestMirrorReceivesDefinitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		log.Transaction(define("shop.orders", "", 1), define("shop.items", "", 1), define("other", "", 1), row("shop.orders", "1"))
		log.Transaction(define("shop.orders", "", 2))
		log.Transaction(define("shop.orders", "", 3), row("shop.orders", "2"))
		m, table := newCopy(t, log, mirrorSpec)
		table.want(t, "orders=1 items=1 1@1 | orders=2 | orders=3 2@3")

		log.Transaction(define("shop.empty", "", 1))
		table.want(t, "empty=1")
		log.Transaction(define("shop.orders", "", 3))
		table.want(t, "")

		log.Part(1, false, row("shop.orders", "3"))
		log.Part(2, false, define("shop.items", "", 2), row("shop.items", "4"))
		log.Part(3, true, define("shop.orders", "", 4), row("shop.orders", "5"))
		table.want(t, "items=2 3@3 4@2 | orders=4 5@4")
		if s := singleLaneStatus(t, m); s.Lag() != 0 {
			t.Errorf("lag is %d", s.Lag())
		}
	})
}

func TestMirrorStartsMidLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, table := subscriptiontest.NewMemLog(), &batchTable{MemTable: subscriptiontest.NewMemTable()}
		log.Transaction(define("shop.orders", "", 1), define("shop.empty", "", 1), row("shop.orders", "1"))
		log.Transaction(define("shop.orders", "", 2))
		r := subscriptionResource("copy", 1, false, mirrorSpec)
		r.From = log.Position(len(log.Events)).String()
		table.failWith(func(*subscription.Event) error { return &subscription.Failure{Fault: subscription.FaultSink} })
		m, _ := startCopy(t, log, table, r)
		if code := waitBriefly(t, m); code != errs.Unavailable {
			t.Errorf("wait ended with %q before the tables were created", code)
		}
		table.failWith(nil)
		<-time.After(time.Minute)
		table.want(t, "empty=1 | orders=2")
		if err := m.Wait(t.Context(), "copy", nil); err != nil {
			t.Error(err)
		}
	})
}

// TestMirrorRowsBeforeTheFirstDefinition covers rows that a version without definitions has written.
func TestMirrorRowsBeforeTheFirstDefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		_, table := newCopy(t, log, mirrorSpec)
		table.failWith(func(e *subscription.Event) error {
			if e.Table == nil {
				return &subscription.Failure{Fault: subscription.FaultEvent}
			}
			return nil
		})
		log.Transaction(row("shop.orders", "1"))
		table.want(t, "")
		log.Transaction(define("shop.orders", "", 1))
		table.want(t, "orders=1 | 1@1")
	})
}

func TestMirrorIgnoresDeletedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, table := subscriptiontest.NewMemLog(), &batchTable{MemTable: subscriptiontest.NewMemTable()}
		log.Transaction(define("shop.orders", "", 1), define("shop.deleted", "", 1))
		<-time.After(2 * topicDelay)
		log.Transaction(define("shop.new", "", 1))
		pipeline := Pipeline{Lane: subscription.Lane{Subscription: "copy", Shard: 1}, TxSink: table, reads: func(string) bool { return true }}
		pipeline.Spec, pipeline.topics = event.ReadSpec{Scope: event.ScopeAll, Commits: true}, func() topicShards { return subscriptiontest.ByShard(map[string][]uint32{"shop.orders": {1}}) }
		set := testSettings
		set.Mode, set.OnError, set.BatchEvents, set.WindowEvents = lane.Mirror, lane.RetryForever, 8192, 16384
		_, stop := startWithSettings(t, pipeline, set, log)
		defer stop()
		table.want(t, "orders=1 new=1")
	})
}

func TestMirrorWaitsAtAFailingTransaction(t *testing.T) {
	for _, policy := range []string{"wait", "stop"} {
		synctest.Test(t, func(t *testing.T) {
			log := subscriptiontest.NewMemLog()
			m, table := newCopy(t, log, strings.Replace(mirrorSpec, "{", `{"on_error":"`+policy+`",`, 1))
			table.failWith(rejectKey("bad"))
			log.Transaction(rows(1, 2)...)
			for first := 3; first < 9; first += 2 {
				log.Transaction(append(rows(first, 2), row("shop.orders", "bad"))...)
			}
			log.Transaction(rows(9, 1)...)
			<-time.After(10 * time.Minute)
			table.want(t, "1 2")
			want := map[string]string{"wait": subscription.Retrying, "stop": subscription.Stopped}[policy]
			if s := singleLaneStatus(t, m); s.State != want || len(s.Held) > 0 || !strings.Contains(s.Reason, "23514") || !strings.Contains(s.Reason, "skip copy --lane 0") {
				t.Fatalf("status: %+v", s)
			}

			bad := subscription.HoldKey{Topic: "shop.orders", Key: "bad"}
			if err := m.Skip(t.Context(), "copy", bad, 2); errs.CodeOf(err) != errs.NotFound {
				t.Fatalf("skipping an event of a later transaction: %v", err)
			}
			if err := m.Skip(t.Context(), "copy", bad, 1); err != nil {
				t.Fatal(err)
			}
			table.want(t, "3 4")
			if err := m.SkipFailing(t.Context(), "copy", 0); err != nil {
				t.Fatal(err)
			}
			table.want(t, "")
			table.failWith(nil)
			<-time.After(10 * time.Second)
			table.want(t, "7 8 bad | 9")
			if s := singleLaneStatus(t, m); s.State != subscription.Running || s.Counts.Skipped != 4 {
				t.Errorf("status: %+v", s)
			}
		})
	}
}

func TestMirrorSkipsADefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		m, table := newCopy(t, log, mirrorSpec)
		table.failWith(rejectKey("shop.odd/"))
		log.Transaction(define("shop.odd", "", 1), define("shop.orders", "", 1), row("shop.orders", "1"))
		table.want(t, "")
		if err := m.SkipFailing(t.Context(), "copy", 0); err != nil {
			t.Fatal(err)
		}
		table.want(t, "orders=1 | 1@1")
	})
}

func TestMirrorRewind(t *testing.T) {
	for name, c := range map[string]struct {
		later   []subscriptiontest.Change
		allowed bool
	}{
		"tables with keys":    {[]subscriptiontest.Change{define("shop.items", "", 1)}, true},
		"altered table":       {[]subscriptiontest.Change{define("shop.orders", "", 2)}, false},
		"table without a key": {[]subscriptiontest.Change{define("shop.log", "", 1), row("shop.log", "")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := subscriptiontest.NewMemLog()
				log.Transaction(define("shop.orders", "", 1), row("shop.orders", "1"))
				log.Transaction(c.later...)
				m, table := newCopy(t, log, mirrorSpec)
				table.take()
				for _, dry := range []bool{true, false} {
					if _, err := m.Restart(t.Context(), "copy", nil, RestartOptions{DryRun: dry}); c.allowed != (err == nil) || err != nil && errs.CodeOf(err) != errs.Invalid {
						t.Fatalf("rewind: %v", err)
					}
				}
				if again := len(table.take()) > 0; again != c.allowed {
					t.Errorf("events redelivered: %v", again)
				}
				if _, err := m.Restart(t.Context(), "copy", nil, RestartOptions{From: event.Point{Kind: event.End}}); err != nil {
					t.Errorf("restart at the end: %v", err)
				}
			})
		})
	}
}

func TestMirrorCannotBeRebuilt(t *testing.T) {
	r := subscriptionResource("copy", 1, false, mirrorSpec)
	in := subscriptionResource("shop", 1, false, `{"topic":"shop.{table}","postgres":{"url":"postgres://db/y","tables":["*"]}}`)
	in.Kind = resource.KindSource
	err := ValidateRebuild(&r, nil, []resource.Resource{in})
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "`gesta sources resync shop`") {
		t.Errorf("rebuild: %v", err)
	}
}
