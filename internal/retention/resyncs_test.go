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

// endInitial records the end of the table's first snapshot, and any other spans.
func (x *capture) endInitial(others ...coverage.Span) {
	_, end, err := x.w.Log.Head(x.t.Context(), []byte(event.Tables), nil)
	if err != nil {
		x.t.Fatal(err)
	}
	initial := coverage.Span{Reason: coverage.Initial, Until: x.clock.Now().UnixNano(), UntilOffset: end.Offset}
	x.recordCapture(append(others, initial)...)
}

// recordResync records that the source starts another snapshot.
func (x *capture) recordResync() {
	key := coverage.CaptureKey("t", "id")
	r, err := loadCoverage(x.t.Context(), x.w.Log, key)
	if err != nil {
		x.t.Fatal(err)
	}
	r.Add(coverage.Span{Reason: coverage.Snapshot, From: x.clock.Now().UnixNano()})
	x.commit(coverage.NewCommit(key, r))
}

func (x *capture) recordCapture(spans ...coverage.Span) {
	r := coverage.Record{Source: "shop", Since: x.clock.Now().UnixNano(), Spans: spans}
	x.commit(coverage.NewCommit(coverage.CaptureKey("t", "id"), r))
}

func (x *capture) expectWarnings(warns bool, keys ...string) {
	x.t.Helper()
	for _, key := range keys {
		x.expectReceipt(preview(key), warns)
	}
}

func TestKeyUpdateThatOnlyASnapshotShows(t *testing.T) {
	for _, types := range []struct{ read, inserted, deleted string }{
		{"RowRead", "RowInserted", "RowDeleted"}, {"upsert", "upsert", "delete"},
	} {
		for _, record := range []string{"initial", "upgraded", "none"} {
			t.Run(types.read+"/"+record, func(t *testing.T) {
				x := newCapture(t)
				x.upgrade()
				x.snapshot(types.read, "bob", "old", "gone")
				switch record {
				case "initial":
					x.endInitial()
				case "upgraded":
					x.recordCapture(coverage.Span{Reason: coverage.Unrecorded})
				}
				x.commit(x.change("carl", types.inserted))
				x.commit(x.change("gone", types.deleted))
				x.snapshot(types.read, "bob", "carl")
				x.snapshot(types.read, "ann")
				x.expectWarnings(record != "none", "ann")
				x.snapshot(types.deleted, "old")
				x.expectWarnings(true, "ann", "old")
				x.expectWarnings(false, "bob", "carl", "gone")

				x.snapshot(types.read, "gone")
				x.snapshot(types.deleted, "carl")
				x.expectWarnings(true, "ann", "gone", "carl")
			})
		}
	}
}

// The stream can deliver a change of the row before the resync reads it.
func TestRowThatAppearsWithAnUpdate(t *testing.T) {
	for _, fromEnd := range []bool{false, true} {
		x := newCapture(t)
		x.upgrade()
		x.commit(x.change("bob", "RowUpdated"))
		if fromEnd {
			x.endInitial(coverage.Span{Reason: coverage.NotFollowed, From: x.clock.Now().UnixNano()})
		} else {
			x.endInitial()
		}
		x.commit(x.change("ann", "RowUpdated"))
		x.snapshot("RowRead", "ann", "bob")
		x.expectWarnings(!fromEnd, "ann")
		x.expectWarnings(false, "bob")
	}
}

func TestSnapshotsOfTablesThatShareATopic(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.define("a/")
	x.define("b/")
	x.snapshot("RowRead", "a/bob", "b/bob", "b/old", "b/zoe")
	x.snapshot("RowRead", "b/bob")
	x.snapshot("RowRead", "b/ann", "b/zoe")
	x.expectWarnings(true, "b/ann") // the deletions of a large table are too far away
	x.snapshot("RowDeleted", "b/old")
	x.expectWarnings(false, "a/bob", "b/bob", "b/zoe")

	x.compact("b/bob")
	x.clock.Advance(time.Second)
	x.expectWarnings(false, "a/bob", "b/bob")
	x.expectWarnings(true, "b/old", "b/zoe")
}

func TestRowWhoseAppearanceIsGone(t *testing.T) {
	for _, resync := range []bool{false, true} {
		x := newCapture(t)
		x.upgrade()
		x.snapshot("RowRead", "bob", "carl", "dora")
		x.endInitial()
		if resync {
			x.recordResync()
			x.snapshot("RowRead", "ann", "carl")
		} else {
			x.commit(x.change("ann", "RowInserted"))
		}
		x.compact("ann")
		x.commit(x.change("eve", "RowInserted"))
		x.expectWarnings(resync, "ann")
		x.expectWarnings(false, "eve", "dora")
	}
}

// A row that a snapshot has read again shows that there was more than one, even without a record.
func TestRereadRowWhoseAppearanceIsGone(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.snapshot("RowRead", "ann", "bob")
	x.snapshot("RowRead", "ann")
	x.compact("bob")
	x.expectWarnings(true, "ann")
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

func TestSearchForSnapshotsEndsAtTheDeadline(t *testing.T) {
	for _, recorded := range []bool{false, true} {
		x := newCapture(t)
		x.upgrade()
		x.snapshot("RowRead", "ann")
		if recorded {
			x.endInitial()
		}
		late := &keySearch{deadline: x.clock.Now().Add(-time.Second)}
		x.expectReceipt(eraseRequest{Key: "ann", Dry: true, keySearch: late}, !recorded)
	}
}
