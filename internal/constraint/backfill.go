package constraint

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// The entities of a page are folded and recorded concurrently. Its size doubles after a page that took less than
	// pageDuration, and otherwise halves. A handler that needs 0.25 s for each of 128 entities would time out.
	minPageSize  = 1
	maxPageSize  = 128
	pageDuration = time.Second
	// maxFailed is the number of failed entities at which a pass waits for a correction.
	maxFailed = 100
	// maxExpedited limits the keys that are remembered as recorded out of order.
	maxExpedited = 10_000
	// saveInterval limits the work that a new leader repeats.
	saveInterval = 5 * time.Second
	// A busy handler is called again, and duplicates are looked up again, at intervals between these limits.
	minRetryInterval = 50 * time.Millisecond
	maxRetryInterval = 5 * time.Second
	// stepTimeout allows for entities with long histories.
	stepTimeout = 5 * time.Minute
)

// backfill records the values of a topic's existing entities during one term; see the package comment.
type backfill struct {
	*Leader
	service *Service
	topic   string
	urgent  chan string // keys whose commands wait for the backfill

	recording, searching *background.Job

	// Only run uses these fields.
	saved    checkpoint
	savedAt  time.Time
	fenced   uint64 // a resource version that the log records
	pageSize int    // of the next page, if it is at least minPageSize

	mu         sync.Mutex
	history    uint64 // of the log; 0 until the checkpoint is loaded
	progress   checkpoint
	expedited  map[string]bool       // the keys that this pass has checked out of order
	duplicates map[string]duplicates // by constraint.prefix
}

// run keeps the topic's recorded values complete until ctx is done.
func (b *backfill) run(ctx context.Context) {
	poll := retry.Backoff{Min: minRetryInterval, Max: maxRetryInterval}
	var urgent []string
	var hadHandler bool
	for ctx.Err() == nil {
		_, _, resourcesChanged := b.service.store.Resources(resource.KindUnique)
		handlersChanged := b.States.Changed()
		for range len(b.urgent) {
			urgent = append(urgent, <-b.urgent)
		}
		// A start applies its constraint just before its handler attaches. The failure in between must not count as a stall
		// for as long as the first page takes.
		hasHandler := b.States.Basis(b.topic) != ""
		if hasHandler && !hadHandler {
			b.recording.Idle()
		}
		hadHandler = hasHandler
		var more, violated bool
		recordErr := b.recording.Do(ctx, func() (err error) {
			more, err = b.step(ctx, urgent)
			return err
		})
		urgent = nil
		if more {
			b.searching.Idle() // until the pass ends
			poll.Reset()
			continue
		}
		searchErr := b.searching.Do(ctx, func() (err error) {
			violated, err = b.isViolated(ctx)
			b.saveResolved(ctx)
			return err
		})
		var again <-chan time.Time
		switch {
		case recordErr != nil:
			again = time.After(b.recording.NextDelay())
		case searchErr != nil:
			again = time.After(b.searching.NextDelay())
		case violated:
			again = time.After(poll.Next())
		}
		select {
		case key := <-b.urgent:
			urgent = append(urgent, key)
		case <-again:
		case <-resourcesChanged:
		case <-handlersChanged:
		case <-ctx.Done():
		}
	}
}

// target returns the topic's constraints, and the progress toward them. loaded is false until the checkpoint is known.
func (b *backfill) target() (set *Set, c checkpoint, loaded bool) {
	if b.Stores(b.topic) {
		set = b.service.Of(b.topic)
	}
	basis := ""
	if set != nil {
		basis = b.States.Basis(b.topic)
	}
	usesInt64Text := set.mayUseInt64Text() && b.States.HasInt64Text(b.topic)
	b.mu.Lock()
	defer b.mu.Unlock()
	if basis != "" {
		basis += fmt.Sprintf(", history %x", b.history)
		if usesInt64Text {
			basis += int64TextSuffix
		}
	}
	return set, b.progress.toward(set, basis), b.history != 0
}

