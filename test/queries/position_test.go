package queries

import (
	"fmt"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
)

// A commit arrives between the two counts of a statement, while the first is being sent.
func TestStatementReadsOnePosition(t *testing.T) {
	const orders, payments = "events where topic = 'order'", "events where topic = 'payment'"
	pairs := [][2]string{
		{"orders", payments}, {payments, "orders"}, {orders, payments}, {"orders", "events where +topic = 'payment'"},
		{"events where key = 'k' and +topic = 'order'", payments}, {orders, "events where key = 'k' and +topic = 'payment'"},
	}
	for i, pair := range pairs {
		testcluster.Run(t, func(t *testing.T) {
			var engine *query.Engine
			f := start(t, node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
				service, err := viewnode.Start(h)
				if err == nil {
					engine = service.(*viewnode.Service).Queries
				}
				return service, err
			}))
			f.apply("{kind: view, name: orders, topic: order, per_event: true}")
			sql := fmt.Sprintf("select count(key), zeroblob(300000) from %s union all select count(key), 0 from %s", pair[0], pair[1])
			after := f.put("other", "other", "{}")
			// The first commit creates the topics.
			for round, q := range []*gestav1.QueryRequest{{Sql: sql}, {Sql: sql}, {Sql: sql, After: after}, {Sql: sql, Stale: true}} {
				sell := sync.OnceFunc(func() {
					must(f.Commit(t.Context(), []client.Append{change("order", "k", "{}"), change("payment", "k", "{}")}))(t)
				})
				var counts []int64
				must(0, engine.Query(t.Context(), gateway.Caller{}, q, func(part *gestav1.QueryResponse) error {
					sell()
					for _, row := range part.GetRows() {
						counts = append(counts, row.GetValues()[0].GetInteger())
					}
					return nil
				}))(t)
				if counts[0] != counts[1] || (round < 2 && counts[0] != int64(round)) {
					t.Errorf("pair %d, round %d: %v counted %v", i, round, q, counts)
				}
			}
		})
	}
}

func TestStalledViewDelaysNothingElse(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: topic, name: account}")
		f.apply("{kind: view, name: accounts, topic: account, with_state: true, columns: {balance: state.balance}}")
		f.want("0", "select count(*) from accounts")
		f.put("account", "a", "{}") // no handler can fold it
		f.fail(client.CodeUnavailable, client.Query{SQL: "select * from accounts"})
		missing := client.Query{SQL: "select key from events where topic = 'account' except select key from accounts", Stale: true}
		if got := format(f.run(missing).Rows); got != "a" {
			t.Errorf("a stale query found %q", got)
		}
		began := time.Now()
		must(f.Tables(t.Context()))(t)
		if waited := time.Since(began); waited >= time.Second {
			t.Errorf("listing the tables took %s of virtual time", waited)
		}
	})
}
