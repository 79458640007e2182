package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// coordinatorShard is the shard on whose leader the coordinators run.
	coordinatorShard = 1
	// reconcileInterval is how often the secrets are checked for changes.
	reconcileInterval = 2 * time.Second
	// statusInterval is how often a node asks the coordinator for the status that its metrics report.
	statusInterval = 10 * time.Second
)

// definition is everything about a backup whose change restarts its workers.
type definition struct {
	id, timeline    string
	version, secret uint64
	paused          bool
}

// session is one definition of a backup on this node, with its open repository and its workers.
type session struct {
	server     *Server
	o          *Options
	log        *slog.Logger
	definition definition
	resource   resource.Resource
	spec       *resource.Backup
	// cluster is the cluster's ID, and timeline the ID of the timeline that it writes.
	cluster, timeline string
	ctx               context.Context
	cancel            context.CancelFunc
	// known is the last status that the coordinator reported.
	known atomic.Pointer[gestav1.BackupStatus]

	// The slots are not shared with other backups, which a store that hangs would otherwise stall.
	chunkSlots, segmentSlots Slots

	// opening is held to use store and to set repo, which are nil until the repository is open.
	opening Slots
	store   objects.Store
	repo    atomic.Pointer[repository.Repository]
	// key is the first encryption key as it was when repo was opened.
	key string

	// Server.mu guards the workers. Each belongs to one term of a local leader.
	runner     *runner
	runnerTerm *leadership
	shippers   map[uint32]*shipperWorker
}

// leadership is one term in which this node leads a shard.
type leadership struct {
	ctx    context.Context
	cancel context.CancelFunc
	log    Log
	// start is like Server.start, but a panic ends the leadership, which the restarted worker replaces.
	start func(work func())
}

// shipperWorker is a Shipper with the goroutine that uploads its segments.
type shipperWorker struct {
	Shipper
	term    *leadership
	ctx     context.Context
	cancel  context.CancelFunc
	wakeCh  chan struct{}
	covered atomic.Uint64 // the highest Request.Covered
}

// timelineID returns the ID of the timeline that a cluster writes. A restore and a forced recovery change the cluster's
// ID, and resume --new-timeline changes the resource's.
func timelineID(cluster string, r *resource.Resource) string {
	sum := sha256.Sum256([]byte(cluster + "/" + r.Timeline))
	return hex.EncodeToString(sum[:8])
}

// follow keeps the sessions in line with the backup resources until the server is closed.
func (s *Server) follow() {
	tick := time.NewTicker(reconcileInterval)
	defer tick.Stop()
	for s.ctx.Err() == nil {
		select {
		case <-s.reconcile():
		case <-tick.C:
		case <-s.ctx.Done():
		}
	}
}

// closeGrace is how long a worker may take to finish a write after the deadline of Close.
const closeGrace = 250 * time.Millisecond

// Close stops all workers. It waits for them only until shortly after ctx is done, because a call to an unresponsive
// mount cannot be canceled. s may be nil.
func (s *Server) Close(ctx context.Context) {
	if s == nil {
		return
	}
	s.cancel()
	s.startMu.Lock()
	s.closed = true
	s.startMu.Unlock()
	stopped := make(chan struct{})
	go func() {
		s.workers.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-ctx.Done():
	}
	select {
	case <-stopped:
	case <-time.After(closeGrace):
	}
}

// start runs a worker in a goroutine that Close waits for. It does nothing after the server has stopped.
func (s *Server) start(work func()) {
	s.startMu.Lock()
	defer s.startMu.Unlock()
	if !s.closed {
		s.workers.Go(work)
	}
}

// RunOnLeader makes the log of a shard that this node leads available until ctx is done; see also KeepLeading.
func (s *Server) RunOnLeader(ctx context.Context, shard uint32, log Log) {
	l := &leadership{log: log}
	l.start = func(work func()) {
		s.start(func() { background.Contain(ctx, work) })
	}
	l.ctx, l.cancel = context.WithCancel(s.ctx)
	defer s.resign(shard, l)
	background.NewJob(ctx, "starting backups").Retry(ctx, func() error {
		s.mu.Lock()
		s.leaderships[shard] = l
		s.mu.Unlock()
		s.reconcile()
		return nil
	})
	<-ctx.Done()
}

// resign ends the leadership of a shard, unless KeepLeading has been called.
func (s *Server) resign(shard uint32, l *leadership) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.keepLeading {
		l.cancel()
		delete(s.leaderships, shard)
	}
}