// step records the urgent entities and the next page, or retries the failed ones. It reports whether to continue at once.
func (b *backfill) step(ctx context.Context, urgent []string) (more bool, err error) {
	defer errs.Recover(&err)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	set, c, loaded := b.target()
	if !loaded {
		err = b.load(ctx)
		return err == nil, err
	}
	if err := b.publish(ctx, c); err != nil || c.isComplete() {
		return false, err
	}
	if set != nil && b.fenced < set.change {
		if err := b.AwaitFence(ctx, set.change); err != nil {
			return false, err
		}
		b.fenced = set.change
	}
	if err := b.recordUrgent(ctx, set, urgent); err != nil {
		return false, err
	}
	var cause error
	if c.AtEnd || len(c.Failed) >= maxFailed {
		var failed failures
		failed, err = b.recordKeys(ctx, set, c.Failed)
		c.Failed, cause = failed.keys, failed.cause
	} else {
		err = b.recordPage(ctx, set, &c)
	}
	if err != nil {
		return false, err
	}
	if c.isComplete() {
		c.Built = set.versions()
	}
	err = cmp.Or(b.publish(ctx, c), cause)
	return err == nil, err
}

// load reads the checkpoint. The resources must be at least as new, or the backfill would undo a newer one.
func (b *backfill) load(ctx context.Context) error {
	if err := b.service.store.Refresh(ctx); err != nil {
		return err
	}
	c, history, err := loadCheckpoint(ctx, b.Log, b.topic)
	if err != nil {
		return err
	}
	b.saved = c
	b.mu.Lock()
	defer b.mu.Unlock()
	b.progress = c
	b.history = history
	b.expedited = map[string]bool{}
	b.duplicates = map[string]duplicates{}
	for prefix, at := range c.Resolved {
		b.duplicates[prefix] = duplicates{from: event.Point{Kind: event.AtPosition, Position: at}, resolvedUpTo: at}
	}
	return nil
}

// publish makes c the current progress. It first stores c at the start and the end of a pass, and periodically.
func (b *backfill) publish(ctx context.Context, c checkpoint) error {
	isNewPass := c.Set != b.saved.Set || c.Basis != b.saved.Basis
	isDue := isNewPass || c.AtEnd || time.Since(b.savedAt) >= saveInterval
	if isDue && !reflect.DeepEqual(c, b.saved) {
		if err := c.save(ctx, b.Log, b.topic); err != nil {
			return err
		}
		b.saved = c
		b.savedAt = time.Now()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.progress = c
	if isNewPass || len(b.expedited) >= maxExpedited {
		clear(b.expedited)
	}
	return nil
}

// covers reports whether the backfill has checked an entity for a set. b may be nil.
func (b *backfill) covers(set *Set, key []byte) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &b.progress
	return c.Set == set.identity() && (c.AtEnd || string(key) <= c.After || b.expedited[string(key)])
}

// expedite requests that an entity is recorded next. It does not block, since the command will repeat a request that is
// dropped. b may be nil.
func (b *backfill) expedite(key string) {
	if b == nil {
		return
	}
	select {
	case b.urgent <- key:
	default:
	}
}

// recordUrgent records entities out of order. The pass reports those that fail when it reaches them.
func (b *backfill) recordUrgent(ctx context.Context, set *Set, keys []string) error {
	if _, err := b.recordKeys(ctx, set, keys); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, key := range keys {
		b.expedited[key] = true
	}
	return nil
}

// recordPage records the next entities, and advances c.
func (b *backfill) recordPage(ctx context.Context, set *Set, c *checkpoint) error {
	if c.After == "" { // a new pass may have a slower handler
		b.pageSize = 0
	}
	size := max(b.pageSize, minPageSize)
	page, more, err := b.Log.Streams([]byte(b.topic), nil, []byte(c.After), true, size) // every entity has a key
	if err != nil {
		return err
	}
	began := time.Now()
	failed, err := b.recordAll(ctx, set, page)
	b.pageSize = size / 2
	if err == nil && time.Since(began) < pageDuration {
		b.pageSize = min(2*size, maxPageSize)
	}
	c.Failed = append(slices.Clip(c.Failed), failed.keys...)
	c.Checked += uint64(len(page))
	c.AtEnd = !more || len(page) == 0
	c.After = ""
	if !c.AtEnd {
		c.After = string(page[len(page)-1].Key)
	}
	return err
}

