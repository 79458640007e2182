package entity

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// With Config.Refold, views and constraints are valid for one Deployment.FoldID, and every handler that attaches gets a
// new one. A FoldChecker lets a handler keep the ID of its predecessor, if it computes the same sample of states.
//
// The predecessor is gone by then, so its sample is taken while it runs, and follows the log. A handler serves commands
// and views while it is checked. That is safe because an ID is replaced, and never used again, unless the check succeeds.

const (
	// sampleInterval is the minimum time between two updates of the samples. After an expensive update, the pause is
	// samplePauseFactor times its duration, so that the samples of long histories do not occupy the handler.
	sampleInterval    = 200 * time.Millisecond
	samplePauseFactor = 10
	// foldsFile is the name of the savedFolds in the cache.
	foldsFile = "folds"
)

// SampleLimits determines which topics have a sample, and its size.
type SampleLimits struct {
	// RefoldedEvents is the number of events up to which a topic has no sample, because a rebuild is quick and certain.
	RefoldedEvents uint64
	// States is the size of a sample. It is exceeded if the topic has more event types.
	States int
}

// DefaultSampleLimits returns the limits of gesta dev.
func DefaultSampleLimits() SampleLimits { return SampleLimits{RefoldedEvents: 5000, States: 256} }

// TopicStatus describes the topic of a kind.
type TopicStatus struct {
	Events uint64
	// End has the end of each of its shards.
	End position.List
	// Removals increases when events are deleted from those shards.
	Removals uint64
	// Migrations is the fingerprint of its schema migrations.
	Migrations uint64
}

// FoldVerdict is the result of a handler's check. All but FoldUnchanged invalidate the kind's views and constraints.
type FoldVerdict int

// The verdicts.
const (
	FoldUnchanged    FoldVerdict = iota
	FoldChanged                  // a sampled state differs
	FoldTypesChanged             // the declared types or the migrations differ
	FoldUnknown                  // there is no earlier sample, or it lacks a stored event type
	FoldFailed                   // a sampled state cannot be computed
	FoldNotSampled               // the topic is small, or the handler cannot be sampled
)

// FoldCheckOptions holds the dependencies of a FoldChecker.
type FoldCheckOptions struct {
	Limits SampleLimits
	Read   logscan.ReadFunc
	Topic  func(ctx context.Context, kind string) (TopicStatus, error)
	Cache  *localcache.Cache
	// Report receives each verdict, with the size of the sample, before it takes effect.
	Report func(kind string, verdict FoldVerdict, states int)
}

// FoldChecker decides whether the fold of a kind has changed when a handler takes over. It serves one Dispatcher.
type FoldChecker struct {
	o    FoldCheckOptions
	d    *Dispatcher
	wake chan struct{}

	mu       sync.Mutex
	queue    []takeover // oldest first; the first is removed when its check has ended
	onUpdate []func()   // called after the next update of the samples
	checked  map[string]checkedFold

	// Only run uses these fields while handlers can attach.
	saved   savedFolds
	samples map[string]*liveSample
}

// takeover is a handler that has begun to serve a kind, because it has attached or its successor has left.
type takeover struct {
	binding    *binding
	lastAttach uint64 // see Deployment
}

// checkedFold is the fold ID of the last takeover that has been checked.
type checkedFold struct{ lastAttach, id uint64 }

// liveSample is the sample of the handler that serves a kind.
type liveSample struct {
	takeover
	foldSample // zero until the topic is large enough
	// removals and migrations are those of the TopicStatus for which the sample was begun.
	removals, migrations uint64
}

// savedFolds is the content of foldsFile.
type savedFolds struct {
	Run   uint64                `json:"run"`
	Kinds map[string]foldRecord `json:"kinds"`
}

// foldRecord describes the fold that has computed a kind's tables and claims. It has no keys and no hashes of single
// states, so an erasure need not reach it.
type foldRecord struct {
	ID uint64 `json:"id"`
	// Types is the result of typesHash.
	Types uint64 `json:"types"`
	// Digest is that of the sample of the events up to End. End is nil if there is no sample.
	End    position.List `json:"end"`
	Digest uint64        `json:"digest"`
}

