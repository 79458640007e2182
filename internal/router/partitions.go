package router

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// multiReader reads the shards of a partitioned topic concurrently. Each has a goroutine that waits for its batch to be
// consumed before it reads the next, so memory is bounded by one batch per shard and a slow shard does not delay the
// others.
//
// Every batch comes from one shard, but its position covers all of them. Nothing is therefore returned until every
// shard has reported its starting position.
type multiReader struct {
	spec    event.ReadSpec
	parts   []*shardReader // sorted by shard number
	stop    context.CancelFunc
	tasks   sync.WaitGroup
	results chan *shardReader // shards with a new result; never full

	started   bool           // every shard has reported its starting position
	ready     []*shardReader // shards with a batch, in arrival order
	current   *shardReader   // the shard whose batch the caller holds
	remaining uint64         // events remaining until the limit
	ended     bool           // the read has ended
	others    position.List  // buffer for otherPositions
}

// shardReader is the read of one shard.
type shardReader struct {
	shard  uint32
	log    *Shard
	reader event.Reader
	next   chan struct{} // requests the next batch

	batch event.Batch
	err   error

	at       position.Position // the position returned to the caller so far
	live     bool              // the shard has caught up
	done     bool              // the shard has no more batches
	pending  bool              // batch has content that was not returned yet
	recorded int64             // recorded time of the batch's first event
	reached  position.Position // the position at the end of the batch
}

// readAll starts a read of several shards.
func (r *Router) readAll(ctx context.Context, shards []uint32, spec event.ReadSpec) (event.Reader, error) {
	ctx, stop := context.WithCancel(ctx)
	all := &multiReader{spec: spec, stop: stop, remaining: spec.Limit, results: make(chan *shardReader, len(shards))}
	for _, number := range shards {
		s, err := r.Shard(number)
		if err != nil {
			stop()
			return nil, err
		}
		all.parts = append(all.parts, &shardReader{shard: number, log: s, next: make(chan struct{}, 1)})
	}
	slices.SortFunc(all.parts, func(a, b *shardReader) int { return cmp.Compare(a.shard, b.shard) })
	if err := all.open(ctx); err != nil {
		all.Close()
		return nil, err
	}
	for _, p := range all.parts {
		all.tasks.Go(func() { p.run(ctx, all.results) })
		p.next <- struct{}{}
	}
	return all, nil
}

// open starts the reads concurrently, since each asks its shard's leader for the commit index.
func (r *multiReader) open(ctx context.Context) error {
	where := &lockedPredicate{Predicate: r.spec.Where}
	failed := make([]error, len(r.parts))
	var opening sync.WaitGroup
	for i, p := range r.parts {
		spec := r.spec
		spec.ReportEnd = !spec.Backwards // get each shard's position even if it has no events
		if spec.From.Kind == event.AtPosition {
			spec.From.Position, _ = r.spec.From.FullPosition().In(p.shard)
			spec.From.Others = nil
		}
		if spec.Where != nil {
			spec.Where = &cancelablePredicate{Predicate: where, ctx: ctx}
		}
		opening.Go(func() { p.reader, failed[i] = p.log.Read(ctx, spec) })
	}
	opening.Wait()
	return errors.Join(failed...)
}

// run reads the next batch whenever one is requested.
func (p *shardReader) run(ctx context.Context, got chan<- *shardReader) {
	for first := true; ; first = false {
		select {
		case <-p.next:
		case <-ctx.Done():
			return
		}
		p.batch, p.err = p.reader.Next(ctx)
		if first {
			p.findStart(ctx)
		}
		got <- p
		if p.err != nil {
			return
		}
	}
}

// findStart determines the read's starting position: just before its first event or, without events, the position that
// it reached.
func (p *shardReader) findStart(ctx context.Context) {
	switch {
	case p.err == io.EOF: // a backward read without events
		_, at, err := p.log.Head(ctx, nil, nil)
		if p.at = at; err != nil {
			p.err = err
		}
		p.at.Offset = 0
		return
	case p.err != nil:
		return
	}
	if p.at = p.batch.Position; len(p.batch.Events) == 0 {
		return
	}
	v, err := viewEvent(p.batch.Events[0])
	if p.err = err; err != nil {
		return
	}
	if p.at.Offset = v.Offset; p.batch.Position.Offset >= v.Offset { // a forward read
		p.at.Offset--
	}
}

// viewEvent returns a view of an encoded gesta.v1.RecordedEvent.
func viewEvent(recorded []byte) (v eventwire.View, err error) {
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		return v, errs.New(errs.Corrupt, "cannot decode stored event: %w", err)
	}
	return v, nil
}

// Next returns the next batch from any shard or, when ordering by recorded time, from the shard with the next event.
func (r *multiReader) Next(ctx context.Context) (event.Batch, error) {
	r.requestNext()
	for !r.ended {
		p, err := r.nextShard(ctx)
		if err != nil {
			return event.Batch{}, err
		}
		if p == nil {
			r.ended = true
			break
		}
		if b, ok, err := r.emit(p); ok || err != nil {
			return b, err
		}
		r.requestNext()
	}
	return event.Batch{}, io.EOF
}

// requestNext asks the shard whose batch has been consumed for its next one.
func (r *multiReader) requestNext() {
	if p := r.current; p != nil && !p.pending && !p.done && !r.ended {
		p.next <- struct{}{}
	}
	r.current = nil
}