// reconcile replaces the sessions whose definition or repository has changed, and starts the coordinators if this node
// leads their shard. It returns a channel that is closed when the resources change.
func (s *Server) reconcile() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, _, changed := s.o.Meta.Resources(resource.KindBackup)
	if len(all) == 0 && len(s.sessions) == 0 {
		return changed
	}
	next, cluster := map[string]*session{}, s.o.Cluster()
	for i := range all {
		r := &all[i]
		d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
		if err != nil {
			s.o.Logger.Error("ignoring a backup that this version cannot decode", "backup", r.Name, "error", err)
			continue
		}
		want := definition{id: r.ID, timeline: timelineID(cluster, r), version: r.Version().Change, secret: s.o.Secrets.Version(d.Secrets()), paused: r.Paused}
		current := s.sessions[r.Name]
		if current == nil || current.definition != want || current.replaced() {
			current = s.newSession(r, d.Body.(*resource.Backup), want, cluster, current)
		}
		next[r.Name] = current
		if term := s.leaderships[coordinatorShard]; term != nil && term != current.runnerTerm {
			ctx, _ := current.during(term)
			coordinator := newRunner(ctx, current)
			current.runner, current.runnerTerm = coordinator, term
			term.start(func() { coordinator.run(ctx) })
		}
	}
	for name, old := range s.sessions {
		if next[name] != old {
			old.cancel()
		}
	}
	s.sessions = next
	return changed
}

// newSession starts a session. previous is the one that it replaces, or nil.
func (s *Server) newSession(r *resource.Resource, spec *resource.Backup, d definition, cluster string, previous *session) *session {
	n := &session{
		server: s, o: &s.o, log: s.o.Logger.With("backup", r.Name), definition: d, resource: *r, spec: spec, cluster: cluster, timeline: d.timeline,
		chunkSlots: make(Slots, chunkSlots), segmentSlots: make(Slots, 1), opening: make(Slots, 1), shippers: map[uint32]*shipperWorker{},
	}
	n.ctx, n.cancel = context.WithCancel(s.ctx)
	if previous != nil && !previous.replaced() && previous.timeline == n.timeline && previous.spec.To.String() == spec.To.String() {
		n.known.Store(previous.lastStatusLocked())
	}
	s.start(n.watch)
	return n
}