// NewFoldChecker returns a checker for Config.FoldChecker.
func NewFoldChecker(o FoldCheckOptions) *FoldChecker {
	return &FoldChecker{o: o, wake: make(chan struct{}, 1), checked: map[string]checkedFold{}, samples: map[string]*liveSample{}}
}

// Load reads the samples of the previous run. It must be called before a handler attaches. run must increase by one
// whenever any release opens the data directory, in any mode.
func (c *FoldChecker) Load(run uint64) {
	// An older file proves nothing. Suppose that run 1 saves the sample of fold A, that run 2 writes rows with fold B and
	// crashes, and that the edit is then undone. In run 3, the sample matches, but those rows are wrong.
	if !c.o.Cache.Load(foldsFile, &c.saved) || c.saved.Run+1 != run {
		c.saved.Kinds = map[string]foldRecord{}
	}
	c.saved.Run = run
}

// Save stores the samples for the next run. It must be called after Dispatcher.Close.
func (c *FoldChecker) Save() {
	for _, unchecked := range c.queue {
		delete(c.saved.Kinds, unchecked.binding.conf.Name)
	}
	c.o.Cache.Store(foldsFile, c.saved)
}

// enqueue schedules a check. It does not block.
func (c *FoldChecker) enqueue(t takeover) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, t)
	c.wakeUp()
}

// afterUpdate calls f once the samples include the events that are stored now. It does not block.
func (c *FoldChecker) afterUpdate(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onUpdate = append(c.onUpdate, f)
	c.wakeUp()
}

func (c *FoldChecker) wakeUp() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// lastChecked returns the result of a kind's last check.
func (c *FoldChecker) lastChecked(kind string) checkedFold {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.checked[kind]
}

// run checks handlers and updates their samples until ctx is done.
func (c *FoldChecker) run(ctx context.Context) {
	for pause := sampleInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		case <-time.After(pause):
		}
		c.mu.Lock()
		queue, callbacks := c.queue, c.onUpdate
		c.onUpdate = nil
		c.mu.Unlock()

		for _, t := range queue {
			c.check(ctx, t)
		}
		began := time.Now()
		for kind, s := range c.samples {
			c.update(ctx, kind, s)
		}
		pause = max(sampleInterval, samplePauseFactor*time.Since(began))
		for _, f := range callbacks {
			f()
		}
	}
}

// check determines the fold ID of the first takeover in the queue, and publishes it.
func (c *FoldChecker) check(ctx context.Context, t takeover) {
	kind := t.binding.conf.Name
	s := &liveSample{takeover: t}
	c.samples[kind] = s
	// The code behind an HTTP handler can change while it is attached, and a FoldsOnce handler cannot replay events.
	canSample := askLoop(c.d, func(*Core) bool { return !t.binding.alwaysStateless && !t.binding.foldsOnce })
	if !canSample {
		delete(c.samples, kind)
	}

	// When the workers of one application stop in turn, each takes over briefly. It may leave too soon for another check.
	earlier := c.saved.Kinds[kind]
	if isChecked := earlier.ID != 0 && t.binding.foldID == earlier.ID; !isChecked {
		record, verdict := foldRecord{}, FoldNotSampled
		if canSample {
			record, verdict = c.compare(ctx, s, earlier)
		}
		record.ID = earlier.ID
		if verdict != FoldUnchanged {
			record.ID = c.d.newFoldID(t.lastAttach)
		}
		if verdict == FoldFailed {
			delete(c.samples, kind)
		}
		c.saved.Kinds[kind] = record
		t.binding.foldID = record.ID
		c.o.Report(kind, verdict, len(s.hashes))
	}

	c.mu.Lock()
	c.queue = c.queue[1:]
	c.checked[kind] = checkedFold{t.lastAttach, t.binding.foldID}
	c.mu.Unlock()
	c.d.runOnLoop(func(core *Core) { core.directory.publish(core.now, func(*fleets) {}) }) // see DeploymentChanged
}

