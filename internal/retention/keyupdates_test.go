package retention

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// capture writes changes as the source shop does.
type capture struct {
	*fixture
	ids   int64
	links bool
}

// newCapture returns a source of release 0.5.
func newCapture(t *testing.T) *capture {
	return &capture{fixture: newMemoryFixture(t, smallLimits(), 1)}
}

// upgrade makes the source write links.
func (x *capture) upgrade() {
	_, end, err := x.w.Log.Head(x.t.Context(), []byte(event.Tables), nil)
	if err != nil {
		x.t.Fatal(err)
	}
	x.append(coverage.NewCommit(coverage.SourceKey("id"), coverage.Record{Source: "shop", KeyLinksFrom: end.Offset + 1}))
	x.links = true
}

// change returns the commit of the next event, whose transaction is identified by the clock.
func (x *capture) change(key, typ string) *event.Commit {
	x.ids++
	e := &event.Event{ID: "abcdefghijklm-" + strconv.FormatInt(x.ids, 36), Source: "shop", Type: typ, Time: x.clock.Now()}
	return event.NewSystem("t", key, event.Expect{}, e, nil)
}

// commit writes one transaction.
func (x *capture) commit(c *event.Commit) {
	x.append(c)
	x.clock.Advance(time.Millisecond)
}

func (x *capture) updateKey(from, to string) {
	c := x.change(from, "RowDeleted").With(x.change(to, "RowInserted"))
	if x.links {
		c = event.NewKeyLink("t", from, to).With(event.NewKeyLink("t", to, from)).With(c)
	}
	x.commit(c)
}

// compact updates the given rows, and removes all superseded events.
func (x *capture) compact(keys ...string) {
	for _, key := range keys {
		x.commit(x.change(key, "RowUpdated"))
	}
	x.w.Rules["t"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
	for range 4 {
		x.round(2 * time.Minute)
	}
	if got := x.revisions("t", keys[0]); len(got) != 1 {
		x.t.Fatalf("compaction has left the revisions %v, want one", got)
	}
}

// expectReceipt erases a stream, and checks the other keys and the warning of its receipt.
func (x *capture) expectReceipt(q eraseRequest, warns bool, keys ...string) {
	x.t.Helper()
	q.Topic, q.Erase = "t", true
	e, _, err := x.w.execute(x.t.Context(), &q)
	l := Lineage{Read: x.w.Log.Read}
	text := fmt.Sprint(l.copiesOfRow(x.t.Context(), &e, nil))
	if err != nil || !slices.Equal(e.RowKeys, keys) || strings.Contains(text, "could not be traced") != warns {
		x.t.Errorf("%s: got %q, %s, %v; want %q, and a warning: %t", q.Key, e.RowKeys, text, err, keys, warns)
	}
}

func preview(key string) eraseRequest { return eraseRequest{Key: key, Dry: true} }

func TestRowCopiesAfterKeyUpdate(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		x := newCapture(t)
		if upgraded {
			x.upgrade()
		}
		x.updateKey("old", "ann")
		x.updateKey("ann", "new")
		for _, erase := range []bool{false, true} {
			x.remove(eraseRequest{Topic: "t", Key: "ann", Erase: erase})
			x.round(time.Second)
			x.put("t", "ann", newID(), 1, nil)
		}
		e, _, err := x.w.erasure(t.Context(), "t/ann")
		if err != nil || !slices.Equal(e.RowKeys, []string{"old", "new"}) {
			t.Fatalf("upgraded %t: got %+v, %v; want the keys old and new", upgraded, e, err)
		}
		x.remove(eraseRequest{Topic: "t", Key: "new", Erase: true})
		l := Lineage{Read: x.w.Log.Read}
		got := fmt.Sprint(l.copiesOfRow(t.Context(), e, nil))
		if !strings.Contains(got, "stream t/old ") || strings.Contains(got, "t/new") || e.RowKeysIncomplete == upgraded {
			t.Errorf("upgraded %t: got %s, want only t/old, and a warning unless upgraded", upgraded, got)
		}
	}
}

