package retention

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// commandReceipt returns the commit of a receipt that follows the given revision.
func commandReceipt(after uint64) *event.Commit {
	return (&event.Receipt{Key: "pair", Expected: after, ID: fmt.Sprint("r", after), Data: []byte("{}")}).Commit()
}

func TestCompactionKeepsNewestCommandReceipt(t *testing.T) {
	x := newFixture(t)
	for i := range uint64(3) {
		x.append(event.NewSystem("account", "ann", event.Expect{}, &event.Event{ID: fmt.Sprint(i), Type: "Paid"}, nil).With(commandReceipt(i)))
	}
	for i := range 250 { // user events make the removal worthwhile
		x.put("beats", "a", fmt.Sprint(i), 800, nil)
	}
	x.w.Rules["beats"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
	for range 4 {
		x.round(time.Hour)
	}
	if got, events := x.revisions(event.Inbox, "pair"), x.revisions("account", "ann"); !slices.Equal(got, []uint64{3}) || len(events) != 3 {
		t.Errorf("the receipts %v and the events %v remain, want receipt 3 and all events", got, events)
	}
	x.append(commandReceipt(3))
}

// A trim deletes a command receipt with its segment, after which the stream counts as empty.
func TestTrimDeletesCommandReceipts(t *testing.T) {
	r := newTrimFixture(t)
	if _, err := r.f.Log.Append(t.Context(), commandReceipt(0)); err != nil {
		t.Fatal(err)
	}
	r.append("beats", 2000)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100}
	r.round()
	if got, err := r.f.newest(t.Context(), event.Inbox, "pair"); got != nil || err != nil {
		t.Fatalf("newest receipt = %+v, %v; want none", got, err)
	}
	next := &event.Receipt{Key: "pair", ID: "next"}
	if _, err := r.f.Log.Append(t.Context(), next.Commit()); err != nil {
		t.Error(err)
	}
}
