package queries

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// stallable is a member whose views a test can stall.
type stallable struct {
	member
	// isLow leaves enough disk space for the log, but not for the views. hangs blocks the views' runners without an error.
	isLow, hangs atomic.Bool
	forwarded    atomic.Int64 // the queries that other nodes have sent to this one
}

type lowFS struct {
	vfs.FS
	isLow *atomic.Bool
	floor uint64
}

func (s lowFS) Free(string) (uint64, error) {
	if s.isLow.Load() {
		return s.floor + 64<<20, nil
	}
	return 1 << 40, nil
}

type hangingReplica struct {
	feed.Replica
	hangs *atomic.Bool
}

func (r hangingReplica) End(ctx context.Context, stale bool) (position.Position, uint64, error) {
	for stale && r.hangs.Load() && ctx.Err() == nil {
		_ = retry.Sleep(ctx, 100*time.Millisecond)
	}
	return r.Replica.End(ctx, stale)
}

// withReplicas enables views, which read their feed from wrapped replicas.
func withReplicas(wrap func(feed.Replica) feed.Replica) node.Option {
	return node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
		local := h.Feed.Local
		h.Feed = &feed.Feed{Others: h.Feed.Others, Local: func(shard uint32) feed.Replica {
			if r := local(shard); r != nil {
				return wrap(r)
			}
			return nil
		}}
		return viewnode.Start(h)
	})
}

// runStallable runs a test on nodes that have built eventView, whose sum is 1. The first node leads the shard.
func runStallable(t *testing.T, names []string, test func(*testing.T, []*stallable)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, names...)
		var all []*stallable
		for _, n := range c.Nodes() {
			s := &stallable{}
			all = append(all, s)
			n.WrapFS = func(fs vfs.FS) vfs.FS { return lowFS{fs, &s.isLow, uint64(n.Config.MinFreeDisk)} }
			n.Options = []node.Option{
				withReplicas(func(r feed.Replica) feed.Replica { return hangingReplica{r, &s.hangs} }),
				node.WithPeerFault(func(method string) error {
					if method == "views/query" {
						s.forwarded.Add(1)
					}
					return nil
				}),
			}
		}
		c.Start()
		for i, n := range c.Nodes() {
			all[i].member = member{connect(t, n, ""), gestav1.NewQueriesClient(testcluster.DialGRPC(t, n.Addr()))}
		}
		check(t, all[0].TransferShard(t.Context(), 1, names[0]))
		all[0].apply(strings.Replace(eventView, "columns", "history: true, columns", 1))
		all[0].setSum(1)
		c.Settle()
		test(t, all)
	})
}

var threeNodes = []string{"n1", "n2", "n3"}

func (s *stallable) setSum(n int) string { return s.put("tally", "k", fmt.Sprintf(`{"n": %d}`, n)) }

// setLow changes the free disk space, and waits until the node has measured it.
func (s *stallable) setLow(isLow bool) {
	s.isLow.Store(isLow)
	s.node.Settle()
}

func TestQueriesOfAStalledViewAreForwarded(t *testing.T) {
	for name, stall := range map[string]func(*stallable, bool){
		"low disk": (*stallable).setLow,
		"hang":     func(s *stallable, hangs bool) { s.hangs.Store(hangs); s.node.Settle() },
	} {
		t.Run(name, func(t *testing.T) {
			runStallable(t, threeNodes, func(t *testing.T, all []*stallable) {
				stalled := all[0]
				stall(stalled, true)
				written := stalled.setSum(2)
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, "2 []")
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, After: written}, "2 []")
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, At: "pos:" + written}, "2 []")
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, Follow: true}, "2 []")
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, Stale: true}, "1 [view_stalled]")

				stall(all[1], true)
				stalled.setSum(3)
				for range 2 { // each peer is asked first once
					stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, "3 []")
				}

				stall(stalled, false)
				before := all[2].forwarded.Load()
				stalled.setSum(4)
				stalled.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, "4 []")
				if got := all[2].forwarded.Load() - before; got != 0 {
					t.Errorf("%d queries were forwarded after the stall, want none", got)
				}
			})
		})
	}
}

