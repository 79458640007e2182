package maintain

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// batch is a sequence of whole commits.
type batch struct {
	records []rowmap.Record
	bytes   int
	commits int
	end     position.Position
	last    bool   // end is the end of the log
	removal uint64 // the newest removal record that may have hidden some of its events
}

// add copies events out of a reader's buffer.
func (b *batch) add(events [][]byte) error {
	size := 0
	for _, e := range events {
		size += len(e)
	}
	arena := make([]byte, 0, size)
	b.bytes, b.records = b.bytes+size, slices.Grow(b.records, len(events))
	for _, e := range events {
		arena = append(arena, e...)
		b.records = append(b.records, rowmap.Record{Encoded: arena[len(arena)-len(e) : len(arena) : len(arena)]})
		r := &b.records[len(b.records)-1]
		if err := eventwire.ViewRecorded(r.Encoded, &r.View); err != nil {
			return err
		}
	}
	return nil
}

// read returns the batch after a cursor. The shared runner scans the end of the log, which is in memory, and other runners
// use the index of their topic.
func (r *runner) read(ctx context.Context, members []member, after tables.Cursor, end feed.Mark) (*batch, error) {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(members[0].Plan.Topic), ReportEnd: true, Commits: true}
	if r.shared {
		topics := topicSet{}
		for _, m := range members {
			topics[m.Plan.Topic] = true
		}
		spec.Scope, spec.Shard, spec.Topic, spec.Where = event.ScopeAll, r.shard, nil, topics
	}
	spec.From = r.point(after)
	b, err := r.readBatch(ctx, spec, end.Removal)
	if errs.CodeOf(err) == errs.Trimmed && !r.shared {
		// Every event that the table has read has expired, so the removals delete all its rows from this shard.
		spec.From = event.Point{Kind: event.Start}
		return r.readBatch(ctx, spec, end.Removal)
	}
	return b, err
}

// point returns the point at which a cursor is.
func (r *runner) point(c tables.Cursor) event.Point {
	if c.Offset == 0 {
		return event.Point{Kind: event.Start}
	}
	return event.Point{Kind: event.AtPosition, Position: position.Position{Shard: r.shard, History: c.History, Offset: c.Offset}}
}

func (r *runner) readBatch(ctx context.Context, spec event.ReadSpec, removal uint64) (*batch, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	b := &batch{last: true}
	for next, err := range logscan.Batches(ctx, r.readerSince(removal), spec) {
		if err != nil {
			return b, err
		}
		first := len(b.records)
		if err := b.add(next.Events); err != nil {
			return b, err
		}
		b.end = next.Position
		i := first
		for _, start := range next.Commits {
			for b.records[i].Offset < start {
				i++
			}
			if i >= r.limit {
				b.records, b.end.Offset, b.last = b.records[:i], start-1, false
				return b, nil
			}
			b.commits++
		}
		b.last = b.bytes < maxBatchBytes
		if !b.last {
			break
		}
	}
	return b, nil
}

// endAtCommit moves the end of a batch to the end of its last commit. A read of some topics can stop among a commit's events
// of other topics, and a statement that reads those up to the table's offset would see half of the commit.
//
// Suppose that one commit has an order at offset 7 and its payment at 8. With a view of orders at 7, a join with the
// table events would find the order without its payment.
func (r *runner) endAtCommit(ctx context.Context, b *batch, removal uint64) error {
	if b.last {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	last := b.records[len(b.records)-1].Offset
	from := r.point(tables.Cursor{History: b.end.History, Offset: last - 1})
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: r.shard, From: from, Commits: true}
	for next, err := range logscan.Batches(ctx, r.readerSince(removal), spec) {
		if err != nil {
			return err
		}
		if len(next.Commits) == 0 {
			continue
		}
		if next.Commits[0] != last {
			break
		}
		b.end.Offset = next.Position.Offset
		if len(next.Commits) > 1 {
			b.end.Offset = next.Commits[1] - 1
		}
		return nil
	}
	return errors.New("an event was removed while the view was reading it")
}

// readerSince starts reads on a replica that has applied the given removal. Otherwise, a removed event could enter a table
// after its removal was processed.
//
// Suppose that the leader reports the erasure of offset 105 to a table at 100, which has nothing to delete. If the
// table then read 105 from a lagging replica, the erased row would stay forever.
func (r *runner) readerSince(removal uint64) logscan.ReadFunc {
	return func(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
		applied, _ := r.log.LastRemoval()
		spec.Stale = applied >= removal && !r.isReplicaBehind(ctx)
		return r.log.Read(ctx, spec)
	}
}

// isReplicaBehind reports whether the local replica lacks events that the tables may have. A learner's node can change
// from the leader to its own replica during a step, and would then recompute streams without their newest events.
func (r *runner) isReplicaBehind(ctx context.Context) bool {
	replica := r.o.Feed.Local(r.shard)
	if replica == nil {
		return false
	}
	end, _, err := replica.End(ctx, true)
	return err != nil || end.Offset < r.mark.Offset
}

// topicSet is the predicate that selects the events of some topics.
type topicSet map[string]bool

func (s topicSet) Match(_ []byte, v *eventwire.View) (bool, error) { return s[string(v.Topic)], nil }

// String returns the predicate as an expression, for a read from another node.
func (s topicSet) String() string {
	var quoted []string
	for topic := range s {
		quoted = append(quoted, strconv.Quote(topic))
	}
	return "topic in [" + strings.Join(quoted, ",") + "]"
}
