package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A source can list the streams that it has written in its shard, with their latest event types, up to a given offset.
func TestSourceListsWrittenStreams(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		upstream, places := newFakeUpstream(), make(chan source.Environment, 9)
		n := testcluster.StartNode(t, node.WithSources(map[string]source.Factory{
			"postgres": func(at source.Environment, _ *resource.Source) (source.Connector, error) {
				if at.Written != nil { // nil during the preflight check
					places <- at
				}
				return upstream, nil
			},
		}))
		if err := applyText(t, n, shop); err != nil {
			t.Fatal(err)
		}
		written := (<-places).Written
		row := func(key, typ string) source.Event {
			return source.Event{Topic: "shop.orders", Key: key, Type: typ, Data: []byte(`{}`)}
		}
		upstream.commit(row("a", "RowInserted"), row("b", "RowInserted"))
		upstream.commit(row("a", "RowDeleted"))
		testkit.Eventually(t, "both transactions are confirmed", func() bool { return upstream.confirmed() == 2 })
		end, err := written.End(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		upstream.commit(row("b", "RowUpdated"), row("c", "RowInserted"))
		testkit.Eventually(t, "all transactions are confirmed", func() bool { return upstream.confirmed() == 3 })
		for before, want := range map[uint64][]string{end: {"a 2 RowDeleted"}, end + 100: {"a 2 RowDeleted", "b 2 RowUpdated", "c 1 RowInserted"}} {
			var got []string
			for s, err := range written.Streams(t.Context(), "shop.orders", "", before) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, fmt.Sprint(s.Key, " ", s.Revision, " ", s.Type))
			}
			if !slices.Equal(got, want) {
				t.Errorf("before offset %d, got %q", before, got)
			}
		}
	})
}