// compare takes the first sample of a handler. It returns its record without an ID, and how it relates to an earlier one.
func (c *FoldChecker) compare(ctx context.Context, s *liveSample, earlier foldRecord) (foldRecord, FoldVerdict) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	topic, err := c.o.Topic(ctx, s.binding.conf.Name)
	if err != nil {
		return foldRecord{}, FoldFailed
	}
	if topic.Events <= c.o.Limits.RefoldedEvents {
		return foldRecord{}, FoldNotSampled
	}
	c.begin(s, topic)
	record := foldRecord{Types: typesHash(s.binding, topic), End: topic.End}

	verdict := FoldUnchanged
	switch {
	case earlier.End == nil:
		verdict = FoldUnknown
	case earlier.Types != record.Types:
		verdict = FoldTypesChanged
	default:
		digest, err := s.advance(ctx, earlier.End)
		if err != nil {
			return foldRecord{}, FoldFailed
		}
		if digest != earlier.Digest {
			verdict = FoldChanged
		}
	}

	comparedTypes := len(s.newest)
	if record.Digest, err = s.advance(ctx, topic.End); err != nil {
		return foldRecord{}, FoldFailed
	}
	// Suppose that the first Refunded event was stored just before the handler was killed. A table may have its state, but
	// the sample does not, so it would miss an edit of that case of the fold.
	if verdict == FoldUnchanged && len(s.newest) > comparedTypes {
		verdict = FoldUnknown
	}
	return record, verdict
}

// update extends the sample of a kind's handler to the end of the log, and records it.
func (c *FoldChecker) update(ctx context.Context, kind string, s *liveSample) {
	if c.d.core.directory.fleet(kind).LastAttach != s.lastAttach {
		delete(c.samples, kind)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	topic, err := c.o.Topic(ctx, kind)
	if err != nil || topic.Events <= c.o.Limits.RefoldedEvents {
		return
	}
	record := c.saved.Kinds[kind]
	if s.hashes == nil || s.removals != topic.Removals || s.migrations != topic.Migrations {
		c.begin(s, topic)
	} else if slices.Equal(record.End, topic.End) {
		return
	}
	switch digest, err := s.advance(ctx, topic.End); {
	case err == nil:
		c.saved.Kinds[kind] = foldRecord{record.ID, typesHash(s.binding, topic), topic.End, digest}
	case endsAudit(err): // the handler has left or is paused, and the record still describes it
	case c.hasNewRemovals(ctx, s): // a sampled entity may have just been erased; the next update selects the states again
	default: // another attempt would only repeat the exception in the application's log
		c.saved.Kinds[kind] = foldRecord{ID: record.ID}
		delete(c.samples, kind)
	}
}

// hasNewRemovals reports whether events have been deleted since a sample was begun.
func (c *FoldChecker) hasNewRemovals(ctx context.Context, s *liveSample) bool {
	topic, err := c.o.Topic(ctx, s.binding.conf.Name)
	return err == nil && topic.Removals != s.removals
}

// begin replaces a sample with an empty one.
func (c *FoldChecker) begin(s *liveSample, topic TopicStatus) {
	s.removals, s.migrations = topic.Removals, topic.Migrations
	s.foldSample = foldSample{
		d: c.d, handler: s.binding, read: c.o.Read, size: c.o.Limits.States, newest: map[eventVersion]*sampledEvent{},
	}
}

// typesHash identifies the declarations and migrations on which a handler's states depend. Commands are not among them.
func typesHash(b *binding, topic TopicStatus) uint64 {
	p := b.profile
	encoded, _ := json.Marshal([]any{p.Version, p.Events, p.Ignored, p.StoredTypes, topic.Migrations}) // see newProfile
	return hashOf(string(encoded))
}
