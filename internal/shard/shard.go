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

// Options is what a shard is opened with.
type Options struct {
	Config
	FS vfs.FS
	// Dir is the shard's folder; IndexDir that of its index, which may be deleted.
	Dir, IndexDir string
	// IndexFS is where the index is, and the tables beside the segments; nil: the machine's.
	IndexFS IndexFS
	// Voters are the first members of a new shard's group; without any the replica is not new, and Open refuses a folder that has lost it.
	Voters []uint64
	// Hold, which may be nil, notes outside of the folder that there is a replica, before it takes part in anything.
	Hold  func() error
	Clock clock.Clock
	// ReadPatience is how long a question waits for a leader to confirm what was acknowledged; 0: 5 s.
	ReadPatience time.Duration
	// Turns are those of all shards of a node; nil: it has no others.
	Turns *replica.Turns
	// Send gives messages to peers; it must not block. Nil for a group of one.
	Send func([]*pb.Message)
	// Offered hears of a leader's offer of segments: this replica is too far behind for entries. Who hosts the shard fetches them
	// (Fetch), closes the shard, installs them (Install), opens it again, and lets the leader know (ReportSnapshot there). The same
	// offer comes again every few seconds. It must not block. Nil: the replica stays behind.
	Offered func(Manifest)
	// Leads hears the term in which this replica leads, from the moment that it serves appends, and 0 when that is over. It must not
	// block. Nil: nobody listens.
	Leads func(s *Shard, term uint64)
	// Divert takes the calls of topics that have their truth elsewhere, and returns the others; Elsewhere reports whether a topic is one.
	// Nil: there are none.
	Divert    func([]*event.Call) []*event.Call
	Elsewhere func(topic string) bool
	// JSON gives the data of an event as JSON for conditions, where they are of another form; nil: nobody knows any.
	JSON func(*eventwire.View) []byte
	// Names adds to types of event the other names that they have in a topic, or in any for an empty one; nil: they have none.
	Names func(topic []byte, types [][]byte) [][]byte
	// LogListener and IndexListener hear of the storage's doings.
	LogListener   *seglog.Listener
	IndexListener *index.Listener

	// tune changes the index's options, for tests.
	tune func(*index.Options)
}

// IndexFS is a file system as the index knows one.
type IndexFS = indexfs.FS

// Shard runs one Core.
type Shard struct {
	o    Options
	disk *replica.Disk
	ix   *index.Index
	core *Core
	look *resolver
	tail *tail
	lost *losses
	// exchanges counts the segments that were compacted: a place that was looked up before may be another now.
	exchanges atomic.Uint64
	freed     atomic.Int64 // bytes that removals have given back since the start
	removed   uint64       // the newest removal that the loop has told the keeper of

	mu       sync.Mutex
	inbox    inbox
	spare    inbox
	stopped  error
	refusals map[string]*errs.Error

	queued  atomic.Int64 // bytes of calls that have no outcome yet
	status  atomic.Pointer[Status]
	refusal atomic.Pointer[errs.Error]

	members   []replica.Member // as of the last tick
	committed uint64           // when members was looked at
	ticks     *ticks
	again     *time.Timer // ends the wait that a step asked for
	led       uint64      // the term that Leads heard last

	wake   chan struct{}
	stop   chan struct{}
	halted chan struct{} // closed when the loop has ended
	pump   *replica.Pump
	keep   *keeper
	group  sync.WaitGroup
	once   sync.Once
	// tellEvery is the constant of that name, shorter in tests.
	tellEvery time.Duration

	using sync.RWMutex // held for reading by who uses the log or the index beside the loop
	ended bool
}

// inbox is what others have left for the loop.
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

// diskFull refuses appends while what was already proposed waits for space.
func (s *Shard) diskFull(why error) {
	if why == nil {
		s.o.Logger.Info("disk space is available again; storing pending writes")
		s.Refuse("storing", nil)
		return
	}
	s.o.Logger.Error("disk is full; pausing in-flight writes and rejecting appends", "error", why)
	s.Refuse("storing", errs.New(errs.NoSpace, "the disk of shard %d is full; nothing was written, free space and retry", s.o.Number))
	s.nudge()
}

// post leaves something for the loop. After the shard has stopped, calls and queries get the reason.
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
		s.turnAway(in, err)
		return
	}
	s.nudge()
}

