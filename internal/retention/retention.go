package retention

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/shard"
)

// Log is the leader's access to a shard. It is valid for one term.
type Log interface {
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
	Submit(calls []*event.Call)
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// Options configures a Retention.
type Options struct {
	// Policies returns the policies of a shard's topics, by topic. The channel is closed when they may have changed.
	Policies func(shard uint32) (all map[string]Policy, changed <-chan struct{})
	// Resources finds the policies under which an earlier release may have removed events. It may be nil.
	Resources ResourceLookup
	// OtherShard returns any shard, on whichever node.
	OtherShard func(number uint32) (*router.Shard, error)
	// Refresh waits until this node has seen every resource applied before the call. It may be nil if the node is
	// always up to date.
	Refresh func(ctx context.Context) error
	// Readers returns the readers that may not have processed a shard's events up to an offset.
	Readers func(ctx context.Context, shard uint32, log Log, upTo uint64) ([]LaggingReader, error)
	// CarryCursor re-appends the state of a cursor stream, so that its earlier events can be deleted. IsOrphanedCursor
	// reports whether the stream's owner no longer exists.
	CarryCursor      func(ctx context.Context, log Log, key string) error
	IsOrphanedCursor func(key string) bool
	// LoadHeartbeat returns the heartbeat in a source's checkpoint. It may be nil.
	LoadHeartbeat func(ctx context.Context, log Log, sourceID string) (coverage.Heartbeat, error)
	// DroppedTopics returns the deleted topics that still have events, and the shards that have them.
	// TopicClosed records that a shard has none left.
	DroppedTopics func() map[string][]uint32
	TopicClosed   func(ctx context.Context, topic string, shard uint32) error
	// CountActions returns the number of an entity's pending timers and undelivered actions. It may be nil.
	CountActions func(ctx context.Context, sender action.Entity) (uint64, error)
	// EraseEvery, if not 0, is the period at whose multiples erasures become due, so that they share their rewrites.
	EraseEvery time.Duration
	Clock      clock.Clock
	Logger     *slog.Logger
}

// Retention enforces the retention policies on the shards that this node leads.
type Retention struct {
	o       Options
	workers workers

	mu         sync.Mutex
	status     map[uint32]*Status // by shard
	compaction map[uint32]compactionStatus
}

// New returns a Retention. It is idle until RunOnLeader is called.
func New(o Options) *Retention {
	return &Retention{o: o, status: map[uint32]*Status{}, compaction: map[uint32]compactionStatus{}}
}

// roundInterval is the longest interval between two rounds.
const roundInterval = 5 * time.Second

// refreshTimeout limits how long a job waits for up-to-date policies, so that it does not block the other jobs.
const refreshTimeout = 5 * time.Second

// Worker is the state shared by the jobs of one shard during one term.
type Worker struct {
	Options
	Number uint32 // the shard number
	// Log reads and writes as the term's leader. Shard removes events.
	Log    Log
	Shard  *shard.Shard
	Logger *slog.Logger
	// Rules holds the policies of the shard's topics for the current round.
	Rules map[string]Policy

	parent      *Retention
	changed     <-chan struct{} // closed when the policies may have changed
	ended       <-chan struct{} // closed when the term ends
	nextRoundIn time.Duration
	tracker     clockTracker
	running     *job // the job whose round is in progress
	eraseJob    *eraseJob
	topics      topicCache
	wakeCh      chan struct{} // starts a round

	releasedUpTo map[string]uint64 // by topic, the offset that releaseTombstones has reached

	termMu       longlock.Mutex // guards termRecorded
	termRecorded bool
	causesMu     longlock.Mutex // serializes the changes of topics' coverage records
}

// wake schedules a round as soon as possible.
func (w *Worker) wake() {
	select {
	case w.wakeCh <- struct{}{}:
	default:
	}
}

// ScheduleRound schedules the next round no later than the given delay.
func (w *Worker) ScheduleRound(in time.Duration) { w.nextRoundIn = min(w.nextRoundIn, in) }

// policiesAreCurrent reports whether the round's policies still apply. After downtime, a node may have stale policies
// that would delete too much.
func (w *Worker) policiesAreCurrent(ctx context.Context) (bool, error) {
	if err := w.refresh(ctx); err != nil {
		return false, err
	}
	select {
	case <-w.changed:
		return false, nil
	default:
		return true, nil
	}
}

// refresh waits until this node has seen all applied resources.
func (w *Worker) refresh(ctx context.Context) error {
	if w.Refresh == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return w.Refresh(ctx)
}

// changeDelayPerPolicy delays the round after a change of the resources. A round visits every policy, so without the
// delay, applying topics one by one would take quadratic time.
const changeDelayPerPolicy = 100 * time.Microsecond

// RunOnLeader runs the jobs on a shard's leader until ctx is done.
func (r *Retention) RunOnLeader(ctx context.Context, number uint32, log Log, replica *shard.Shard) {
	w := &Worker{Options: r.o, Number: number, Log: log, Shard: replica, Logger: r.o.Logger.With("shard", number), parent: r, wakeCh: make(chan struct{}, 1)}
	w.ended = ctx.Done()
	all := newJobs(w)
	defer replica.BeforeRemoval(nil)
	defer r.workers.add(w)()
	defer r.dropStatus(number)
	for _, j := range all {
		j.supervise(ctx)
	}
	reading := background.NewJob(ctx, "reading the retention policies")
	for ctx.Err() == nil {
		isRead := reading.Retry(ctx, func() error {
			w.Rules, w.changed = r.o.Policies(number)
			return nil
		})
		if !isRead {
			return
		}
		w.nextRoundIn = roundInterval
		for _, j := range all {
			j.round(ctx, w)
		}
		next := time.NewTimer(w.nextRoundIn)
		select {
		case <-w.changed:
			_ = retry.Sleep(ctx, time.Duration(len(w.Rules))*changeDelayPerPolicy)
		case <-w.wakeCh:
		case <-next.C:
		case <-ctx.Done():
		}
		next.Stop()
	}
}
