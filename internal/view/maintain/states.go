package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

const (
	// sharedStateTimeout is how long one state may delay the other tables of the shared runner. stateTimeout applies to
	// a table's own runner.
	sharedStateTimeout = 250 * time.Millisecond
	stateTimeout       = 30 * time.Second
	// sharedBuildEvents limits the batches of builds that need the same states. While one waits for the writer, another must
	// not get further ahead than the entity runtime caches states.
	sharedBuildEvents = 2 << 10
	// maxLookups limits the streams in one lookup.
	maxLookups = 512
)

// errNoHandler is the cause while a view needs a state that only a handler can compute.
var errNoHandler = errors.New("no handler is attached, and an event has no snapshot that the view can read; start the handler")

// skipsStates reports whether the runner ignores the events that a later one in the log supersedes, so that a build loads
// each entity once.
//
// An entity with 1,000 events in 50 batches would otherwise be loaded 50 times.
func (r *runner) skipsStates(m member) bool {
	return m.Plan.WithState && !m.KeepsHistory && !m.Built && !r.caughtUp
}

// wantedStates returns the indexes of the records whose states a table needs. Without history, that is only the last one
// of each stream.
func (r *runner) wantedStates(ctx context.Context, m member, records []*rowmap.Record) ([]int, error) {
	last := map[string]int{}
	for i, e := range records {
		last[string(e.Key)] = i
	}
	var wanted []int
	for i, e := range records {
		isEntity := len(e.Key) > 0
		if isEntity && !e.IsTombstone() && (m.KeepsHistory || last[string(e.Key)] == i) {
			wanted = append(wanted, i)
		}
	}
	if r.skipsStates(m) && !m.Dirty {
		return r.withoutSuperseded(ctx, records, wanted)
	}
	return wanted, nil
}

// mapStates implements mapRecords for a view with states.
func (r *runner) mapStates(
	ctx context.Context, m member, to *rowmap.Mapper, records []*rowmap.Record, budget int,
) ([]rowmap.Change, error) {
	changes := make([]rowmap.Change, len(records))
	for i, e := range records {
		changes[i] = rowmap.Change{Key: string(e.Key), Offset: e.Offset, Recorded: e.Recorded, Tombstone: e.IsTombstone()}
		changes[i].Clear = e.IsTombstone()
	}
	wanted, err := r.wantedStates(ctx, m, records)
	if err != nil {
		return nil, err
	}
	withheld, err := r.withheldStates(ctx, m, records)
	if err != nil {
		return nil, err
	}
	r.slow = r.slow && len(wanted) == 0
	var needed []*rowmap.Record
	var targets []*rowmap.Change
	for _, i := range wanted {
		if isInSpans(withheld[changes[i].Key], changes[i].Offset) {
			to.MapState(&changes[i], records[i], nil, errErasedEvent)
			continue
		}
		needed = append(needed, records[i])
		targets = append(targets, &changes[i])
	}
	source := r.scheduler.stateSource(m)
	var mu sync.Mutex // guards to and the runner
	err = r.readStates(ctx, m, source, needed, func(i int, got statebatch.Result, origins rowmap.StateOrigins) error {
		mu.Lock()
		defer mu.Unlock()
		r.slow = r.slow || got.Took > sharedStateTimeout
		switch state, err := got.State, got.Err; {
		case errs.CodeOf(err) == errs.Gone || err == nil && state == nil:
			targets[i].Clear = true
		case err == nil:
			if err := source.record(state.Version, &origins); err != nil {
				return err
			}
			to.Merge(&origins)
			to.MapState(targets[i], needed[i], state, nil)
		// One entity with an event that its handler cannot read would otherwise stall the rows of all others.
		case isPermanent(err):
			to.MapState(targets[i], needed[i], nil, fmt.Errorf(foldFailure+"%w", err))
		default:
			return source.withoutData(err)
		}
		if source.hasHandler {
			r.reportState(m)
		}
		if to.Bytes > budget {
			return tables.ErrBatchTooLarge
		}
		return nil
	})
	return changes, err
}

// readStates passes the state after each record to deliver, concurrently. Unlike a command, it does not wait for a handler
// to attach, because the runner must remain free to apply removals.
func (r *runner) readStates(
	ctx context.Context, m member, source stateSource, records []*rowmap.Record,
	deliver func(i int, got statebatch.Result, origins rowmap.StateOrigins) error,
) error {
	mark := statebatch.Mark(r.mark)
	b := &statebatch.Batch{Window: r.window, Query: statebatch.Query{
		Kind: m.Plan.Topic, Shard: r.shard, Version: source.version, Mark: &mark,
		EveryEvent: m.KeepsHistory, InOrder: m.KeepsHistory, Follows: m.Built, Events: make([]statebatch.Event, len(records)),
	}}
	for i, e := range records {
		b.Events[i] = statebatch.Event{Key: e.Key, Revision: e.Revision, Offset: e.Offset}
		mark.Offset = max(mark.Offset, e.Offset)
	}
	b.Window.Latency = r.stateLatency
	if r.shared { // its tables have different handlers
		b.Window.Extra = 0
	}
	defer func() { r.window = b.Window }()

	if !source.fromEvents || !source.hasHandler {
		b.Timeout = r.stateTimeout()
		b.Snapshot = func(ctx context.Context, i int) (*event.State, error) { return r.snapshotAt(ctx, records[i], source) }
		b.Deliver = func(i int, got statebatch.Result) error {
			return deliver(i, got, rowmap.StateOrigins{LackedHandler: source.fromEvents})
		}
		return r.o.States.Read(ctx, b)
	}
	last := map[string]int{}
	for i, e := range records {
		last[string(e.Key)] = i
	}
	origins := make([]rowmap.StateOrigins, len(records))
	b.Deliver = func(i int, got statebatch.Result) error { return deliver(i, got, origins[i]) }
	return b.Compute(ctx, func(ctx context.Context, i int) (*event.State, error) {
		return r.stateFromEvents(ctx, records[i], last[string(records[i].Key)] == i, source, &origins[i])
	})
}

