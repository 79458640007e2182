package runner

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

var copySpec = strings.Replace(upsertSpec, `"upsert"`, `"delete":"type == 'RowDeleted'","upsert"`, 1)

// filledTable is a RowMatcher whose table has one row for each of the given stream keys.
type filledTable struct {
	*batchTable
	keys []string // guarded by batchMu
}

func (f *filledTable) UnmatchedRows(_ context.Context, events iter.Seq2[[]subscription.Event, error]) (int, error) {
	f.batchMu.Lock()
	left := slices.Clone(f.keys)
	f.batchMu.Unlock()
	for batch, err := range events {
		if err != nil {
			return 0, err
		}
		for _, e := range batch {
			left = slices.DeleteFunc(left, func(key string) bool { return key == string(e.View.Key) })
		}
	}
	return len(left), nil
}

// truncateCopy runs subscriptions into a table with the rows 1 and 2, and truncates the source table. The first
// subscription is named copy. Row 1 has an event, and the TRUNCATE is followed by the insertion of row 3.
func truncateCopy(t *testing.T, before subscriptiontest.Change, specs ...string) (*Subscriptions, *filledTable) {
	log, table := subscriptiontest.NewMemLog(), &filledTable{&batchTable{MemTable: subscriptiontest.NewMemTable()}, []string{"1", "2"}}
	all := []resource.Resource{subscriptionResource("copy", 1, false, specs[0])}
	for _, spec := range specs[1:] {
		all = append(all, subscriptionResource("other", 1, true, spec))
	}
	d := &fakeResources{changed: make(chan struct{})}
	d.set(all...)
	m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"postgres": {TxSink: table}})
	log.Transaction(before)
	table.take()
	log.Transaction(subscriptiontest.Change{Topic: "shop.orders", Key: "1", Typ: tabledef.RowDeleted},
		subscriptiontest.Change{Topic: "shop.orders", Typ: tabledef.TableTruncated}, row("shop.orders", "3"))
	return m, table
}

func TestTruncationStopsAtRowsWithoutEvents(t *testing.T) {
	for _, remedy := range []string{"resume", "skip"} {
		synctest.Test(t, func(t *testing.T) {
			m, table := truncateCopy(t, row("shop.orders", "1"), copySpec)
			for range 2 {
				table.want(t, "")
				const skip = "`gesta subscriptions skip copy shop.orders/ 1`"
				if s := singleLaneStatus(t, m); s.State != subscription.Stopped || !strings.Contains(s.Reason, "TRUNCATE") || !strings.Contains(s.Reason, skip) {
					t.Fatalf("state %s: %s", s.State, s.Reason)
				}
				if remedy == "skip" {
					if err := m.Skip(t.Context(), "copy", subscription.HoldKey{Topic: "shop.orders"}, 1); err != nil {
						t.Fatal(err)
					}
					table.want(t, "1 3")
					return
				}
				if err := m.Resume(t.Context(), "copy", nil); err != nil {
					t.Fatal(err)
				}
			}
			table.want(t, "")
			table.batchMu.Lock()
			table.keys = nil
			table.batchMu.Unlock()
			if err := m.Resume(t.Context(), "copy", nil); err != nil {
				t.Fatal(err)
			}
			table.want(t, "1  3")
		})
	}
}

func TestTruncationDoesNotStop(t *testing.T) {
	first, keyless := row("shop.orders", "1"), define("shop.orders", "", 1)
	keyless.Data = strings.Replace(keyless.Data, `["id"]`, `[]`, 1)
	for name, c := range map[string]struct {
		before subscriptiontest.Change
		specs  []string
	}{
		"row with an earlier event": {row("shop.orders", "2"), []string{copySpec}},
		"no delete condition":       {first, []string{upsertSpec}},
		"table without a key":       {keyless, []string{copySpec}},
		"several topics":            {first, []string{strings.Replace(copySpec, `"topic":"shop.orders"`, `"topics":["shop.orders","eu"]`, 1)}},
		"several subscriptions":     {first, []string{copySpec, strings.Replace(copySpec, "shop.orders", "eu", 1)}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, table := truncateCopy(t, c.before, c.specs...)
				table.wantSizes(t, 3)
			})
		})
	}
}
