package derived

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

const (
	// discoverInterval is how often the feed checks for new input shards and topics.
	discoverInterval = time.Second
	// dueOffsets is how far the checkpoint may advance over events without results before it is written. It is roughly
	// one segment.
	dueOffsets = 100_000
	// flushAfter is how long the stored checkpoint may lag behind input events without results. Retention and erasure
	// read it to decide which events are still needed.
	flushAfter = 5 * time.Second
	// dueAfter is how long it may lag behind other events, such as the checkpoints themselves.
	dueAfter = time.Hour
	// retryInterval is the delay before retrying a shard that could not be read.
	retryInterval = time.Second
)

// feed reads all input shards concurrently.
type feed struct {
	*connector
	chunks chan *chunk
	ctx    context.Context // context of the followers
	stop   context.CancelFunc
	done   sync.WaitGroup

	// These fields are used only by Next.
	number    uint64
	unwritten uint64 // offsets read since the checkpoint was last written
	passed    bool   // they may include input events
	written   time.Time
	first     *source.Batch

	mu         sync.Mutex
	checkpoint checkpoint
	followers  map[part]*followerState
	failed     failures // failures since the feed was opened, kept for their reasons
}

// followerState is the status of one input shard.
type followerState struct {
	since    time.Time // when the follower caught up, or zero if it has not
	recorded time.Time // recorded time of the latest event read
	err      error     // current read error, if any
}

// Next returns the next chunk that is ready on any shard.
func (f *feed) Next(ctx context.Context) (source.Batch, error) {
	if b := f.first; b != nil {
		f.first = nil
		return f.numbered(*b), nil
	}
	ticker := time.NewTicker(discoverInterval)
	defer ticker.Stop()
	for {
		select {
		case p := <-f.chunks:
			if p.err != nil {
				return source.Batch{}, p.err
			}
			return f.batch(p), nil
		case <-ticker.C:
			if f.follow(); f.flushDue() {
				return f.numbered(source.Batch{Patch: checkpointPatch{}.patch(), ForceCheckpoint: true}), nil
			}
		case <-ctx.Done():
			return source.Batch{}, ctx.Err()
		}
	}
}

// flushDue reports whether the stored checkpoint has lagged behind input events for long enough.
func (f *feed) flushDue() bool { return f.passed && time.Since(f.written) >= flushAfter }

// numbered numbers a batch, and records whether it writes the checkpoint.
func (f *feed) numbered(b source.Batch) source.Batch {
	if b.ForceCheckpoint || len(b.Events) > 0 {
		f.unwritten, f.passed, f.written = 0, false, time.Now()
	}
	f.number++
	b.Number = f.number
	return b
}

// follow starts a follower for each input that does not have one yet.
func (f *feed) follow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.parts() {
		if f.followers[p] != nil {
			continue
		}
		s := &followerState{}
		f.followers[p] = s
		_, begun := f.checkpoint.At[p]
		r := &follower{mapping: f.mapping, part: p, input: f.connector, run: f.checkpoint.Run, at: f.startOf(p), started: begun, accepted: f.checkpoint.Accepted[p], chunks: f.chunks}
		f.done.Go(func() {
			if err := errs.Guard(func() error { return f.run(r, s) }); err != nil {
				_ = r.send(f.ctx, &chunk{err: err})
			}
		})
	}
}

// startOf returns the position from which to read a part. A shard created after the source is read from its start.
func (f *feed) startOf(p part) progress {
	if at, known := f.checkpoint.At[p]; known {
		return at
	}
	from, _ := f.from[p.scope].In(p.shard)
	from.Shard = p.shard
	return progress{Position: from}
}

// run reads a shard until the feed is closed. It returns the errors that a retry cannot fix: a gap or a panic.
func (f *feed) run(r *follower, s *followerState) error {
	for f.ctx.Err() == nil {
		err := r.read(f.ctx)
		if n := event.ExpiryOf(err); !r.started && n > r.accepted { // the events expired before the source started
			r.accepted = n
			continue
		}
		if errs.AsPanic(err) != nil {
			return err
		}
		if isGap(err) {
			return f.gapError(r.at.Position, err)
		}
		f.mu.Lock()
		s.err = err
		f.mu.Unlock()
		if retry.Sleep(f.ctx, retryInterval) != nil {
			break
		}
	}
	return nil
}

