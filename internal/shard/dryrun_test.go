package shard

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// dryRun submits a commit for validation only.
func (r *fixture) dryRun(t *testing.T, c *event.Commit) *event.Call {
	t.Helper()
	got := make(chan *event.Call, 1)
	r.s.Submit([]*event.Call{{Commit: c, DryRun: true, Done: func(c *event.Call) { got <- c }}})
	return await(t, got)
}

// TestDryRunWritesNothing checks that a trial commit is validated normally and leaves no trace.
func TestDryRunWritesNothing(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	first := event.Expect{Kind: event.None}
	for range 2 { // the first trial does not affect the second
		if c := r.dryRun(t, one("a", "1", first, "x")); c.Err != nil || c.Outcome.Streams != nil {
			t.Fatalf("%+v, %v", c.Outcome, c.Err)
		}
	}
	if ids := r.ids(); len(ids) != 0 {
		t.Fatalf("there are %q", ids)
	}
	wrote := r.mustAppend(one("a", "1", first, "x"))
	if c := r.dryRun(t, one("a", "1", first, "y")); errs.CodeOf(c.Err) != errs.Conflict {
		t.Errorf("%+v, %v", c.Outcome, c.Err)
	}
	if c := r.dryRun(t, one("a", "1", first, "x")); c.Err != nil || !c.Outcome.Duplicate || c.Outcome.Position != wrote.Position {
		t.Errorf("%+v, %v", c.Outcome, c.Err)
	}
}

// TestDryRunFindsDuplicatesAfterWindow checks that a trial finds its events by ID, even at another revision than it expected and after
// the deduplication window.
func TestDryRunFindsDuplicatesAfterWindow(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "another writer's"))
	late := r.mustAppend(one("a", "1", event.Expect{}, "x"))
	r.clock.Advance(2 * r.o.Limits.IDWindow)
	r.mustAppend(one("a", "2", event.Expect{}, "y"))
	again := one("a", "1", event.Expect{Kind: event.None}, "x")
	if c := r.dryRun(t, again); c.Err != nil || c.Outcome.Streams[0].FirstRevision != 2 || c.Outcome.Position != late.Position {
		t.Errorf("%+v, %v", c.Outcome, c.Err)
	}
	if _, err := r.append(again); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("a normal append: got %v, want conflict", err)
	}
}

// TestAttachmentsFollowTheirEvent checks that the attachments of individual events are found as if each event had been
// written alone, except for a snapshot of another revision.
func TestAttachmentsFollowTheirEvent(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	state := func(text string) *event.State {
		return &event.State{Payload: event.Payload{Type: "S", Data: []byte(text)}, Version: 1}
	}
	c := one("a", "1", event.Expect{}, "x", "y", "z")
	c.AlreadyStored = true
	c.Streams[0].Decisions = []event.DecisionData{
		{EventIndex: 1, CommandID: []byte("Y"), Digest: [32]byte{1}, Reply: &event.Payload{Data: []byte("yes")}, State: state("after y"), Revision: 2},
		{EventIndex: 2, CommandID: []byte("Z"), State: state("another"), Revision: 2},
	}
	c.Streams = append(c.Streams, one("a", "2", event.Expect{}, "o").Streams...)
	r.mustAppend(c)
	for restarted := range 2 {
		o, digest, ok, err := r.s.Command([]byte("a"), []byte("1"), []byte("Y"))
		if err != nil || !ok || digest != [32]byte{1} || string(o.Reply.Data) != "yes" || o.Streams[0].FirstRevision != 2 || o.Streams[0].LastRevision != 2 {
			t.Fatalf("%+v, %v, %v", o, ok, err)
		}
		if o, _, ok, err := r.s.Command([]byte("a"), []byte("1"), []byte("Z")); err != nil || !ok || o.Reply != nil || o.Streams[0].FirstRevision != 3 {
			t.Fatalf("%+v, %v, %v", o, ok, err)
		}
		l, err := r.s.Load(t.Context(), event.LoadSpec{Topic: []byte("a"), Key: []byte("1"), MaxBytes: 1 << 20, Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{1}}})
		if err != nil || l.Snapshot == nil || string(l.Snapshot.Data) != "after y" || l.Base != 2 || len(l.Events) != 1 {
			t.Fatalf("%+v, %v", l, err)
		}
		if restarted == 0 {
			r.close()
			r.open().mustServe()
		}
	}
}

// TestExternalEventsSkipDeduplication checks that events already stored in another system are written regardless of
// their IDs, while conditions still apply.
func TestExternalEventsSkipDeduplication(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x"))
	again := one("a", "1", event.Expect{}, "x", "z")
	again.AlreadyStored = true
	o := r.mustAppend(again)
	if o.Duplicate || o.Streams[0].FirstRevision != 2 || o.Streams[0].LastRevision != 3 {
		t.Errorf("%+v", o)
	}
	again.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: 1}
	if _, err := r.appendWithin(t.Context(), again); errs.CodeOf(err) != errs.Conflict {
		t.Error(err)
	}
	if c := r.submit(one("a", "1", event.Expect{}, "z"), time.Time{}); await(t, c).Outcome.Streams[0].FirstRevision != 3 {
		t.Error("an external event is not found by its ID")
	}
}
