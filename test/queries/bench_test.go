package queries

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

var benchEvents = flag.Int("events", 200_000, "the number of events, and of rows, that BenchmarkQueries writes")

func BenchmarkQueries(b *testing.B) {
	n := testcluster.NewNode(b, testcluster.DefaultConfig(b), node.WithViews(viewnode.Start), node.WithFS(vfs.OS()))
	n.Config.Limits = limits.Default()
	n.Start()
	f := connect(b, n, "")
	var middle time.Time
	for first := 0; first < *benchEvents; first += 250 {
		commit := make([]client.Append, 250)
		for i := range commit {
			n := first + i
			commit[i] = client.Append{Topic: "order", Key: strconv.Itoa(n), Events: []client.Event{{
				Type: fmt.Sprint("Type", n%5), Tags: []string{fmt.Sprint("t", n/10)}, Data: fmt.Appendf(nil, `{"buyer": %d, "total": 12.50}`, n/10),
			}}}
		}
		if must(f.Commit(b.Context(), commit))(b); first <= *benchEvents/2 {
			middle = time.Now()
		}
	}
	f.apply("{kind: view, name: orders, topic: order, columns: {buyer: data.buyer, total: {value: data.total, type: decimal}}, indexes: [[buyer]]}")
	f.query("select count(*) from orders")
	key := func() any { return strconv.Itoa(rand.IntN(*benchEvents)) }
	for _, c := range []struct {
		name, sql string
		param     func() any
	}{
		{"ViewByKey", "select * from orders where key = ?", key},
		{"ViewByIndex", "select key, total from orders where buyer = ?", func() any { return rand.IntN(*benchEvents / 10) }},
		{"EventsByKey", "select * from events where topic = 'order' and key = ?", key},
		{"EventsByTag", "select * from events where has_tag(tags, ?)", func() any { return fmt.Sprint("t", rand.IntN(*benchEvents/10)) }},
		{"EventsByTime", "select * from events where recorded >= ? limit 10", func() any { return middle }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.SetParallelism(max(1, 64/runtime.GOMAXPROCS(0)))
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if result, err := f.Query(b.Context(), client.Query{SQL: c.sql, Params: []any{c.param()}}); err != nil || len(result.Rows) == 0 {
						b.Errorf("got %v, %v", result, err)
						return
					}
				}
			})
		})
	}
	b.Run("CountByTypeAndMonth", func(b *testing.B) {
		for b.Loop() {
			must(f.Query(b.Context(), client.Query{SQL: "select type, strftime('%Y-%m', recorded), count(*) from events group by 1, 2"}))(b)
		}
		b.ReportMetric(float64(b.N**benchEvents)/b.Elapsed().Seconds(), "events/s")
	})
}

// BenchmarkClusterLookups measures lookups by key through all nodes of a cluster, where leaders must confirm each.
func BenchmarkClusterLookups(b *testing.B) {
	c := testcluster.New(b, "n1", "n2", "n3")
	c.Options = []node.Option{node.WithViews(viewnode.Start)}
	c.Start()
	connect(b, c.Node("n1"), "").apply("{kind: view, name: orders, topic: order}")
	connect(b, c.Node("n1"), "").put("order", "k", "{}")
	var clients []*client.Client
	for _, n := range c.Nodes() {
		clients = append(clients, n.PinnedClient())
	}
	for _, callers := range []int{2, 64} {
		b.Run(fmt.Sprint(callers, "Callers"), func(b *testing.B) {
			b.SetParallelism(max(1, callers/runtime.GOMAXPROCS(0)))
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					q := client.Query{SQL: "select * from orders where key = ?", Params: []any{"k"}}
					if result, err := clients[rand.IntN(len(clients))].Query(b.Context(), q); err != nil || len(result.Rows) == 0 {
						b.Errorf("got %v, %v", result, err)
						return
					}
				}
			})
		})
	}
}
