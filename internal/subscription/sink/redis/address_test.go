package redis

import (
	"testing"
)

func TestIdleSinkFollowsItsAddress(t *testing.T) {
	former, current := start(t, nil), start(t, nil)
	sink := open(t, former.url, orders)
	w := worker(t, sink, "o")
	paid := event{"Paid", "a", `{"total": 1}`}
	w.Write(paid)
	sink.address = current.Addr
	must(t, sink.Verify(t.Context(), w.Lane, w.Row))

	sink.pool.Reset() // as after subscription.MaxConnAge
	wantConflict(t, sink.Verify(t.Context(), w.Lane, w.Row))
	w.Reload()
	w.Write(paid)
	current.expect(contents{"order:a": {"total": "1"}})
}
