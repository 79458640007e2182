package runner

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func refusedChange(topic, key string) subscriptiontest.Change {
	return subscriptiontest.Change{Topic: topic, Key: key, Typ: tabledef.ChangeRefused, Data: `{"reason":"too large"}`}
}

// wantRefusals checks the streams and revisions that the status lists as parked.
func wantRefusals(t *testing.T, m *Subscriptions, want string) {
	t.Helper()
	synctest.Wait()
	s := singleLaneStatus(t, m)
	var got []string
	for _, h := range s.Held {
		if got = append(got, fmt.Sprint(h.Key, "#", h.Revision)); !h.Parked() || !strings.Contains(h.Reason, "too large") {
			t.Errorf("hold: %+v", h)
		}
	}
	if strings.Join(got, " ") != want || (want == "") != (s.Reason == "") {
		t.Fatalf("refusals are %q with the reason %q, want %q", got, s.Reason, want)
	}
	if err := m.Wait(t.Context(), "copy", nil); (want == "") != (err == nil) || err != nil && errs.CodeOf(err) != errs.Rejected {
		t.Fatalf("wait: %v", err)
	}
}

func TestRefusedChangesAreDeadLetters(t *testing.T) {
	for _, spec := range []string{upsertSpec, mirrorSpec} {
		synctest.Test(t, func(t *testing.T) {
			log, table := subscriptiontest.NewMemLog(), &batchTable{MemTable: subscriptiontest.NewMemTable()}
			m, stop := startCopy(t, log, table, subscriptionResource("copy", 1, false, spec))
			for _, key := range []string{"1", "2", "3", "3", "4"} {
				log.Transaction(refusedChange("shop.orders", key))
			}
			log.Transaction(subscriptiontest.Change{Topic: "shop.orders", Key: "1", Typ: tabledef.RowUpdated, Data: `{"key":{"id":1},"unchanged":["notes"]}`})
			table.want(t, "1")
			wantRefusals(t, m, "1#1 2#1 3#2 4#1")

			stop()
			m, _ = startCopy(t, log, table, subscriptionResource("copy", 1, false, spec))
			if _, err := m.Restart(t.Context(), "copy", nil, RestartOptions{From: event.Point{Kind: event.End}}); err != nil {
				t.Fatal(err)
			}
			wantRefusals(t, m, "1#1 2#1 3#2 4#1")
			if n := m.Summaries(t.Context(), 1)[1].Parked; n != 4 {
				t.Errorf("the metric counts %d parked events", n)
			}
			if all, err := m.Backlogs(t.Context(), 1, log, 10); err != nil || len(all) > 0 {
				t.Errorf("refusals delay retention: %+v, %v", all, err)
			}
			for _, at := range []subscription.HoldKey{{}, {Topic: "shop.orders", Key: "1"}} {
				if err := m.Replay(t.Context(), "copy", at); errs.CodeOf(err) != errs.Rejected {
					t.Errorf("replay of %v: %v", at, err)
				}
			}

			log.Transaction(row("shop.orders", "1"), subscriptiontest.Change{Topic: "shop.orders", Key: "2", Typ: tabledef.RowDeleted, Data: `{"key":{"id":2}}`})
			wantRefusals(t, m, "3#2 4#1")
			log.Transaction(subscriptiontest.Change{Topic: "shop.orders", Key: "4", Typ: event.Tombstone, Metadata: map[string]string{event.RemovesHistoryName: "true"}})
			table.want(t, "1 2 | 4")
			if err := m.Skip(t.Context(), "copy", subscription.HoldKey{Topic: "shop.orders", Key: "3"}, 2); err != nil {
				t.Fatal(err)
			}
			wantRefusals(t, m, "")
		})
	}
}

// TestRefusalInATableWithoutAKey checks that only a new snapshot resolves it, because the stream has many rows.
func TestRefusalInATableWithoutAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		m, _ := newCopy(t, log, mirrorSpec)
		log.Transaction(refusedChange("shop.all", "log"), subscriptiontest.Change{Topic: "shop.all", Key: "log", Typ: tabledef.RowInserted, Data: `{"key":{}}`})
		wantRefusals(t, m, "log#1")
		log.Transaction(subscriptiontest.Change{Topic: "shop.all", Key: "log", Typ: tabledef.TableTruncated})
		wantRefusals(t, m, "")
	})
}

func TestRefusalsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, all := subscriptiontest.NewMemLog(), rows(0, 3*lane.MaxRefusals)
		m, table := newCopy(t, log, upsertSpec)
		for _, r := range all {
			log.Transaction(refusedChange(r.Topic, r.Key))
		}
		if table.take(); len(singleLaneStatus(t, m).Held) != lane.MaxRefusals+1 {
			t.Fatalf("%d holds", len(singleLaneStatus(t, m).Held))
		}
		log.Transaction(all...)
		table.take()
		held := singleLaneStatus(t, m).Held
		if len(held) != 1 || held[0].Unlisted != 2*lane.MaxRefusals {
			t.Fatalf("holds: %+v", held)
		}
		if err := m.Skip(t.Context(), "copy", held[0].Stream(), held[0].Revision); err != nil {
			t.Fatal(err)
		}
		wantRefusals(t, m, "")
	})
}

func TestRefusedEventsInOtherTables(t *testing.T) {
	for _, spec := range []string{
		strings.Replace(upsertSpec, `,"upsert":{"id":"key"}`, "", 1),
		strings.Replace(upsertSpec, "{", `{"types":["gesta.refused"],`, 1),
	} {
		synctest.Test(t, func(t *testing.T) {
			log := subscriptiontest.NewMemLog()
			m, table := newCopy(t, log, spec)
			log.Transaction(refusedChange("shop.orders", "1"))
			table.want(t, "1")
			wantRefusals(t, m, "")
		})
	}
}

func TestRefusalNamesItsSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		m, table := newCopy(t, log, upsertSpec)
		log.Transaction(define("shop.orders", "", 1), refusedChange("shop.orders", "1"))
		if table.take(); !strings.Contains(singleLaneStatus(t, m).Reason, "`gesta sources resync shop`") {
			t.Errorf("reason: %s", singleLaneStatus(t, m).Reason)
		}
	})
}

// A record that a Kafka source refused has no table definition, and only a skip resolves it.
func TestRefusalWithoutTableSuggestsSkip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		m, table := newCopy(t, log, upsertSpec)
		log.Transaction(refusedChange("shop.orders", "1"))
		if table.take(); !strings.Contains(singleLaneStatus(t, m).Reason, "run `gesta subscriptions skip`; if the source captures tables") {
			t.Errorf("reason: %s", singleLaneStatus(t, m).Reason)
		}
	})
}
