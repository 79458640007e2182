package derived

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

const (
	// gatherEvents is how many results are enough for a commit. Those of further commits wait for the next one.
	gatherEvents = 256
	// eventRoom is what an event takes beside its payload, at a guess.
	eventRoom = 256
)

// follower reads a shard and makes the results of its events.
type follower struct {
	*mapping
	part
	has  func(scope int, topic string) bool
	run  int
	got  chan<- *piece
	at   place  // up to where results were handed on
	next *piece // what is gathered since
}

// piece is what becomes a commit.
type piece struct {
	part
	at place
	results
	bytes int
	ended map[string]bool // streams whose deletion is in it
	// recorded is when the newest event was written that was looked at. live: there were no more.
	recorded time.Time
	live     bool
	err      error // if set, the follower has ended with this error and the other fields are unused
}

// read hands on pieces until an error, or the end of ctx.
func (r *follower) read(ctx context.Context, log event.Reader) error {
	for {
		b, err := log.Next(ctx)
		if err != nil {
			return err
		}
		if err := r.take(ctx, &b); err != nil {
			return err
		}
	}
}

// take makes the results of a batch, which has whole commits.
func (r *follower) take(ctx context.Context, b *event.Batch) error {
	r.next = &piece{}
	for _, recorded := range b.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			return errs.New(errs.Corrupt, "cannot decode an event in shard %d: %w", r.shard, err)
		}
		here := position.Position{Shard: r.shard, History: b.Position.History, Offset: v.Offset}
		if err := r.look(ctx, recorded, &v, here); err != nil {
			return err
		}
		r.next.at.Position = here
	}
	r.next.at, r.next.live = place{Position: b.Position}, b.Live
	return r.hand(ctx)
}

// hand gives what is gathered to who writes it.
func (r *follower) hand(ctx context.Context) error {
	p := r.next
	p.part, r.at, r.next = r.part, p.at, &piece{at: p.at, recorded: p.recorded}
	return r.give(ctx, p)
}

func (r *follower) give(ctx context.Context, p *piece) error {
	select {
	case r.got <- p:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// look makes the results of the event at a position.
func (r *follower) look(ctx context.Context, recorded []byte, v *eventwire.View, here position.Position) error {
	// Commits that were written together have one time. What they lead to stays together, too.
	if at := time.Unix(0, v.Recorded).UTC(); !at.Equal(r.next.recorded) {
		if r.next.enough() {
			if err := r.hand(ctx); err != nil {
				return err
			}
		}
		r.next.recorded = at
	}
	if !r.has(r.scope, string(v.Topic)) || !r.wants(v) {
		return nil
	}
	made, err := r.derive(ctx, recorded, v, r.name(here))
	if err != nil {
		return err
	}
	return r.add(ctx, &made, here)
}

// add gathers the results of an event. Those that no commit takes at once are parted.
func (r *follower) add(ctx context.Context, made *results, here position.Position) error {
	before := here
	before.Offset--
	done := 0 // of them, before the follower began
	if r.at.Offset == before.Offset {
		done = r.at.done
	}
	for i := done; i < len(made.events); i++ {
		e := &made.events[i]
		if !r.next.takes(e, r.mapping) {
			r.next.at = place{before, i}
			if err := r.hand(ctx); err != nil {
				return err
			}
		}
		r.next.add(e)
	}
	r.next.failures.add(made.failures)
	return nil
}

// name begins the ids of the results of the event at a position. They differ from those of a source that was deleted,
// of an earlier run, and of a topic
// that was left out for a while.
func (r *follower) name(at position.Position) string {
	id := r.place.ID[strings.LastIndexByte(r.place.ID, '_')+1:] + "-" + at.String()
	if r.scope > 0 {
		id += "-s" + strconv.Itoa(r.scope)
	}
	if r.run > 0 {
		id += "-r" + strconv.Itoa(r.run)
	}
	return id
}

func (p *piece) add(e *source.Event) {
	p.events = append(p.events, *e)
	p.bytes += sizeOf(e)
	if e.Type == event.Tombstone {
		if p.ended == nil {
			p.ended = map[string]bool{}
		}
		p.ended[e.Key] = true
	}
}

// takes reports whether a commit has room for one more event. A deletion is the last event of its stream in a commit.
func (p *piece) takes(e *source.Event, m *mapping) bool {
	fits := len(p.events)+1 < m.limits.CommitEvents && p.bytes+sizeOf(e) < m.limits.CommitBytes
	return len(p.events) == 0 || fits && !p.ended[e.Key]
}

// enough reports whether the piece should be written before another commit's results are added.
func (p *piece) enough() bool { return len(p.events) >= gatherEvents || len(p.ended) > 0 }

func sizeOf(e *source.Event) int {
	size := eventRoom + len(e.Key) + len(e.Data)
	for _, tag := range e.Tags {
		size += len(tag)
	}
	for name, value := range e.Metadata {
		size += len(name) + len(value)
	}
	return size
}
