package retention

import (
	"slices"
	"strconv"
	"testing"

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

func TestCompactionKeepsTheNewestResyncRecord(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.snapshot("RowRead", "ann", "bob")
	x.recordResync("", true)
	x.recordResync("", false)
	x.commit(x.change("carl", "RowInserted"))
	x.compact("bob")
	key := coverage.ResyncKey(coverage.Rows{Topic: "t"}, "id")
	if got := x.revisions(event.Tables, key); !slices.Equal(got, []uint64{2}) {
		t.Errorf("the record has the revisions %v, want only 2", got)
	}
	x.expectWarnings(true, "ann")
	x.expectWarnings(false, "carl")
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

// An earlier release skips the update of the key old to ann with --accept-history, which leaves no trace in the log.
func TestGapAcceptedByEarlierRelease(t *testing.T) {
	for _, types := range eventTypes {
		x := newCapture(t)
		x.snapshot(types.read, "old")
		x.upgrade()
		x.commit(x.change("ann", types.updated))
		x.commit(x.change("carl", types.inserted))
		x.expectWarnings(true, "ann", "old")
		x.expectWarnings(types.inserted == types.updated, "carl")
	}
}

func TestEntitiesOfAnImportedTopic(t *testing.T) {
	x := newCapture(t)
	x.commit(event.NewSystem("t", "old", event.Expect{}, &event.Event{ID: "imported", Type: "upsert"}, nil))
	x.expectWarnings(false, "old") // an application can write such events too
	x.upgrade()
	x.define("")
	x.commit(x.change("ann", "upsert"))
	x.expectWarnings(true, "ann", "old")
}

// No source defines the table before the handover, or ever if the ingestable is retired.
func TestImportedEntitiesWithoutASource(t *testing.T) {
	x := newCapture(t)
	x.put("committed.import", "progress", newID(), 1, nil)
	for _, key := range []string{"unchanged", "continued", "compacted"} {
		e := &event.Event{ID: key, Type: "upsert", Metadata: map[string]string{"committed_index": "1"}}
		x.commit(event.NewSystem("t", key, event.Expect{}, e, nil))
	}
	x.continueAndCompact("compacted")
	x.put("t", "continued", newID(), 1, nil)
	x.put("t", "own", newID(), 1, nil)
	x.expectWarnings(true, "unchanged", "continued", "compacted")
	x.expectWarnings(false, "own")
}

func TestEntitiesOfATopicThatWasNotImported(t *testing.T) {
	x := newCapture(t)
	x.put("committed.import", "progress", newID(), 1, nil)
	x.commit(event.NewSystem("t", "ann", event.Expect{}, &event.Event{ID: "proposed", Type: "upsert"}, nil))
	x.continueAndCompact("bob")
	x.expectWarnings(false, "ann", "bob")
}

// continueAndCompact leaves only an application's event in a stream.
func (x *capture) continueAndCompact(key string) {
	x.put("t", key, newID(), 1, nil)
	x.put("t", key, newID(), 1, nil)
	x.compact("another")
	if got := x.revisions("t", key); len(got) != 1 {
		x.t.Fatalf("compaction has left the revisions %v, want one", got)
	}
}

func TestApplicationContinuesARowOfEarlierRelease(t *testing.T) {
	x := newCapture(t)
	x.define("")
	x.updateKey("old", "ann")
	x.upgrade()
	x.continueAndCompact("ann")
	x.put("t", "own", newID(), 1, nil)
	x.expectWarnings(true, "ann")
	x.expectWarnings(false, "own")
}

func TestTableAddedToTopicOfEarlierRelease(t *testing.T) {
	x := newCapture(t)
	x.snapshot("RowRead", "a/ann")
	x.upgrade()
	x.snapshot("RowRead", "b/ann")
	x.expectWarnings(true, "a/ann")
	x.expectWarnings(false, "b/ann")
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