// nextShard returns the shard whose batch is next, or nil if all are finished.
func (r *multiReader) nextShard(ctx context.Context) (*shardReader, error) {
	if r.spec.Order == event.ByRecorded || !r.started {
		if err := r.waitAll(ctx); err != nil {
			return nil, err
		}
	}
	r.started = true
	if r.spec.Order == event.ByRecorded {
		return r.earliest(), nil
	}
	for len(r.ready) == 0 {
		if !slices.ContainsFunc(r.parts, func(p *shardReader) bool { return !p.done }) {
			return nil, nil
		}
		if err := r.wait(ctx); err != nil {
			return nil, err
		}
	}
	p := r.ready[0]
	r.ready = slices.Delete(r.ready, 0, 1)
	return p, nil
}

// waitAll waits until every shard has a batch or is finished.
func (r *multiReader) waitAll(ctx context.Context) error {
	for slices.ContainsFunc(r.parts, func(p *shardReader) bool { return !p.pending && !p.done }) {
		if err := r.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// wait waits for the next result from any shard.
func (r *multiReader) wait(ctx context.Context) error {
	select {
	case p := <-r.results:
		return r.receive(p)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// receive records a shard's result.
func (r *multiReader) receive(p *shardReader) error {
	switch {
	case p.err == io.EOF:
		p.done = true
		return nil
	case p.err != nil:
		return p.err
	}
	p.reached = p.batch.Position
	if err := p.updateRecorded(); err != nil {
		return err
	}
	if p.pending = true; r.spec.Order == event.ByShard {
		r.ready = append(r.ready, p)
	}
	return nil
}

// updateRecorded records the time of the batch's first event.
func (p *shardReader) updateRecorded() error {
	if len(p.batch.Events) == 0 {
		return nil
	}
	v, err := viewEvent(p.batch.Events[0])
	p.recorded = v.Recorded
	return err
}

// earliest returns the shard whose next event was recorded first, or last in a backward read. A batch without events
// takes precedence, since it only reports a filter's progress.
func (r *multiReader) earliest() (best *shardReader) {
	for _, p := range r.parts {
		switch {
		case !p.pending:
		case len(p.batch.Events) == 0:
			return p
		case best == nil || r.before(p, best):
			best = p
		}
	}
	return best
}

// before reports whether the next event of a precedes that of b.
func (r *multiReader) before(a, b *shardReader) bool {
	order := cmp.Or(cmp.Compare(a.recorded, b.recorded), cmp.Compare(a.shard, b.shard))
	if r.spec.Backwards {
		return order > 0
	}
	return order < 0
}

// emit builds the caller's batch from a shard's. ok is false if there is nothing to report.
func (r *multiReader) emit(p *shardReader) (b event.Batch, ok bool, err error) {
	r.current = p
	b, p.pending = p.batch, false
	if r.spec.Order == event.ByRecorded {
		if b.Events, err = r.leadingEvents(p); err != nil {
			return b, false, err
		}
	}
	if r.spec.Limit > 0 && uint64(len(b.Events)) >= r.remaining {
		b.Events, r.ended = b.Events[:r.remaining], true
		p.pending = len(b.Events) < len(p.batch.Events)
	}
	if r.remaining -= min(r.remaining, uint64(len(b.Events))); p.pending {
		if p.at, err = r.after(b.Events[len(b.Events)-1], p.reached); err != nil {
			return b, false, err
		}
		p.batch.Events, p.batch.ResolvedOffset = p.batch.Events[len(b.Events):], 0
		p.batch.Unmigrated = event.Unmigrated{}
		if err := p.updateRecorded(); err != nil {
			return b, false, err
		}
	} else {
		p.at = p.reached
	}
	if b.Live {
		p.live, p.done = true, !r.spec.Follow
	}
	// Report Live only once, when the last shard has caught up.
	b.Live = b.Live && (r.spec.Follow || r.spec.ReportEnd) &&
		!slices.ContainsFunc(r.parts, func(p *shardReader) bool { return !p.live })
	b.Position, b.Others = p.at, r.otherPositions(p)
	return b, len(b.Events) > 0 || b.Unmigrated.Events > 0 || b.Live || !p.batch.Live, nil
}

// leadingEvents returns the events of a shard that precede those of all other shards.
func (r *multiReader) leadingEvents(p *shardReader) ([][]byte, error) {
	var runnerUp *shardReader
	for _, o := range r.parts {
		if o != p && o.pending && (runnerUp == nil || r.before(o, runnerUp)) {
			runnerUp = o
		}
	}
	events := p.batch.Events
	if runnerUp == nil || len(events) == 0 {
		return events, nil
	}
	next := shardReader{shard: p.shard}
	for i, e := range events {
		v, err := viewEvent(e)
		if err != nil {
			return nil, err
		}
		if next.recorded = v.Recorded; !r.before(&next, runnerUp) {
			p.pending = true
			return events[:i], nil
		}
	}
	return events, nil
}

// after returns the position at which a read resumes without repeating the given event.
func (r *multiReader) after(recorded []byte, at position.Position) (position.Position, error) {
	v, err := viewEvent(recorded)
	if at.Offset = v.Offset; r.spec.Backwards {
		at.Offset--
	}
	return at, err
}

// otherPositions returns the read's positions in all shards except one.
func (r *multiReader) otherPositions(but *shardReader) position.List {
	r.others = r.others[:0]
	for _, p := range r.parts {
		if p != but {
			r.others = append(r.others, p.at)
		}
	}
	return r.others
}

// Close stops the reads.
func (r *multiReader) Close() {
	r.stop()
	r.tasks.Wait()
	for _, p := range r.parts {
		if p.reader != nil {
			p.reader.Close()
		}
	}
}