// gapError returns the error for a shard that no longer has the events after a position.
func (f *feed) gapError(at position.Position, err error) error {
	return &source.GapError{NamesCommand: true, Message: fmt.Sprintf(
		"shard %d no longer has the events after offset %d, the checkpoint of topic %s (%s); "+
			"continue with the remaining events using `gesta sources resume %s --accept-history`",
		at.Shard, at.Offset, f.mapping.topic, err, f.mapping.env.Name)}
}

// batch converts a chunk into a batch and advances the cursor.
func (f *feed) batch(p *chunk) source.Batch {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.followers[p.part]
	if s.recorded, s.err = p.recorded, nil; p.live && s.since.IsZero() {
		s.since = time.Now()
	}
	// Only a stored checkpoint shows that events after a configured start expired later than the source started.
	_, begun := f.checkpoint.At[p.part]
	starts := !begun && f.startOf(p.part).Offset > 0
	f.unwritten += p.at.Offset - min(p.at.Offset, f.checkpoint.At[p.part].Offset)
	f.checkpoint.At[p.part] = p.at
	m := checkpointPatch{At: map[part]*progress{p.part: &p.at}}
	if n := p.refused.events; n > 0 {
		f.checkpoint.Refused += n
		m.Refused = &f.checkpoint.Refused
	}
	if n := p.missingField.events; n > 0 {
		f.checkpoint.MissingField += n
		m.MissingField = &f.checkpoint.MissingField
	}
	f.failed.add(p.failures)
	if p.accepted != f.checkpoint.Accepted[p.part] {
		f.checkpoint.Accepted[p.part], m.Accepted = p.accepted, map[part]uint64{p.part: p.accepted}
	}
	f.passed = f.passed || p.passed
	due := starts || p.tombstone || f.flushDue() || f.unwritten >= dueOffsets || f.unwritten > 0 && time.Since(f.written) >= dueAfter
	return f.numbered(source.Batch{Events: p.events, Patch: m.patch(), ForceCheckpoint: due, NotBefore: p.recorded})
}

// Confirm does nothing, because there is no upstream system to notify.
func (f *feed) Confirm(uint64) {}

// Close stops all followers and waits for them.
func (f *feed) Close() {
	f.stop()
	f.done.Wait()
}

// Status reports the position in each shard and the mapping failures.
func (f *feed) Status() source.FeedStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := source.FeedStatus{Phase: "streaming"}
	for _, p := range slices.SortedFunc(maps.Keys(f.followers), comparePart) {
		state := f.followers[p]
		if s.Position != "" {
			s.Position += ", "
		}
		s.Position += fmt.Sprintf("shard %d: offset %d", p.shard, f.checkpoint.At[p].Offset)
		if state.since.After(s.CaughtUpAt) {
			s.CaughtUpAt = state.since
		}
		if state.since.IsZero() {
			s.Phase, s.Backlog = "reading", true
			if !state.recorded.IsZero() {
				s.Lag = max(s.Lag, time.Since(state.recorded))
			}
		}
		if state.err != nil {
			s.Err = errors.Join(s.Err, fmt.Errorf("cannot read shard %d: %w", p.shard, state.err))
		}
	}
	if s.Phase == "reading" {
		s.CaughtUpAt = time.Time{}
	}
	return f.addFailures(s)
}

func (f *feed) addFailures(s source.FeedStatus) source.FeedStatus {
	if len(f.followers) == 0 {
		s.Notes = append(s.Notes, "none of its input topics exists yet")
	}
	if n := f.checkpoint.Refused; n > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf(
			"%d events failed the mapping; topic %s has an event of type %s for each%s", n, f.mapping.topic, tabledef.ChangeRefused, f.failed.refused.reason()))
	}
	if n := f.checkpoint.MissingField; n > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf(
			"%d events were skipped because they lack a field used by where or split%s", n, f.failed.missingField.reason()))
	}
	return s
}

// reason formats the latest error as a suffix for a warning.
func (f *failureCount) reason() string {
	if f.lastErr == "" {
		return ""
	}
	return "; last error: " + f.lastErr
}
