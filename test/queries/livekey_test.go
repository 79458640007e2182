package queries

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// byKey returns a query with a key as its parameter. A number is passed as an integer.
func byKey(sql, key string) *gestav1.QueryRequest {
	value := &gestav1.Value{Kind: &gestav1.Value_Text{Text: key}}
	if n, err := strconv.ParseInt(key, 10, 64); err == nil {
		value.Kind = &gestav1.Value_Integer{Integer: n}
	}
	return &gestav1.QueryRequest{Sql: sql, Params: []*gestav1.Parameter{{Value: value}}}
}

// passLiveInterval advances virtual time by enough for live queries to run, but by less than the interval of probes.
func passLiveInterval() { <-time.After(400 * time.Millisecond) }

func TestLiveQueryByKeyIgnoresOtherKeys(t *testing.T) {
	for _, followers := range []int{20, 200} {
		testcluster.Run(t, func(t *testing.T) {
			a := startAudience(t)
			a.apply(salariesView)
			a.put("salary", "0", "{}")
			a.node.Settle()
			var all []<-chan *gestav1.QueryResponse
			for key := range followers {
				all = append(all, a.follow(t.Context(), byKey(countLoans+" where key = ?", strconv.Itoa(key))))
			}
			a.wantCount(0, all...)
			before := a.engine.LiveExecutions()
			for range 15 {
				a.put("loan", "other", "{}")
				a.put("salary", "1", "{}")
				passLiveInterval()
			}
			a.put("loan", "7", "{}")
			a.wantCount(1, all[7])
			passLiveInterval()
			if got := a.engine.LiveExecutions() - before; got != 1 {
				t.Errorf("with %d followers, one change of a watched key took %d executions, want 1", followers, got)
			}
		})
	}
}

// follower is a live query with its newest result.
type follower struct {
	sql, key string
	stop     context.CancelFunc
	newest   atomic.Pointer[gestav1.QueryResponse]
}

func (a *audience) startFollower(sql, key string) *follower {
	ctx, stop := context.WithCancel(a.t.Context())
	f := &follower{sql: sql, key: key, stop: stop}
	results := a.follow(ctx, byKey(sql, key))
	a.calls.Go(func() {
		for r := range results {
			f.newest.Store(r)
		}
	})
	return f
}

func (a *audience) compareWithPolling(f *follower) error {
	content := func(r *gestav1.QueryResponse) string { return fmt.Sprint(r.GetColumns(), r.GetRows(), r.GetWarnings()) }
	got := content(f.newest.Load())
	return a.engine.Query(a.t.Context(), gateway.Caller{}, byKey(f.sql, f.key), func(r *gestav1.QueryResponse) error {
		if want := content(r); got != want {
			return fmt.Errorf("%s for %s:\n got %s\nwant %s", f.sql, f.key, got, want)
		}
		return nil
	})
}

const cartViews = `
{kind: view, name: carts, topic: cart, history: true, delete: data.n == 0, search: [note],
  columns: {n: {value: data.n, type: integer}, note: data.note, list: {value: data.list, type: json}, version: "%d"}}
---
{kind: view, name: items, topic: cart, split: data.list, history: true, keep_unchanged: true}
---
{kind: view, name: log, topic: cart, per_event: true}`

var cartQueries = []string{
	"select * from carts where key = ?",
	"select count(*) from carts where n > 2 and ? = key",
	"select j.value from carts c, json_each(c.list) j where c.key = ?",
	"select * from items where key = ?",
	"select count(*) from log where key = ?",
	// These depend on other keys.
	"select count(*) from carts where key = ? or n > 2",
	"select n from carts where key = ? collate nocase order by key",
	"select (select count(*) from log) from log where key = ? limit 1",
	"select rank from carts_search where carts_search match 'red' and key = ?",
	"select count(*) from carts_history where key = ?",
}

func TestLiveQueriesEqualPolling(t *testing.T) {
	testkit.Slow(t, "erases events")
	for seed := range testkit.Seeds(1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) { compareLiveQueries(t, rand.New(rand.NewPCG(uint64(seed), 90))) })
		})
	}
}

func compareLiveQueries(t *testing.T, random *rand.Rand) {
	a := startAudience(t)
	a.apply(fmt.Sprintf(cartViews, 0))
	keys := []string{"a", "A", "7", "07", "b"}
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	write := func(key string) client.Append {
		return change("cart", key, fmt.Sprintf(`{"n": %s, "note": %s, "list": %s}`,
			pick("0", "1", "2", "3", "4", "5", `"bad"`), pick(`"red"`, `"dark red"`, `"blue"`), pick("[]", "[1]", "[1, 2]")))
	}
	must(a.Append(t.Context(), write("a")))(t)
	var followers []*follower
	for i := range 4 * len(cartQueries) {
		followers = append(followers, a.startFollower(cartQueries[i/4], pick(keys...)))
	}
	for step := range 40 {
		i := random.IntN(len(followers))
		followers[i].stop()
		followers[i] = a.startFollower(followers[i].sql, pick(keys...))
		key := pick(keys...)
		switch random.IntN(10) {
		case 0:
			a.apply(fmt.Sprintf(cartViews, step))
			a.node.Settle()
		case 1: // the erasure of a single event changes rows without a new event
			must(a.Append(t.Context(), write(key)))(t)
			a.put("cart", key, "{}")
			passLiveInterval()
			a.eraseRecentEvent("cart", key)
		case 2:
			must(a.Commit(t.Context(), []client.Append{write("unwatched"), write(key)}))(t)
		default:
			must(a.Append(t.Context(), write(key)))(t)
		}
		passLiveInterval()
		for _, f := range followers {
			check(t, a.compareWithPolling(f))
		}
	}
}
