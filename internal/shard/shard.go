package shard

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	indexfs "github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Options configures a Shard.
type Options struct {
	Config
	FS vfs.FS
	// Dir is the shard's directory. IndexDir is the directory of its index, which can be deleted and rebuilt.
	Dir, IndexDir string
	// IndexFS is the file system of the index and of the tables next to the segments. If nil, it is the operating
	// system's.
	IndexFS IndexFS
	// Voters lists the initial members of a new shard's group. If it is empty, the replica is not new, and Open fails
	// if the directory has lost it.
	Voters []uint64
	// Hold, if set, records the replica's existence outside its directory, before the replica participates in the
	// group.
	Hold  func() error
	Clock clock.Clock
	// ReadTimeout is how long a read waits for a leader to confirm the commit index. It defaults to 5 seconds.
	ReadTimeout time.Duration
	// Turns coordinates the ticks and writes of all shards on a node. It may be nil if there is only one.
	Turns *replica.Turns
	// Send sends messages to peers. It must not block, and may be nil for a single replica.
	Send func([]*pb.Message)
	// Offered is called with a leader's snapshot offer when this replica is too far behind for log replication. The
	// host should call Fetch, close the shard, call Install, reopen the shard, and call ReportSnapshot on the leader.
	// The offer is repeated every few seconds. Offered must not block. If it is nil, the replica never catches up.
	Offered func(Manifest)
	// Leads, if set, is called with the term once this replica serves appends as the leader, and with 0 when it stops.
	// It must not block.
	Leads func(s *Shard, term uint64)
	// Divert takes over the calls for Kafka-backed topics and returns the others. Elsewhere reports whether a topic is
	// Kafka-backed. Both may be nil.
	Divert    func([]*event.Call) []*event.Call
	Elsewhere func(topic string) bool
	// JSON, if set, converts an event's non-JSON payload to JSON for filter expressions.
	JSON func(*eventwire.View) []byte
	// Names, if set, adds the aliases of event types in a topic, or in all topics if topic is empty.
	Names func(topic []byte, types [][]byte) [][]byte
	// LogListener and IndexListener receive notifications from the log and the index.
	LogListener   *seglog.Listener
	IndexListener *index.Listener

	// tune changes the index's options, for tests.
	tune func(*index.Options)
}

// IndexFS is the file system interface that the index uses.
type IndexFS = indexfs.FS

// Shard is a running replica of a shard. It drives one Core and connects it to the disk, timers and peers.
type Shard struct {
	o        Options
	disk     *replica.Disk
	ix       *index.Index
	core     *Core
	resolver *resolver
	tail     *tail
	removed  *removalState
	// swaps counts file swaps by compaction. An event location looked up before a swap may be stale.
	swaps           atomic.Uint64
	freed           atomic.Int64 // bytes freed by removals since the shard was opened
	notifiedRemoval uint64       // the newest removal of which the maintainer was notified

	mu       sync.Mutex
	inbox    inbox
	spare    inbox
	stopped  error
	refusals map[string]*errs.Error

	queued  atomic.Int64 // total size of the calls in progress
	status  atomic.Pointer[Status]
	refusal atomic.Pointer[errs.Error]

	members   []replica.Member // as of the last tick
	committed uint64           // the commit index when members was sampled
	ticks     *ticker
	again     *time.Timer // fires after the delay in Step.Again
	led       uint64      // the term last passed to Options.Leads

	wakeCh chan struct{}
	stop   chan struct{}
	halted chan struct{} // closed when the loop has exited
	pump   *replica.Pump
	maint  *maintainer
	group  sync.WaitGroup
	once   sync.Once
	// progressInterval defaults to the constant of the same name. Tests shorten it.
	progressInterval time.Duration

	using sync.RWMutex // read-locked while using the log or the index outside the loop
	ended bool
}

// inbox collects the input that other goroutines post to the loop.
type inbox struct {
	tasks    []*task
	resolved []*task
	queries  []*query
	messages []*pb.Message
	wrote    []*replica.Write
	removals []*removal
	calls    []func(*replica.Replica)
	err      error
}

// diskFull rejects appends while entries that are already proposed wait for disk space. A nil error lifts the
// rejection.
func (s *Shard) diskFull(why error) {
	if why == nil {
		s.o.Logger.Info("disk space is available again; storing pending writes")
		s.Refuse("storing", nil)
		return
	}
	s.o.Logger.Error("disk is full; pausing in-flight writes and rejecting appends", "error", why)
	s.Refuse("storing", errs.New(errs.NoSpace, "the disk of shard %d is full; nothing was written, free space and retry", s.o.Number))
	s.wake()
}

