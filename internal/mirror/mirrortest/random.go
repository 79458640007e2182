package mirrortest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func seeds() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("GESTA_MIRROR_SEEDS"), 10, 64)
	return cmp.Or(n, 3)
}

// history drives two model tables and delivers their events, with crashes.
type history struct {
	*rand.Rand
	*Worker
	tables    []*model
	delivered int
}

// testRandomHistory checks that the copies equal the model whenever no snapshot is pending, and after a replay.
func testRandomHistory(db *Database, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	settings := resource.Table{AllowDrop: seed%2 == 1}
	h := &history{Rand: r, Worker: db.Mirror(settings)}
	for keys, name := range []string{"keyless", "keyed"} {
		def := Define(name, keys, Column("a", Integer), Column("b", Text), Column("c", Numeric))
		h.tables = append(h.tables, &model{Rand: r, def: def, streams: map[string]Event{}})
		db.Append(Defined(def))
	}
	db.T.Cleanup(func() {
		if db.T.Failed() {
			h.logEvents()
		}
	})
	for range 6 {
		for range 12 {
			h.step()
		}
		for _, m := range h.tables {
			h.snapshot(m)
		}
		h.check()
	}
	h.delivered = r.IntN(2) * int(db.Events[r.IntN(len(db.Events))].Commit-1)
	h.check()
}

func (h *history) step() {
	switch m, n := pick(h.Rand, h.tables), h.IntN(30); {
	case n < 7:
		h.db.Append(m.alter())
	case n == 7:
		dropped, created := m.recreate()
		h.db.Append(dropped, created)
	case n < 12:
		h.snapshot(m)
	default:
		var events []Event
		for range 1 + h.IntN(6) {
			events = append(events, pick(h.Rand, h.tables).write()...)
		}
		// A commit orders events only within a stream.
		ranks := map[string]int{}
		rank := func(e Event) int {
			stream := e.Table.Name + "/" + e.Stream
			ranks[stream] = cmp.Or(ranks[stream], 1+h.IntN(1000))
			return ranks[stream]
		}
		slices.SortStableFunc(events, func(a, b Event) int { return rank(a) - rank(b) })
		h.db.Append(events...)
	}
}

func (h *history) snapshot(m *model) {
	if m.stale {
		for _, commit := range m.snapshot() {
			h.db.Append(commit...)
		}
	}
}

// nextBatch returns some whole commits. A definition starts a batch.
func (h *history) nextBatch() []subscription.Event {
	rest := h.db.Events[h.delivered:]
	for i := 1; i < len(rest); i++ {
		if string(rest[i].View.Type) == tabledef.EventType || rest[i].Commit != rest[i-1].Commit && h.IntN(3) == 0 {
			return rest[:i]
		}
	}
	return rest
}

func (h *history) check() {
	for h.delivered < len(h.db.Events) {
		batch := h.nextBatch()
		h.crashIn = h.IntN(16)
		err := h.Deliver(batch)
		if err == nil {
			h.delivered += len(batch)
		} else if !errors.Is(err, errCrash) {
			h.db.T.Fatalf("the batch at offset %d failed: %v", h.delivered+1, err)
		}
		if crashed := h.crashIn == 0; crashed {
			h.must(h.Load())
		}
	}
	for _, m := range h.tables {
		var want []string
		for _, row := range m.rows {
			want = append(want, strings.Join(row, ", "))
		}
		h.Expect(m.def, want...)
		table, err := h.describe(m.def)
		h.must(err)
		for _, c := range m.def.Columns {
			if table.Column(c.Name).NotNull != c.NotNull {
				h.db.T.Fatalf("column %s of %s: NOT NULL is not %t", c.Name, m.def.Name, c.NotNull)
			}
		}
		if !slices.Equal(slices.Sorted(slices.Values(table.Key)), slices.Sorted(slices.Values(m.def.Key))) {
			h.db.T.Fatalf("table %s has the key %q, want %q", m.def.Name, table.Key, m.def.Key)
		}
	}
}

func (h *history) logEvents() {
	for _, e := range h.db.Events {
		_, _, data := eventwire.ViewPayload(e.View.Event)
		if string(e.View.Type) == tabledef.EventType {
			data = fmt.Appendf(nil, "key %q, dropped %t", e.Table.Key, e.Table.Dropped)
			for _, c := range e.Table.Columns {
				data = fmt.Appendf(data, "; %d %s %s %t", c.ID, c.Name, c.Type.Native, c.NotNull)
			}
		}
		h.db.T.Logf("%d (commit %d) %s %s %s", e.View.Offset, e.Commit, e.Table.Name, e.View.Type, data)
	}
}