func TestApplicationContinuesACapturedRow(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.define("")
	x.updateKey("old", "ann")
	x.put("t", "ann", newID(), 1, nil)
	x.put("t", "bob", newID(), 1, nil)
	x.expectReceipt(eraseRequest{Key: "ann"}, false, "old")
	x.expectReceipt(eraseRequest{Key: "bob"}, false)
}

// A new installation names exactly the updated keys, and never warns.
func TestKeyLinksOutliveTheirEvents(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.updateKey("old", "ann")
	x.commit(x.change("bystander", "RowDeleted").With(x.change("bob", "RowInserted")))
	x.expectReceipt(preview("bob"), false)
	x.compact("ann", "bob")
	x.expectReceipt(preview("bob"), false)
	x.expectReceipt(preview("bystander"), false)
	x.expectReceipt(eraseRequest{Key: "ann"}, false, "old")
	x.round(time.Second)
	x.expectReceipt(eraseRequest{Key: "old"}, false, "ann")

	for i := range maxRowKeys + 1 {
		x.updateKey("bob", fmt.Sprint(i))
	}
	e, _, err := x.w.execute(t.Context(), &eraseRequest{Topic: "t", Key: "bob"})
	if err != nil || len(e.RowKeys) != maxRowKeys || !e.RowKeysIncomplete {
		t.Errorf("got %+v, %v; want %d keys and a warning", e, err, maxRowKeys)
	}
}

func TestKeyLinksEndWithTheirTopic(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	for i := range 3 * maxRowKeys {
		x.updateKey(fmt.Sprint(i), "ann")
	}
	x.w.DroppedTopics = func() map[string][]uint32 { return map[string][]uint32{"t": {1}} }
	x.w.TopicClosed = func(context.Context, string, uint32) error { return nil }
	x.round(time.Minute)
	x.commit(x.change("ann", "RowRead"))
	x.expectReceipt(preview("ann"), false)
	x.updateKey("ann", "new")
	x.updateKey("old", "ann")
	x.expectReceipt(preview("ann"), false, "new", "old")
}

func TestKeyUpdatesOfEarlierRelease(t *testing.T) {
	x := newCapture(t)
	x.ids = 34
	deleted, inserted, between := x.change("old", "RowDeleted"), x.change("ann", "RowInserted"), x.change("x", "RowRead")
	x.commit(inserted.With(between).With(deleted))
	x.commit(x.change("gone", "RowDeleted"))
	x.commit(x.change("bob", "RowInserted"))
	x.commit(x.change("last", "RowDeleted"))
	x.expectReceipt(preview("ann"), true, "old")
	x.upgrade()
	x.ids = 1000
	x.commit(x.change("bystander", "RowDeleted").With(x.change("carl", "RowInserted")))
	x.expectReceipt(preview("ann"), true, "old")
	x.expectReceipt(preview("old"), true, "ann")
	x.expectWarnings(true, "gone", "bob", "last", "bystander")
	x.expectWarnings(false, "carl")

	x.compact("ann")
	x.expectWarnings(true, "ann", "old")
	x.expectWarnings(false, "carl")
}

func TestEntityKeyUpdatesOfEarlierRelease(t *testing.T) {
	x := newCapture(t)
	x.commit(event.NewSystem("t", "old", event.Expect{}, &event.Event{ID: "imported", Type: "upsert"}, nil))
	x.commit(x.change("old", "delete").With(x.change("ann", "upsert")))
	x.commit(x.change("gone", "delete"))
	x.commit(x.change("bob", "upsert"))
	x.commit(x.change("bystander", "delete").With(x.change("bob", "upsert")))
	x.upgrade()
	x.expectReceipt(preview("ann"), true, "old")
	x.expectReceipt(preview("old"), true, "ann")
	x.expectWarnings(true, "gone", "bob")
}