// withoutSuperseded returns those of the wanted records that are the newest of their streams.
func (r *runner) withoutSuperseded(ctx context.Context, records []*rowmap.Record, wanted []int) (newest []int, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for some := range slices.Chunk(wanted, maxLookups) {
		lookups := make([]*event.Lookup, len(some))
		for n, i := range some {
			lookups[n] = &event.Lookup{Topic: records[i].Topic, Key: records[i].Key}
		}
		if err := r.log.Lookup(ctx, lookups); err != nil {
			return nil, err
		}
		for n, i := range some {
			if lookups[n].Head <= records[i].Revision {
				newest = append(newest, i)
			}
		}
	}
	return newest, nil
}

// stateFromEvents returns an entity's state after an event, and records in origins what the fold of all events has
// revealed. isLast is set for the last state that a batch needs of the stream.
func (r *runner) stateFromEvents(
	ctx context.Context, e *rowmap.Record, isLast bool, source stateSource, origins *rowmap.StateOrigins,
) (*event.State, error) {
	deadline := time.Now().Add(r.stateTimeout())
	foldCtx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var state *event.State
	var stale bool
	var err error
	if isLast {
		state, stale, err = r.o.States.Fold(foldCtx, string(e.Topic), string(e.Key), e.Revision, *source.version)
	} else { // a fold of all events for each state would take quadratic time, and this read verifies the snapshot it uses
		state, err = r.o.States.After(foldCtx, string(e.Topic), string(e.Key), e.Revision, nil, source.version)
	}
	tooLong := !r.shared && time.Until(deadline) < stateTimeout/4 // each hop gives up a little earlier
	// If retention has deleted the first events of an entity, or its fold always times out, only its snapshot has the
	// state. The rebuild would otherwise replace a usable row with an error, or never end.
	if err != nil && (isPermanent(err) || tooLong) {
		origins.LackedHistory = true
		return r.stateFromSnapshot(ctx, e, source)
	}
	if stale { // this fold has its own time limit
		checkCtx, cancel := context.WithTimeout(ctx, r.stateTimeout())
		defer cancel()
		at := entity.EntityRevision{Key: string(e.Key), Revision: e.Revision}
		origins.ConvertedSnapshots, err = r.o.States.IsDueToConversion(checkCtx, string(e.Topic), at, *source.version)
		origins.StaleSnapshots = !origins.ConvertedSnapshots
		if err != nil && isPermanent(err) { // a conversion that fails explains nothing, and the state is still right
			return state, nil
		}
	}
	return state, err
}

func (r *runner) stateTimeout() time.Duration {
	if r.shared {
		return sharedStateTimeout
	}
	return stateTimeout
}

// stateFromSnapshot returns the snapshot of an event, or has a handler continue from an earlier one.
func (r *runner) stateFromSnapshot(ctx context.Context, e *rowmap.Record, source stateSource) (*event.State, error) {
	ctx, cancel := context.WithTimeout(ctx, r.stateTimeout())
	defer cancel()
	snapshot, err := r.snapshotAt(ctx, e, source)
	if err != nil {
		return nil, err
	}
	return r.o.States.After(ctx, string(e.Topic), string(e.Key), e.Revision, snapshot, source.version)
}

// snapshotAt returns the snapshot of an event, or nil. It fails if the state needs a handler, and none is attached.
func (r *runner) snapshotAt(ctx context.Context, e *rowmap.Record, source stateSource) (*event.State, error) {
	loaded, err := r.log.Load(ctx, event.LoadSpec{Topic: e.Topic, Key: e.Key, MaxRevision: e.Revision, SnapshotOnly: true})
	if err != nil {
		return nil, err
	}
	hasSnapshot := loaded.Snapshot != nil && loaded.Snapshot.Version >= source.minVersion
	if !hasSnapshot && !source.hasHandler {
		return nil, errNoHandler
	}
	return loaded.Snapshot, nil
}

// isPermanent reports whether the failure to compute a state is due to the entity, so that waiting would not help.
func isPermanent(err error) bool {
	switch e := errs.As(err); e.Code {
	case errs.Trimmed, errs.NotFound, errs.Invalid, errs.Rejected, errs.TooLarge:
		return true
	case errs.Unavailable:
		reason := e.Details["reason"]
		return reason == entity.ReasonUnreadable || reason == "circuit_breaker" // for a state, the entity's quarantine
	case errs.Internal:
		return e.Details["reason"] != "" // a failure of the handler, not of this node
	}
	return false
}