// failures lists entities whose values cannot be computed, and the cause for the first.
type failures struct {
	keys  []string
	cause error
}

// recordKeys records entities at their current revisions.
func (b *backfill) recordKeys(ctx context.Context, set *Set, keys []string) (failures, error) {
	var streams []event.StreamHead
	for _, key := range keys {
		head, _, err := b.Log.Head(ctx, []byte(b.topic), []byte(key))
		if err != nil {
			return failures{}, err
		}
		if head.Revision > 0 {
			streams = append(streams, event.StreamHead{Key: []byte(key), Head: head})
		}
	}
	return b.recordAll(ctx, set, streams)
}

// recordAll records entities concurrently. The error is one that does not depend on a particular entity.
func (b *backfill) recordAll(ctx context.Context, set *Set, streams []event.StreamHead) (failed failures, err error) {
	if len(streams) > 0 && set != nil && b.States.Basis(b.topic) == "" {
		return failed, errs.New(errs.Unavailable, "no handler for %s is attached to compute the states; start one", b.topic)
	}
	results := make([]error, len(streams))
	var group sync.WaitGroup
	for i, stream := range streams {
		group.Go(func() {
			defer errs.Recover(&results[i])
			results[i] = b.record(ctx, set, stream)
			b.recording.Advance()
		})
	}
	group.Wait()
	for i, err := range results {
		switch errs.CodeOf(err) {
		case "", errs.Gone: // a deleted entity has no values
		case errs.Invalid, errs.Internal, errs.Trimmed, errs.TooLarge:
			failed.keys = append(failed.keys, string(streams[i].Key))
			failed.cause = cmp.Or(failed.cause, err)
		default:
			return failed, err
		}
	}
	return failed, nil
}

// record records the values of an entity at a revision, unless a command has recorded newer ones. Without a set, it
// releases them.
func (b *backfill) record(ctx context.Context, set *Set, stream event.StreamHead) (err error) {
	guard := event.Append{Topic: []byte(b.topic), Key: stream.Key, Claims: &event.Claims{}}
	if set != nil {
		guard.Expect = event.Expect{Kind: event.Exact, Revision: stream.Revision}
		state, err := b.stateOf(ctx, string(stream.Key), stream.Revision)
		if err == nil {
			guard.Claims, err = set.Claims(stream.Key, &state.Payload)
		}
		if err != nil {
			return b.unlessChanged(ctx, stream, err)
		}
	}
	_, err = b.Log.Append(ctx, &event.Commit{Guards: []event.Append{guard}})
	if errs.CodeOf(err) == errs.Conflict && !event.IsConstraintsChanged(err) {
		return nil
	}
	return err
}

// stateOf returns an entity's state. It waits while the kind's queue is full, because that may be shorter than a page.
func (b *backfill) stateOf(ctx context.Context, key string, revision uint64) (*event.State, error) {
	backoff := retry.Backoff{Min: minRetryInterval, Max: maxRetryInterval}
	for {
		state, err := b.States.State(ctx, b.topic, key, revision)
		if err == nil {
			return state, nil
		}
		if e := errs.As(err); e.Code != errs.Busy || backoff.Wait(ctx) != nil {
			cause := sensitive.Mark(sensitive.Event(b.topic, key, revision), string(e.Code), e.Message)
			return nil, errs.New(e.Code, "cannot compute the state of an entity: %s", cause)
		}
	}
}

// unlessChanged returns failure, or nil if the entity has newer events, such as the tombstone of an erasure.
func (b *backfill) unlessChanged(ctx context.Context, stream event.StreamHead, failure error) error {
	head, _, err := b.Log.Head(ctx, []byte(b.topic), stream.Key)
	if err != nil || head.Revision != stream.Revision {
		return err
	}
	return failure
}