// After a rollback, a source corrects its record only when it connects.
func TestKeyUpdatesDuringRollback(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	heartbeat := coverage.Heartbeat{Writer: "current", Recorder: "current"}
	x.w.LoadHeartbeat = func(context.Context, Log, string) (coverage.Heartbeat, error) { return heartbeat, nil }
	x.commit(x.change("bystander", "RowDeleted").With(x.change("bob", "RowInserted")))
	x.expectReceipt(preview("bob"), false)

	x.links, heartbeat.Writer = false, "earlier"
	x.updateKey("old", "ann")
	x.expectReceipt(preview("ann"), true, "old")
	x.upgrade()
	heartbeat.Recorder = heartbeat.Writer
	x.expectReceipt(preview("ann"), true, "old")
}

func TestRowRemovedByEarlierRelease(t *testing.T) {
	for _, kind := range []string{"deleted", "erased", "rescheduled"} {
		x := newCapture(t)
		x.define("")
		x.updateKey("old", "ann")
		earlier := event.Erasure{Topic: "t", Key: "ann", First: 1, End: 2, Requested: x.clock.Now()}
		if kind == "erased" {
			earlier.Due = earlier.Requested
		}
		tombstone := event.NewErasureTombstone("t", "ann", newID(), event.Expect{}, x.clock.Now())
		x.commit(tombstone.With(event.NewErasure(newID(), &earlier)))
		x.round(time.Second)
		x.upgrade()
		x.commit(x.change("bob", "RowInserted"))
		x.expectListedWarning()
		if kind == "rescheduled" {
			x.remove(eraseRequest{Topic: "t", Key: "ann", Reschedule: true})
			x.expectListedWarning()
		}
		for range 2 {
			x.expectReceipt(eraseRequest{Key: "ann", Cause: event.CauseNamed}, true)
			x.expectReceipt(eraseRequest{Key: "bob", Cause: event.CauseNamed}, false)
			x.round(time.Second)
		}
	}
}

// expectListedWarning checks that the only listed erasure may lack other keys.
func (x *capture) expectListedWarning() {
	x.t.Helper()
	defer x.w.parent.workers.add(x.w)()
	s := NewErasures(x.w.parent, ErasureOptions{})
	all, err := s.handleList(x.t.Context(), listRequest{Topic: "t", Limit: defaultPage, Reported: true})
	if err != nil || len(all) != 2 || !all[1].RowKeysIncomplete {
		x.t.Errorf("got %+v, %v; want the shards, and one erasure with incomplete keys", all, err)
	}
}

// define stores a definition of the table that has a key prefix.
func (x *capture) define(prefix string) {
	x.put(event.Tables, "t/"+prefix, newID(), 1, nil)
}

// streamsOnlyLog fails the reads that include other streams' events.
type streamsOnlyLog struct{ Log }

func (l streamsOnlyLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Scope == event.ScopeAll {
		return nil, errs.New(errs.Corrupt, "another stream's event is corrupt")
	}
	return l.Log.Read(ctx, spec)
}

func TestIncompleteKeySearchIsReported(t *testing.T) {
	for name, obstruct := range map[string]func(*capture, *eraseRequest){
		"timeout":    func(x *capture, q *eraseRequest) { q.keySearch = &keySearch{deadline: x.clock.Now().Add(-1)} },
		"read error": func(x *capture, _ *eraseRequest) { x.w.Log = streamsOnlyLog{x.w.Log} },
	} {
		t.Run(name, func(t *testing.T) {
			x := newCapture(t)
			x.updateKey("old", "ann")
			x.upgrade()
			x.commit(x.change("bob", "RowInserted"))
			var q eraseRequest
			obstruct(x, &q)
			for key, warns := range map[string]bool{"ann": true, "bob": false} {
				q.Key = key
				x.expectReceipt(q, warns)
				x.put("t", key, newID(), 1, nil)
				x.expectReceipt(q, warns) // a later erasure keeps the warning
			}
		})
	}
}
