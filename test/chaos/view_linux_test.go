package chaos

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// applyView declares a view with a row for each event of the topic on shard 1. It soon outgrows the nodes' page cache.
func (c *cluster) applyView() {
	c.t.Helper()
	text := fmt.Sprintf("{kind: view, name: happened, topic: %s, per_event: true}", topicOn(1))
	cl := c.dial(c.addrs(0)...)
	testkit.Eventually(c.t, "the view exists", func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
		defer cancel()
		_, _, err := cl.Apply(ctx, []client.Declarations{{Name: "view.yaml", Text: []byte(text)}})
		if err != nil {
			c.t.Logf("apply the view: %v", err)
		}
		return err == nil
	})
}

// checkView checks that each node's view has exactly the round's events. The query scans the rows of all rounds.
func (r *round) checkView(events []seenEvent) {
	r.t.Helper()
	var want []string
	for _, e := range events {
		if e.topic == topicOn(1) {
			want = append(want, fmt.Sprintf("%d %s %d", e.offset, e.key, e.revision))
		}
	}
	query := client.Query{
		SQL: `select printf('%d %s %d', "offset", key, revision) from happened
			where "offset" between ? and ? order by "offset"`,
		Params: []any{int64(r.first[1]), int64(r.last[1])},
	}
	for _, n := range r.c.nodes {
		cl := r.c.dial(n.addr())
		var result *client.QueryResult
		r.within(readyTimeout, n.name+" answers a query", func() (err error) {
			result, err = cl.Query(r.t.Context(), query)
			return err
		})
		if result == nil {
			continue
		}
		var got []string
		for _, row := range result.Rows {
			got = append(got, fmt.Sprint(row[0]))
		}
		if !slices.Equal(got, want) {
			r.t.Errorf("the view of %s has %d rows that differ from the round's %d events", n.name, len(got), len(want))
		}
	}
}