// post adds input for the loop. If the shard has stopped, calls and barriers fail with the reason.
func (s *Shard) post(put func(*inbox)) {
	s.mu.Lock()
	put(&s.inbox)
	err := s.stopped
	var in inbox
	if err != nil {
		in, s.inbox = s.inbox, inbox{}
	}
	s.mu.Unlock()
	if err != nil {
		s.rejectInbox(in, err)
		return
	}
	s.wake()
}

func (s *Shard) wake() {
	select {
	case s.wakeCh <- struct{}{}:
	default:
	}
}

func (s *Shard) rejectInbox(in inbox, err error) {
	for _, t := range append(in.tasks, in.resolved...) {
		t.call.Err = err
		s.finish(t)
	}
	for _, q := range in.queries {
		q.err = err
		q.finish()
	}
	for _, r := range in.removals {
		r.err = err
		r.finish()
	}
}

// Deliver passes Raft messages from peers to the shard.
func (s *Shard) Deliver(ms []*pb.Message) {
	s.post(func(in *inbox) { in.messages = append(in.messages, ms...) })
}

// ReportSnapshot reports to the leader whether a replica has installed the offered segments and reopened, or needs
// another offer.
func (s *Shard) ReportSnapshot(id uint64, installed bool) {
	s.post(func(in *inbox) {
		in.calls = append(in.calls, func(r *replica.Replica) { r.ReportSnapshot(id, installed) })
	})
}

func (s *Shard) wrote(ws []*replica.Write, err error) {
	s.post(func(in *inbox) {
		in.wrote = append(in.wrote, ws...)
		if err != nil {
			in.err = err
		}
	})
}

// loop is the shard's main goroutine. It is the only one that drives the core.
func (s *Shard) loop() {
	s.ticks = newTicker(s.o.Turns)
	defer s.ticks.timer.Stop()
	s.again = time.NewTimer(0)
	defer s.again.Stop()
	if !s.step() {
		return
	}
	for {
		fired := false
		select {
		case <-s.stop:
			s.halt(s.errClosed())
			return
		case <-s.wakeCh:
		case <-s.again.C:
		case <-s.ticks.timer.C:
			fired = true
		}
		in := s.swapInbox()
		if in.err != nil {
			s.rejectInbox(in, in.err)
			s.halt(in.err)
			return
		}
		s.feed(in, fired)
		if !s.step() {
			return
		}
		s.ticks.reschedule(fired, s.core.idle(), s.core.leads())
	}
}

// step advances the core. It returns false if the shard has stopped as a result.
func (s *Shard) step() bool {
	step := s.core.Advance(s.o.Clock.Now())
	if step.Fatal != nil {
		for _, t := range step.Resolve { // these lookups will never run
			s.core.Resolved(t)
		}
		s.finishAll(step.Done)
		s.halt(step.Fatal)
		return false
	}
	s.advance(step)
	if step.Again > 0 {
		s.again.Reset(step.Again)
	}
	return true
}

// swapInbox returns the inbox and replaces it with an empty one. Its buffers are reused two swaps later.
func (s *Shard) swapInbox() inbox {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.inbox
	s.inbox = s.spare
	s.spare = inbox{tasks: in.tasks[:0], wrote: in.wrote[:0]}
	return in
}

func (s *Shard) feed(in inbox, fired bool) {
	c := s.core
	c.refusal = nil
	if e := s.refusal.Load(); e != nil {
		c.refusal = e
	}
	for _, w := range in.wrote {
		c.Wrote(w)
	}
	for _, m := range in.messages {
		s.ticks.observe(m)
		c.Receive(m)
	}
	for _, t := range in.resolved {
		c.Resolved(t)
	}
	for _, call := range in.calls {
		call(c.rep)
	}
	c.Submit(in.tasks)
	for _, q := range in.queries {
		c.Query(q)
	}
	c.removals = append(c.removals, in.removals...)
	if fired {
		// Sample before ticking, since a tick may reset the active flags.
		s.members, s.committed = c.rep.Members(), c.rep.Status().Commit
		for range s.ticks.elapsed() {
			c.Tick()
		}
	}
}

