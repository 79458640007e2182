package derived

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

const (
	// targetEvents is the number of results at which a chunk is full. The results of later input commits go into the
	// next chunk.
	targetEvents = 256
	// eventOverhead estimates the size of an event excluding its payload.
	eventOverhead = 256
)

// follower reads one input shard and applies the mapping to its events.
type follower struct {
	*mapping
	part
	input  *connector
	run    int
	chunks chan<- *chunk
	at     progress // position up to which results have been sent
	next   *chunk   // results collected since then
	// started is set once the part has a position. accepted is the value for event.ReadRequirements.
	started  bool
	accepted uint64
}

// chunk is a group of results that becomes one commit.
type chunk struct {
	part
	at       progress
	accepted uint64
	results
	bytes   int
	deleted map[string]bool // streams that are deleted in this chunk
	// passed reports that the follower may have advanced over input events, and tombstone that one of them is a
	// tombstone, for which an erasure may be waiting.
	passed, tombstone bool
	// recorded is the recorded time of the latest input event. live reports that the follower has caught up.
	recorded time.Time
	live     bool
	err      error // if set, the follower has ended with this error and the other fields are unused
}

// read sends chunks until an error occurs or ctx is done.
func (r *follower) read(ctx context.Context) error {
	log, err := r.input.read(ctx, r.part, r.at.Position, r.accepted)
	if err != nil {
		return err
	}
	defer log.Close()
	for {
		b, err := log.Next(ctx)
		if err != nil {
			return err
		}
		if err := r.processBatch(ctx, &b); err != nil {
			return err
		}
	}
}

// processBatch derives the results of a batch of complete commits.
func (r *follower) processBatch(ctx context.Context, b *event.Batch) error {
	r.next = &chunk{}
	for _, recorded := range b.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			return errs.New(errs.Corrupt, "cannot decode an event in shard %d: %w", r.shard, err)
		}
		pos := position.Position{Shard: r.shard, History: b.Position.History, Offset: v.Offset}
		if err := r.processEvent(ctx, recorded, &v, pos); err != nil {
			return err
		}
		r.next.at = progress{Position: pos}
	}
	r.next.passed = len(b.Events) > 0 || b.Position.Offset > r.at.Offset && r.input.filteredAfter(ctx, r.part, r.at.Position, r.accepted)
	r.next.at, r.next.live = progress{Position: b.Position}, b.Live
	return r.flush(ctx)
}

// flush sends the current chunk to the feed and starts a new one. If that fails, the follower keeps its position, so
// that the next reader derives the chunk again.
func (r *follower) flush(ctx context.Context) error {
	p := r.next
	p.part, p.accepted = r.part, r.accepted
	if err := r.send(ctx, p); err != nil {
		return err
	}
	r.at, r.started, r.next = p.at, true, &chunk{at: p.at, recorded: p.recorded}
	return nil
}

func (r *follower) send(ctx context.Context, p *chunk) error {
	select {
	case r.chunks <- p:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// processEvent derives the results of the event at the given position.
func (r *follower) processEvent(ctx context.Context, recorded []byte, v *eventwire.View, pos position.Position) error {
	// Commits that were written together share a recorded time. Keep their results together too.
	if at := time.Unix(0, v.Recorded).UTC(); !at.Equal(r.next.recorded) {
		if r.next.full() {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		r.next.recorded = at
	}
	r.next.tombstone = r.next.tombstone || string(v.Type) == event.Tombstone
	if !r.input.has(r.scope, string(v.Topic)) || !r.selects(v) {
		return nil
	}
	derived, err := r.derive(ctx, recorded, v, r.idPrefix(pos))
	if err != nil {
		return err
	}
	return r.add(ctx, &derived, pos)
}

// add appends the results of one event to the current chunk, splitting them if they do not fit in one commit.
func (r *follower) add(ctx context.Context, derived *results, pos position.Position) error {
	before := pos
	before.Offset--
	done := 0 // results already written before this follower started
	if r.at.Offset == before.Offset {
		done = r.at.done
	}
	for i := done; i < len(derived.events); i++ {
		e := &derived.events[i]
		if !r.next.hasRoom(e, r.mapping) {
			r.next.at = progress{before, i}
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		r.next.add(e)
	}
	r.next.failures.add(derived.failures)
	return nil
}

// idPrefix returns the ID prefix for the results of the event at a position. It differs from the prefixes used by a
// deleted source, by an earlier run, and by an earlier scope of a topic that was temporarily excluded.
func (r *follower) idPrefix(at position.Position) string {
	id := r.env.ID[strings.LastIndexByte(r.env.ID, '_')+1:] + "-" + at.String()
	if r.scope > 0 {
		id += "-s" + strconv.Itoa(r.scope)
	}
	if r.run > 0 {
		id += "-r" + strconv.Itoa(r.run)
	}
	return id
}

func (p *chunk) add(e *source.Event) {
	p.events = append(p.events, *e)
	p.bytes += sizeOf(e)
	if e.Type == event.Tombstone {
		if p.deleted == nil {
			p.deleted = map[string]bool{}
		}
		p.deleted[e.Key] = true
	}
}

// hasRoom reports whether e can be added to the chunk. A tombstone must be the last event of its stream in a commit.
func (p *chunk) hasRoom(e *source.Event, m *mapping) bool {
	fits := len(p.events)+1 < m.limits.CommitEvents && p.bytes+sizeOf(e) < m.limits.CommitBytes
	return len(p.events) == 0 || fits && !p.deleted[e.Key]
}

// full reports whether the chunk should be written before the results of another commit are added.
func (p *chunk) full() bool { return len(p.events) >= targetEvents || len(p.deleted) > 0 }

func sizeOf(e *source.Event) int {
	size := eventOverhead + len(e.Key) + len(e.Data)
	for _, tag := range e.Tags {
		size += len(tag)
	}
	for name, value := range e.Metadata {
		size += len(name) + len(value)
	}
	return size
}