func TestQueryNamesTheStallIfNoNodeCanAnswer(t *testing.T) {
	for _, names := range [][]string{{"n1"}, threeNodes} {
		runStallable(t, names, func(t *testing.T, all []*stallable) {
			for _, s := range all {
				s.setLow(true)
			}
			all[0].setSum(2)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err := all[0].tryNumber(ctx, &gestav1.QueryRequest{Sql: sumOfView})
			if !strings.Contains(fmt.Sprint(err), "free up disk space") {
				t.Errorf("with %d nodes, got %v, want the cause of the stall", len(all), err)
			}
			waiting := all[0].outcomes(&gestav1.QueryRequest{Sql: sumOfView})
			all[0].node.Settle()
			all[len(all)-1].setLow(false)
			wantNext(t, waiting, "2 []")
		})
	}
}

func TestLiveQueryOfAStalledViewIsForwarded(t *testing.T) {
	runStallable(t, threeNodes, func(t *testing.T, all []*stallable) {
		stalled := all[0]
		var live []func() string
		for _, sql := range []string{sumOfView, sumOfView, "select n from v where key = 'k'"} {
			live = append(live, stalled.outcomes(&gestav1.QueryRequest{Sql: sql, Follow: true}))
		}
		wantAll := func(want string) {
			t.Helper()
			for _, next := range live {
				wantNext(t, next, want)
			}
		}
		wantAll("1 []")
		stalled.setLow(true)
		for n := 2; n <= 3; n++ {
			stalled.setSum(n)
			wantAll(fmt.Sprint(n, " []"))
		}

		stalled.setLow(false)
		before := all[1].forwarded.Load() + all[2].forwarded.Load()
		stalled.setSum(4)
		wantAll("4 []")
		if got := all[1].forwarded.Load() + all[2].forwarded.Load() - before; got != 0 {
			t.Errorf("%d executions were forwarded after the stall, want none", got)
		}

		for _, s := range all {
			s.setLow(true)
		}
		stalled.setSum(5)
		wantAll("4 [view_stalled]")
		all[2].setLow(false)
		wantAll("5 []")
	})
}

func TestForwardedLiveQueryKeepsItsLimits(t *testing.T) {
	runStallable(t, threeNodes, func(t *testing.T, all []*stallable) {
		stalled := all[0]
		stalled.setLow(true)
		stalled.setSum(2)
		first := func(rows, bytes int) (*gestav1.QueryResponse, error) {
			sql := fmt.Sprintf("%s select zeroblob(%d) from v, (select i from n limit %d)", endless, bytes, rows)
			return must(stalled.queries.Query(t.Context(), &gestav1.QueryRequest{Sql: sql, Follow: true}))(t).Recv()
		}
		if r := must(first(1000, 1000))(t); len(r.Rows) != 1000 || len(r.Columns) != 1 || !r.Complete {
			t.Errorf("got %d rows and %d columns, want the whole result in one response", len(r.Rows), len(r.Columns))
		}
		if _, err := first(1001, 1); !strings.Contains(fmt.Sprint(err), "query_live_result") {
			t.Errorf("got %v, want the limit query_live_result", err)
		}
	})
}

func TestLowDiskFailsNoOtherQuery(t *testing.T) {
	runStallable(t, threeNodes, func(t *testing.T, all []*stallable) {
		low := all[0]
		low.setLow(true)
		spills := endless + "select count(distinct printf('%900d', i)) from (select i from n limit 20000)"
		low.wantOutcome(&gestav1.QueryRequest{Sql: spills}, "20000 []")

		low.apply("{kind: view, name: v, topic: tally, history: true, columns: {n: data.n, twice: data.n * 2}}")
		low.wantOutcome(&gestav1.QueryRequest{Sql: "select twice from v"}, "2 []")

		// The result is too large to be forwarded, so the client must move to another node before its deadline.
		low.setSum(2)
		low.node.Settle()
		var addrs []string
		for _, s := range all {
			addrs = append(addrs, s.node.Addr())
		}
		db := testcluster.NewClient(t, client.Options{Addrs: addrs, Timeout: 5 * time.Second})
		large := client.Query{SQL: "select zeroblob(1000000) from v, json_each('[1, 2, 3, 4, 5]')"}
		began := time.Now()
		if rows := len(must(db.Query(t.Context(), large))(t).Rows); rows != 5 || time.Since(began) > time.Second {
			t.Errorf("got %d rows after %s of virtual time, want 5 without a wait", rows, time.Since(began))
		}
	})
}