func (s *Shard) advance(step Step) {
	s.pump.Add(step.Writes)
	if len(step.Messages) > 0 && s.o.Send != nil {
		s.o.Send(step.Messages)
	}
	if step.Offer != nil && s.o.Offered != nil {
		s.o.Offered(*step.Offer)
	}
	was := s.status.Load().segment
	s.publish() // first, so that an acknowledged caller sees its events in the status
	s.finishAll(step.Done)
	for _, t := range step.Resolve {
		s.group.Go(func() { s.retryResolve(t) })
	}
	s.reportLeads(s.core.leaderTerm())
	if s.core.segment != was {
		s.maint.applyBackpressure()
	}
	if len(step.Writes) > 0 {
		s.maint.wake()
	}
	if at := s.removed.load().at; at != s.notifiedRemoval {
		s.notifiedRemoval = at
		wake(s.maint.merging)
	}
}

func (s *Shard) retryResolve(t *task) {
	var err error
	if len(t.unmarked) > 0 {
		err = s.o.Use(t.unmarked)
		if err == nil && t.call.Tenure == nil && s.o.Elsewhere != nil && slices.ContainsFunc(t.unmarked, s.o.Elsewhere) {
			err = errs.New(errs.NoLeader, "topic %s has just become Kafka-backed; nothing was written, retry", t.unmarked[0])
		}
		t.unmarked = nil
	}
	if err == nil {
		err = s.acquire()
	}
	if err == nil {
		err = s.reportCorruption(s.resolver.resolve(t))
		s.release()
	}
	t.lookupErr = err
	s.post(func(in *inbox) { in.resolved = append(in.resolved, t) })
}

func (s *Shard) finishAll(ds []completion) {
	for _, d := range ds {
		if t, ok := d.(*task); ok {
			s.finish(t)
			continue
		}
		d.finish()
	}
}

func (s *Shard) finish(t *task) {
	s.queued.Add(-int64(t.call.Commit.Bytes))
	if notify := t.schemas.Done; notify != nil {
		notify(t.call)
	}
	t.finish()
}

// halt stops the shard permanently. The outcome of entries in flight becomes unknown.
func (s *Shard) halt(why error) {
	s.mu.Lock()
	first := s.stopped == nil
	if first {
		s.stopped = why
	}
	in := s.inbox
	s.inbox = inbox{}
	s.mu.Unlock()
	if !first {
		return
	}
	close(s.halted)
	s.reportLeads(0)
	s.pump.Close() // the cause of the stop may also affect the queued writes
	s.rejectInbox(in, why)
	for _, t := range s.core.queue {
		if t == s.core.held {
			continue // the resolver is still reading the call, and will post it to be rejected
		}
		t.call.Err = why
		s.finish(t)
	}
	unknown := errs.New(errs.UnknownOutcome, "shard stopped while storing the append; it may have been committed, so retry with the same IDs (%v)", why)
	for _, f := range s.core.inFlight {
		for _, t := range f.tasks {
			t.call.Err = unknown
			s.finish(t)
		}
		if f.removal != nil {
			f.removal.err = unknown
			f.removal.finish()
		}
	}
	for _, r := range s.core.removals {
		r.err = why
		r.finish()
	}
	for _, q := range s.core.queries() {
		q.err = why
		q.finish()
	}
	for _, a := range s.core.replies {
		a.fail(why)
		s.finishAll([]completion{a.to})
	}
	s.tail.close()
	s.publish()
	select {
	case <-s.stop: // stopped by Close
		return
	default:
	}
	if l := s.o.Listener; l != nil && l.Stopped != nil {
		l.Stopped(why)
	}
}

// Refuse makes appends fail with e until it is called again with the same cause and a nil error. Causes include a full
// disk and a sealing backlog.
func (s *Shard) Refuse(cause string, e *errs.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e == nil {
		delete(s.refusals, cause)
	} else {
		s.refusals[cause] = e
	}
	var any *errs.Error
	for _, c := range slices.Sorted(maps.Keys(s.refusals)) {
		any = s.refusals[c]
	}
	s.refusal.Store(any)
}

// Close stops the shard. It fails the pending calls, keeps the stored entries, and writes a mark.
func (s *Shard) Close() error {
	var err error
	s.once.Do(func() {
		close(s.stop)
		s.pump.Close()
		s.maint.close()
		s.group.Wait()
		s.using.Lock()
		s.ended = true
		s.using.Unlock()
		err = s.disk.Close()
		if e := s.ix.Close(); err == nil {
			err = e
		}
	})
	return err
}