// during returns a context that is done when the session or the term ends.
func (s *session) during(term *leadership) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(s.ctx)
	stop := context.AfterFunc(term.ctx, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// watch fetches the status periodically, and closes the store when the session ends.
func (s *session) watch() {
	for s.ctx.Err() == nil {
		wait := statusInterval
		if state := s.fetchStatus(s.ctx).GetState(); state == Starting || state == Retrying {
			wait = retryInterval
		}
		select {
		case <-time.After(wait):
		case <-s.ctx.Done():
		}
	}
	_ = s.opening.run(context.Background(), func() error {
		closeStore(s.store)
		return nil
	})
}

// initialStatus returns the status before a coordinator has reported, with the times that are already known.
func (s *session) initialStatus() *gestav1.BackupStatus {
	known := s.known.Load()
	st := &gestav1.BackupStatus{
		Name: s.resource.Name, Location: s.spec.To.String(), State: Starting, Timeline: s.timeline,
		RecoveryPoint: known.GetRecoveryPoint(), Oldest: known.GetOldest(), Gaps: known.GetGaps(), Verified: known.GetVerified(),
		StoredBytes: known.GetStoredBytes(), FailedDeletions: known.GetFailedDeletions(), DamagedObjects: known.GetDamagedObjects(),
	}
	if s.resource.Paused {
		st.State, st.Reason = Paused, "nothing is uploaded until gesta backup resume"
	}
	return st
}

// coordinatorLocked returns the local runner, or nil if there is none. Server.mu must be held.
func (s *session) coordinatorLocked() *runner {
	if s.runner == nil || isClosed(s.runner.stopped) {
		return nil
	}
	return s.runner
}

// lastStatusLocked returns the newest status that is available without a call. Server.mu must be held.
func (s *session) lastStatusLocked() *gestav1.BackupStatus {
	if r := s.coordinatorLocked(); r != nil {
		s.known.Store(r.currentStatus())
	}
	if st := s.known.Load(); st.GetName() == s.resource.Name {
		return st
	}
	return s.initialStatus()
}

// fetchStatus asks the coordinator for the status. If that fails, it returns the last known times.
func (s *session) fetchStatus(ctx context.Context) *gestav1.BackupStatus {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	st, err := methodStatus.Send(ctx, s.server.leader(coordinatorShard), &gestav1.ListBackupsRequest{Name: s.resource.Name})
	if err != nil {
		if st = s.initialStatus(); st.State != Paused {
			st.State, st.Reason = Retrying, "cannot reach the backup's coordinator, which runs on the leader of shard 1: "+err.Error()
		}
	}
	if st.State == Diverged && st.Timeline == s.timeline && st.Location == s.spec.To.String() {
		s.saveDivergence(divergenceOf(st)) // this node may run the next coordinator
	}
	s.known.Store(st)
	return st
}

// repository returns the open repository.
func (s *session) repository(ctx context.Context) (repo *repository.Repository, err error) {
	err = s.opening.run(ctx, func() (err error) {
		if s.ctx.Err() != nil {
			return errChanged(s.resource.Name)
		}
		if s.store == nil {
			if s.store, err = s.o.OpenStore(s.spec.To); err != nil {
				s.store = nil
				return err
			}
		}
		if repo = s.repo.Load(); repo == nil {
			var first repository.Options
			repo, first, err = s.server.open(ctx, watchedStore{s.store, s}, s.spec)
			s.key = first.Key
			s.repo.Store(repo)
		}
		if errs.CodeOf(err) == errs.NotFound {
			err = errs.New(errs.NotFound, "%w; to create the repository, apply the backup again", err)
		}
		return err
	})
	return repo, err
}

// replaced reports whether the repository has been deleted and created again since the session opened it.
func (s *session) replaced() bool {
	repo := s.repo.Load()
	return repo != nil && repo.Replaced()
}

// errChanged returns the error for a call that raced with a change of its backup.
func errChanged(name string) error {
	return errs.New(errs.Unavailable, "backup %s was changed concurrently; retry", name)
}

// ship runs a request on the local leader of its shard.
func (s *session) ship(ctx context.Context, q Request) (Report, error) {
	if reason, err := s.loadDivergence(); err != nil || reason != "" {
		return Report{Diverged: reason}, err
	}
	repo, err := s.repository(ctx)
	if err != nil {
		return Report{}, err
	}
	w, err := s.shipper(repo, q.After.Chain)
	if err != nil {
		return Report{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.ctx, cancel)()
	report, err := w.Ship(ctx, q)
	if err == nil && report.Diverged == "" && q.Covered > w.covered.Load() {
		w.covered.Store(q.Covered)
	}
	s.server.mu.Lock()
	hold := s.hold(q.After.Chain.Shard)
	hold.released = max(hold.released, q.After.Index)
	s.server.mu.Unlock()
	select {
	case w.wakeCh <- struct{}{}:
	default:
	}
	return report, err
}

// shipper returns the worker for a chain in the current term of its shard, and starts it if necessary.
func (s *session) shipper(repo *repository.Repository, chain repository.ChainID) (*shipperWorker, error) {
	server := s.server
	server.mu.Lock()
	defer server.mu.Unlock()
	term, w := server.leaderships[chain.Shard], s.shippers[chain.Shard]
	switch {
	case term == nil:
		return nil, errs.New(errs.NoLeader, "the shard's leader is changing")
	case w != nil && w.term == term && w.Chain == chain:
		return w, nil
	case w != nil:
		w.cancel()
	}
	w = &shipperWorker{term: term, wakeCh: make(chan struct{}, 1), Shipper: Shipper{
		Repository: repo, Timeline: s.timeline, Chain: chain, Log: term.log, Now: s.o.Clock.Now, ChunkBytes: repository.ChunkBytes,
		ChunkSlots: s.chunkSlots, SegmentSlots: s.segmentSlots, Limiter: s.o.Limiter,
	}}
	w.ctx, w.cancel = s.during(term)
	s.shippers[chain.Shard] = w
	term.start(w.uploadSegments)
	return w, nil
}

// segmentTimeout limits the upload of one segment, including the wait for its turn.
const segmentTimeout = 20 * time.Minute

// uploadSegments uploads the requested segments until the worker is canceled.
func (w *shipperWorker) uploadSegments() {
	for w.ctx.Err() == nil {
		ctx, cancel := context.WithTimeout(w.ctx, segmentTimeout)
		more := w.UploadSegment(ctx)
		cancel()
		if !more {
			select {
			case <-w.wakeCh:
			case <-w.ctx.Done():
			}
		}
	}
}
