package runner

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// unitReader is the part of a logReader that only the lane of a SQL sink has. It adds commits and table definitions to
// the events, and passes them on in whole units; see lane.Assembler.
type unitReader struct {
	lane.Assembler
	tables *tableCatalog
	mirror bool
	topics func() topicShards // Pipeline.topics

	started   bool            // a mirror's initial definitions have been passed on
	sentEarly map[uint64]bool // the offsets of those definitions
	lastPart  time.Time       // when the last part of a split transaction was read
	released  atomic.Bool     // an operator has asked for the pending unit to be delivered as it is
}

const (
	// partPollInterval is how often a lane at the end of the log checks whether a split transaction has ended.
	partPollInterval = 250 * time.Millisecond
	// partTimeout is how long a lane other than a mirror's waits there for the next part.
	partTimeout = time.Minute
	// topicDelay is the time within which every node is assumed to learn of a new topic.
	topicDelay = time.Minute
)

// newUnitReader returns the unitReader for one epoch of a worker.
func newUnitReader(w *worker) *unitReader {
	tables := newTableCatalog(w.log, &w.pipeline)
	w.tables.Store(tables)
	return &unitReader{
		Assembler: lane.Assembler{MaxEvents: lane.MaxJoinedEvents, MaxBytes: lane.MaxJoinedBytes},
		tables:    tables, mirror: w.set.Mode.Is(lane.Mirror), topics: w.pipeline.topics,
	}
}

// describe sets Commit and Table in events from a batch.
func (u *unitReader) describe(ctx context.Context, b *event.Batch, events []subscription.Event) error {
	for i := range events {
		events[i].Commit = commitOf(b.Commits, &events[i].View)
	}
	return u.tables.annotate(ctx, events)
}

// restOfCommit returns the number and total size of the events after the first n that belong to the same commit as the
// last of those.
func restOfCommit(b *event.Batch, recorded [][]byte, n int) (more, size int, err error) {
	if n == len(recorded) {
		return 0, 0, nil
	}
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded[n-1], &v); err != nil {
		return 0, 0, err
	}
	commit := commitOf(b.Commits, &v)
	for _, r := range recorded[n:] {
		if err := eventwire.ViewRecorded(r, &v); err != nil || commitOf(b.Commits, &v) != commit {
			return more, size, err
		}
		more, size = more+1, size+len(r)
	}
	return more, size, nil
}

// assemble takes the lane's events between two positions, which are whole commits of a batch, and returns the units
// that are complete. live is set if the reader has reached the end of the log. After an error, the same events can be
// passed again.
func (u *unitReader) assemble(ctx context.Context, b *event.Batch, events []subscription.Event, from, upTo position.Position, live bool) ([]subscription.Event, error) {
	if err := u.describe(ctx, b, events); err != nil {
		return nil, err
	}
	if u.FindParts(events) {
		u.lastPart = time.Now()
	}
	for _, t := range u.Split {
		if t.Last != 0 {
			continue
		}
		if err := findEnd(ctx, t, u.tables.log, upTo); err != nil {
			return nil, err
		}
		if t.Last == 0 && live && (t.Key == nil || u.stopsWaiting()) {
			t.Last = upTo.Offset
		}
	}
	var initial []subscription.Event
	if u.mirror {
		var err error
		if initial, events, err = u.addDefinitions(ctx, events, from, upTo); err != nil {
			return nil, err
		}
	}
	complete := u.Add(events, upTo.Offset)
	if len(u.Pending) == 0 {
		u.released.Store(false)
	}
	if len(initial) > 0 {
		return append(initial, complete...), nil
	}
	return complete, nil
}

// stopsWaiting reports whether the parts read so far are to be delivered without the rest of their transaction.
func (u *unitReader) stopsWaiting() bool {
	return u.released.Load() || !u.mirror && time.Since(u.lastPart) >= partTimeout
}

