package retention

import (
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// snapshot writes one commit of a snapshot, whose events have no time.
func (x *capture) snapshot(typ string, keys ...string) {
	c := &event.Commit{}
	for _, key := range keys {
		x.ids++
		e := &event.Event{ID: "abcdefghijklm-" + strconv.FormatInt(x.ids, 36), Source: "shop", Type: typ}
		c.With(event.NewSystem("t", key, event.Expect{}, e, nil))
	}
	x.commit(c)
}

// recordResync records the start or the end of a resync of the table that has a key prefix.
func (x *capture) recordResync(prefix string, pending bool) {
	_, end, err := x.w.Log.Head(x.t.Context(), []byte(event.Tables), nil)
	if err != nil {
		x.t.Fatal(err)
	}
	r := coverage.Record{Resync: coverage.Resync{Pending: pending}}
	if !pending {
		r.Resync.UpTo = end.Offset
	}
	x.commit(coverage.NewCommit(coverage.ResyncKey(coverage.Rows{Topic: "t", KeyPrefix: prefix}, "id"), r))
}

func (x *capture) expectWarnings(warns bool, keys ...string) {
	x.t.Helper()
	for _, key := range keys {
		x.expectReceipt(preview(key), warns)
	}
}

// eventTypes lists the types of captured rows and of Committed entities.
var eventTypes = []struct{ read, inserted, updated, deleted string }{
	{"RowRead", "RowInserted", "RowUpdated", "RowDeleted"}, {"upsert", "upsert", "upsert", "delete"},
}

func TestRowsThatPrecedeAResync(t *testing.T) {
	for _, types := range eventTypes {
		x := newCapture(t)
		x.upgrade()
		x.snapshot(types.read, "bob", "old")
		x.expectWarnings(false, "bob", "old")

		x.recordResync("", true)
		x.commit(x.change("ann", types.updated)) // the stream precedes the snapshot
		x.expectWarnings(true, "ann", "bob", "old")
		x.snapshot(types.read, "ann", "bob", "last")
		x.recordResync("", false)
		x.snapshot(types.deleted, "old")
		x.commit(x.change("carl", types.inserted))
		x.expectWarnings(true, "ann", "bob", "last", "old")
		x.expectWarnings(false, "carl")
	}
}

func TestResyncOfATableThatSharesATopic(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.snapshot("RowRead", "a/bob", "b/bob", "bb/bob")
	for _, pending := range []bool{true, false} {
		x.recordResync("b/", pending)
		x.expectWarnings(true, "b/bob")
		x.expectWarnings(false, "a/bob", "bb/bob")
	}
}

func TestRowWhoseAppearanceIsGone(t *testing.T) {
	for _, resync := range []bool{false, true} {
		x := newCapture(t)
		x.upgrade()
		x.snapshot("RowRead", "ann")
		if resync {
			x.recordResync("", false)
		}
		x.compact("ann")
		x.commit(x.change("eve", "RowInserted"))
		x.expectWarnings(resync, "ann")
		x.expectWarnings(false, "eve")
	}
}

func TestResyncedRowWhoseEventsHaveExpired(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.snapshot("RowRead", "ann")
	x.recordResync("", false)
	x.w.Rules["t"] = Policy{Age: day}
	x.w.IsOrphanedCursor = func(string) bool { return true }
	x.expire()
	x.commit(x.change("ann", "RowUpdated"))
	x.commit(x.change("eve", "RowInserted"))
	x.expectWarnings(true, "ann")
	x.expectWarnings(false, "eve")
}

func TestResyncOfEarlierRelease(t *testing.T) {
	for _, types := range eventTypes {
		for _, trace := range []string{types.read, types.deleted} {
			x := newCapture(t)
			x.snapshot(types.read, "old")
			x.commit(x.change("old", types.updated))
			x.expectWarnings(false, "old")
			x.snapshot(trace, "old")
			x.snapshot(types.read, "ann")
			x.upgrade()
			x.commit(x.change("carl", types.inserted))
			x.expectWarnings(true, "ann", "old")
			x.expectWarnings(false, "carl")
		}
	}
}

func TestRowWithoutEvents(t *testing.T) {
	for _, captured := range []bool{false, true} {
		x := newCapture(t)
		x.upgrade()
		if captured {
			x.define("")
		}
		x.commit(x.change("ann", "RowInserted"))
		x.w.Rules["t"] = Policy{Age: day}
		x.w.IsOrphanedCursor = func(string) bool { return true }
		x.expire()
		x.expectWarnings(captured, "ann")
	}
}

func TestUnfinishedSearchForResyncsWarns(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		x := newCapture(t)
		if upgraded {
			x.upgrade()
		}
		for i := range 300 {
			x.snapshot("RowRead", strconv.Itoa(i))
		}
		x.expectWarnings(false, "0")
		late := &keySearch{deadline: x.clock.Now().Add(-time.Second)}
		x.expectReceipt(eraseRequest{Key: "0", Dry: true, keySearch: late}, !upgraded)
	}
}