func (s *Shard) nudge() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Shard) turnAway(in inbox, err error) {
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

// Deliver takes messages of peers.
func (s *Shard) Deliver(ms []*pb.Message) {
	s.post(func(in *inbox) { in.messages = append(in.messages, ms...) })
}

// ReportSnapshot tells this shard, if it leads, how a replica fared with the segments it was offered: they are installed and it is open
// again, or it needs another offer.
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

// loop is the shard's one goroutine: everything that is decided is decided here.
func (s *Shard) loop() {
	s.ticks = newTicks(s.o.Turns)
	defer s.ticks.timer.Stop()
	s.again = time.NewTimer(0)
	defer s.again.Stop()
	if !s.step() {
		return
	}
	for {
		rang := false
		select {
		case <-s.stop:
			s.halt(s.closed())
			return
		case <-s.wake:
		case <-s.again.C:
		case <-s.ticks.timer.C:
			rang = true
		}
		in := s.take()
		if in.err != nil {
			s.turnAway(in, in.err)
			s.halt(in.err)
			return
		}
		s.feed(in, rang)
		if !s.step() {
			return
		}
		s.ticks.wind(rang, s.core.idle(), s.core.leads())
	}
}

// step does what is due; false when the shard has stopped over it.
func (s *Shard) step() bool {
	step := s.core.Advance(s.o.Clock.Now())
	if step.Fatal != nil {
		for _, t := range step.Resolve { // nobody looks them up any more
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

// take swaps the inbox for an empty one, keeping its memory for the time after next.
func (s *Shard) take() inbox {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.inbox
	s.inbox = s.spare
	s.spare = inbox{tasks: in.tasks[:0], wrote: in.wrote[:0]}
	return in
}

func (s *Shard) feed(in inbox, rang bool) {
	c := s.core
	c.refuse = nil
	if e := s.refusal.Load(); e != nil {
		c.refuse = e
	}
	for _, w := range in.wrote {
		c.Wrote(w)
	}
	for _, m := range in.messages {
		s.ticks.hear(m)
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
	if rang {
		s.members, s.committed = c.rep.Members(), c.rep.Status().Commit // before the ticks, one of which forgets who was heard
		for range s.ticks.passed() {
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
	s.publish() // first, so that whoever has an answer sees its events counted
	s.finishAll(step.Done)
	for _, t := range step.Resolve {
		s.group.Go(func() { s.resolveAgain(t) })
	}
	s.reportLeads(s.core.leadsIn())
	if s.core.segment != was {
		s.keep.hold()
	}
	if len(step.Writes) > 0 {
		s.keep.nudge()
	}
	if at := s.lost.load().at; at != s.removed {
		s.removed = at
		wake(s.keep.merging)
	}
}

func (s *Shard) resolveAgain(t *task) {
	var err error
	if len(t.unused) > 0 {
		err = s.o.Use(t.unused)
		if err == nil && t.call.Tenure == nil && s.o.Elsewhere != nil && slices.ContainsFunc(t.unused, s.o.Elsewhere) {
			err = errs.New(errs.NoLeader, "topic %s has just become Kafka-backed; nothing was written, retry", t.unused[0])
		}
		t.unused = nil
	}
	if err == nil {
		err = s.enter()
	}
	if err == nil {
		err = s.damaged(s.look.resolve(t))
		s.leave()
	}
	t.unread = err
	s.post(func(in *inbox) { in.resolved = append(in.resolved, t) })
}

func (s *Shard) finishAll(ds []done) {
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
	if told := t.schemas.Done; told != nil {
		told(t.call)
	}
	t.finish()
}

// halt stops for good: nothing in flight can be known any more.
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
	s.pump.Close() // what made it stop may be wrong with what waits there, too
	s.turnAway(in, why)
	for _, t := range s.core.queue {
		if t == s.core.held {
			continue // its resolver still reads the call, and hands it in to be turned away
		}
		t.call.Err = why
		s.finish(t)
	}
	unknown := errs.New(errs.UnknownOutcome, "shard stopped while storing the append; it may have been committed, so retry with the same IDs (%v)", why)
	for _, f := range s.core.flights {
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
	for _, a := range s.core.answers {
		a.fail(why)
		s.finishAll([]done{a.to})
	}
	s.tail.close()
	s.publish()
	select {
	case <-s.stop: // it was asked to
		return
	default:
	}
	if l := s.o.Listener; l != nil && l.Stopped != nil {
		l.Stopped(why)
	}
}

// Refuse makes appends fail with e until it is called with nil for the same cause: the disk is full, the node is draining, ….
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

// Close stops the shard: what is queued is answered, what is stored stays, and a mark is written.
func (s *Shard) Close() error {
	var err error
	s.once.Do(func() {
		close(s.stop)
		s.pump.Close()
		s.keep.close()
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