// addDefinitions merges the definitions between two positions into the events of that range. The first call also
// returns the definitions that must precede the range.
func (u *unitReader) addDefinitions(ctx context.Context, events []subscription.Event, from, upTo position.Position) (initial, merged []subscription.Event, err error) {
	if err := u.tables.refresh(ctx, upTo.Offset); err != nil {
		return nil, nil, err
	}
	if !u.started {
		if initial, err = u.tables.initial(ctx, from); err != nil {
			return nil, nil, err
		}
		u.started, u.sentEarly = true, map[uint64]bool{}
		for i := range initial {
			u.sentEarly[initial[i].View.Offset] = true
		}
		isOrphan := u.orphans()
		initial = slices.DeleteFunc(initial, func(e subscription.Event) bool { return isOrphan(&e) })
	}
	definitions := u.tables.between(from.Offset, upTo.Offset)
	if len(definitions) == 0 {
		return initial, events, nil
	}
	merged = make([]subscription.Event, 0, len(events)+len(definitions))
	isOrphan := u.orphans()
	for _, d := range definitions {
		for len(events) > 0 && events[0].View.Offset < d.View.Offset {
			merged, events = append(merged, events[0]), events[1:]
		}
		if !u.sentEarly[d.View.Offset] && !isOrphan(d) {
			merged = append(merged, *d)
			merged[len(merged)-1].ReadAt = time.Now()
		}
	}
	return initial, append(merged, events...), nil
}

// orphans returns a function that reports whether the topic of a definition has been deleted. A recent definition never
// counts, because this node may not have learned of its topic yet.
func (u *unitReader) orphans() func(*subscription.Event) bool {
	existing := u.topics()
	return func(e *subscription.Event) bool {
		return existing != nil && existing.partitions(e.Table.Topic) == 0 && time.Since(time.Unix(0, e.View.Recorded)) > topicDelay
	}
}

// awaited describes the split transaction for whose end the lane is waiting, or returns nil.
func (u *unitReader) awaited(upTo uint64) *lane.AwaitedTransaction {
	t := u.OpenAt(upTo)
	if t == nil || len(u.Pending) == 0 {
		return nil
	}
	return &lane.AwaitedTransaction{
		Source: t.Source, ID: t.ID, Recorded: u.Pending[0][0].View.Recorded, Since: u.lastPart,
		Release: func() { u.released.Store(true) },
	}
}

// watchDefinitions wakes a mirror's log reader whenever a definition is written, until ctx is done. The reader does not
// notice a commit that has no row events.
func (f *logReader) watchDefinitions(ctx context.Context) {
	tables := f.units.tables
	wake := func() {
		f.w.post(func() {
			if tables.isOutdated() {
				f.w.core.Reread(f.epoch)
			}
			f.requestProgress()
		})
	}
	for {
		err := tables.scan(ctx, event.ReadSpec{Follow: true, Stale: true, Quiet: true}, wake)
		if errs.Escalate(ctx, err) || retry.Sleep(ctx, time.Second) != nil {
			return
		}
		wake() // the log reader reports a persistent error
	}
}

// The last part of a split transaction is marked in its events, but a lane may not see any of them: the part can be
// empty or filtered out, and a resync abandons the transaction. The source's checkpoint is a reliable record. Each
// commit of a source begins with an update of that checkpoint, whose member "part" describes the part in the commit, or
// is null in the commit that ends the transaction.

// partOf returns the number of the part that a checkpoint event announces, or 0. changes is set if the event starts,
// continues or ends a split transaction.
func partOf(e *subscription.Event) (number int, changes bool) {
	var patch struct{ Part json.RawMessage }
	if string(e.View.Type) != checkpointDeltaType || json.Unmarshal(e.Data(), &patch) != nil || patch.Part == nil {
		return 0, false
	}
	var part struct{ Number int }
	err := json.Unmarshal(patch.Part, &part)
	return part.Number, err == nil
}

// findEnd sets t.Last if the source's checkpoint shows that the transaction has ended. in is any position in the log.
func findEnd(ctx context.Context, t *lane.SplitTransaction, log Log, in position.Position) error {
	if !t.Searched {
		if err := findCheckpoint(ctx, t, log, in); err != nil {
			return err
		}
	}
	if t.Key == nil {
		return nil
	}
	for e, err := range logscan.Events(ctx, log.Read, streamFrom([]byte(event.Cursors), t.Key, t.Revision+1)) {
		if err != nil {
			return err
		}
		number, changes := partOf(&subscription.Event{Recorded: e.Encoded, View: e.View})
		if changes && number <= 1 {
			t.Last = e.Offset
			break
		}
		t.Revision = e.Revision
	}
	return nil
}

// findCheckpoint looks for the checkpoint update in the commit of the transaction's first part.
func findCheckpoint(ctx context.Context, t *lane.SplitTransaction, log Log, in position.Position) error {
	in.Offset = t.First
	e, err := firstEvent(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Cursors), Stale: true, Backwards: true, From: event.Point{Kind: event.AtPosition, Position: in},
	})
	if number, _ := partOf(&e); number > 0 && e.View.Recorded == t.Recorded {
		t.Key, t.Revision = e.View.Key, e.View.Revision
	}
	t.Searched = err == nil
	return err
}
