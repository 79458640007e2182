package queries

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// member is a node of a cluster. Its queries go to this node only, whereas its client may move to others.
type member struct {
	*fixture
	queries gestav1.QueriesClient
}

func startCluster(t *testing.T) (members []member) {
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Options = []node.Option{node.WithViews(viewnode.Start)}
	c.Start()
	for _, n := range c.Nodes() {
		members = append(members, member{connect(t, n, ""), gestav1.NewQueriesClient(testcluster.DialGRPC(t, n.Addr()))})
	}
	return members
}

func (m member) tryNumber(ctx context.Context, q *gestav1.QueryRequest) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := m.queries.Query(ctx, q)
	if err != nil {
		return 0, err
	}
	result, err := stream.Recv()
	if err != nil || len(result.GetRows()) == 0 {
		return -1, err
	}
	return result.GetRows()[0].GetValues()[0].GetInteger(), nil
}

// number returns the first cell of a result, or -1. It retries while there is no leader.
func (m member) number(q *gestav1.QueryRequest) (n int64) {
	var err error
	testkit.Poll(func() bool {
		n, err = m.tryNumber(m.t.Context(), q)
		return err == nil || !strings.Contains(err.Error(), "code = Unavailable")
	})
	if err != nil {
		m.t.Errorf("%s on %s: %v", q.GetSql(), m.node.ID(), err)
	}
	return n
}

func TestReadYourWritesThroughLeaderChanges(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		// The second shard has one replica, so two nodes read it remotely.
		must(members[0].AddShard(t.Context(), 1))(t)
		must(members[0].CreateTopic(t.Context(), "counter", client.Partitioned(2)))(t)
		members[0].apply("{kind: view, name: counters, topic: counter, columns: {n: data.n}}")
		for i := range int64(60) {
			writer, reader := members[i%3], members[(i+1+i/3%2)%3]
			if i%10 == 9 {
				_ = writer.TransferShard(t.Context(), 1, reader.node.ID()) // it fails if leadership is already moving
			}
			key := strconv.FormatInt(i%7, 10)
			position := writer.put("counter", key, fmt.Sprintf(`{"n": %d}`, i))
			q := &gestav1.QueryRequest{Sql: []string{
				"select n from counters where key = '" + key + "'", "select max(data ->> 'n') from events",
				"select n from (select '" + key + "' as key) natural join counters",
				"select data ->> 'n' from events where topic = 'counter' and key = '" + key + "' order by offset desc limit 1",
			}[i%4]}
			if i%5 == 0 {
				q.After = position
			}
			if got := reader.number(q); got != i {
				t.Fatalf("%v on %s returned %d after write %d", q, reader.node.ID(), got, i)
			}
		}
		// A view and its topic are visible on other nodes at once.
		members[0].apply("{kind: view, name: fresh, topic: fresh}")
		members[1].put("fresh", "k", "{}")
		count := &gestav1.QueryRequest{Sql: "select count(*) from fresh join events on topic = 'fresh'"}
		if got := members[2].number(count); got != 1 {
			t.Errorf("the new view has %d rows", got)
		}

		members[2].node.Settle() // another node may have answered while this one was building the view
		members[0].node.Crash()
		members[1].node.Crash()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := members[2].tryNumber(ctx, count); err == nil {
			t.Error("a query with the default consistency succeeded without a quorum")
		}
		if count.Stale = true; members[2].number(count) != 1 {
			t.Error("a stale query failed without a quorum")
		}
	})
}

func TestTransfersBetweenViewsKeepTheirTotal(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		members[0].apply(`{kind: view, name: debits, topic: debit, per_event: true, columns: {amount: data.amount}}
---
{kind: view, name: credits, topic: credit, per_event: true, columns: {amount: data.amount}}`)
		var writers, readers sync.WaitGroup
		done := make(chan struct{})
		for i, m := range members {
			writers.Go(func() {
				for amount := range 40 {
					if i == 0 && amount%15 == 14 {
						_ = m.TransferShard(t.Context(), 1, members[amount/15+1].node.ID())
					}
					if _, err := m.Commit(t.Context(), []client.Append{
						change("debit", m.node.ID(), fmt.Sprintf(`{"amount": %d}`, -amount)), change("credit", m.node.ID(), fmt.Sprintf(`{"amount": %d}`, amount)),
					}); err != nil {
						t.Error(err)
					}
				}
			})
			readers.Go(func() {
				for {
					for _, sql := range []string{
						"select cast((select total(amount) from debits) + (select total(amount) from credits) as integer)",
						"select (select count(*) from events where topic = 'debit') - (select count(*) from events where topic = 'credit')",
						"select (select count(*) from debits) - (select count(*) from events where topic = 'credit')",
						"select (select count(*) from events) - 2 * (select count(*) from credits)",
					} {
						if total := m.number(&gestav1.QueryRequest{Sql: sql}); total != 0 {
							t.Errorf("%s on %s returned %d", sql, m.node.ID(), total)
							return
						}
					}
					select {
					case <-done:
						return
					default:
					}
				}
			})
		}
		writers.Wait()
		close(done)
		readers.Wait()
		members[1].want("120", "select count(*) from credits")
	})
}
