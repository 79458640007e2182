package backup

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// chunkSlots is the number of chunks of one backup that a node uploads at once.
	chunkSlots = 2
	// statusTimeout limits each of the calls that a status needs.
	statusTimeout = 3 * time.Second
)

// The peer methods. The leader of a shard answers methodShip, any node methodProbe, and the coordinator the others.
var (
	methodShip        = peer.NewMethod[shipCall, Report]("backup.ship")
	methodProbe       = peer.NewMethod[probeCall, probeResult]("backup.probe")
	methodStatus      = peer.NewMethod[*gestav1.ListBackupsRequest, *gestav1.BackupStatus]("backup.status")
	methodDrain       = peer.NewMethod[*gestav1.ListBackupsRequest, struct{}]("backup.drain")
	methodCreatePoint = peer.NewMethod[*gestav1.CreateRestorePointRequest, *gestav1.CreateRestorePointResponse]("backup.create_point")
	methodDeletePoint = peer.NewMethod[*gestav1.DeleteRestorePointRequest, *gestav1.DeleteRestorePointResponse]("backup.delete_point")
	methodVerify      = peer.NewMethod[*gestav1.VerifyBackupRequest, *gestav1.VerifyBackupResponse]("backup.verify")
)

// Meta is the part of meta.Meta that backups use.
type Meta interface {
	Refresh(ctx context.Context) error
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Members() []meta.Member
	Export(ctx context.Context, known uint64) (meta.ExportedState, error)
	Pause(ctx context.Context, kind, name string, on bool) error
	StartTimeline(ctx context.Context, name, timeline string) error
}

// Nodes provides access to the cluster's nodes by their replica IDs.
type Nodes interface {
	Self() uint64
	// Leader returns the leader of a shard, or 0 if none is known.
	Leader(shard uint32) uint64
	peer.Caller
}

// Options holds the dependencies of a Server.
type Options struct {
	Meta  Meta
	Nodes Nodes
	// Cluster returns the cluster's ID.
	Cluster func() string
	// FS and Dir locate the node's data directory, which records the timelines that have diverged.
	FS  vfs.FS
	Dir string
	// OpenStore returns the store at a location, without any I/O. The server closes a store that is an io.Closer.
	OpenStore func(resource.BackupLocation) (objects.Store, error)
	// Secret returns the value of a secret. Secrets detects rotations, and may be nil.
	Secret  func(name string) (string, error)
	Secrets *supervisor.Secrets
	// Limiter limits the rate of segment uploads and daily verifications. It may be nil.
	Limiter repository.RateLimiter
	Clock   clock.Clock
	Logger  *slog.Logger
	// Health receives the problems of the backups. It may be nil.
	Health *health.Registry
	// EraseEvery is the node's setting, on which its advice depends.
	EraseEvery time.Duration
}

// Server runs a node's part of all backups, and implements the Backups service.
type Server struct {
	gestav1.UnimplementedBackupsServer
	o      Options
	local  peer.Mux // serves the requests that this node sends to itself
	ctx    context.Context
	cancel context.CancelFunc

	mu          sync.Mutex
	sessions    map[string]*session // by the backup's name
	leaderships map[uint32]*leadership
	holds       map[holdKey]*uploadHold
	keepLeading bool

	divergenceMu sync.Mutex // held to write a session's divergenceFile

	startMu sync.Mutex // acquired after mu
	closed  bool
	workers sync.WaitGroup
}

// NewServer starts a Server. It writes to no repository on its own until RunOnLeader is called.
func NewServer(o Options) *Server {
	s := &Server{o: o, leaderships: map[uint32]*leadership{}, holds: map[holdKey]*uploadHold{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.ServePeers(&s.local)
	s.start(s.follow)
	return s
}

// all returns the sessions of the current resources, ordered by name.
func (s *Server) all() (all []*session) {
	s.reconcile()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.sessions)) {
		all = append(all, s.sessions[name])
	}
	return all
}

// lookup returns the session of a backup as this node knows it. The name may be empty if there is only one.
func (s *Server) lookup(name string) (*session, error) {
	all := s.all()
	var names []string
	for _, one := range all {
		if one.resource.Name == name || name == "" && len(all) == 1 {
			return one, nil
		}
		names = append(names, one.resource.Name)
	}
	switch {
	case name != "":
		return nil, errs.New(errs.NotFound, "backup %.128s not found%s", name, suggest.DidYouMean(name, names)).With("backup", name)
	case len(all) == 0:
		return nil, errs.New(errs.NotFound, "the cluster has no backup; apply a resource of kind backup")
	}
	return nil, errs.New(errs.Invalid, "the cluster has several backups; specify one of %s (with --backup in the CLI)", strings.Join(names, ", ")).With("field", "name")
}

// find is like lookup, but includes all changes that were acknowledged before the call.
func (s *Server) find(ctx context.Context, name string) (*session, error) {
	if err := s.o.Meta.Refresh(ctx); err != nil {
		return nil, err
	}
	return s.lookup(name)
}

// tryRefresh is like Meta.Refresh for a status, which must be available without a quorum.
func (s *Server) tryRefresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout/2)
	defer cancel()
	_ = s.o.Meta.Refresh(ctx)
}

// CachedStatus is a backup's status as this node last learned it.
type CachedStatus struct {
	*gestav1.BackupStatus
	// Created is the time of the resource's oldest retained version.
	Created time.Time
}

// CachedStatuses returns the last known status of each backup without calling another node, so it works without a
// coordinator.
func (s *Server) CachedStatuses() (all []CachedStatus) {
	sessions := s.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range sessions {
		all = append(all, CachedStatus{BackupStatus: one.lastStatusLocked(), Created: one.resource.Versions[0].Time})
	}
	return all
}

// Covered returns the last offset of a chain that a restore of some backup to the latest time would include. It returns
// 0 if that is unknown, for example because this node does not lead the shard.
func (s *Server) Covered(chain repository.ChainID) (offset uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.sessions {
		if w := one.shippers[chain.Shard]; w != nil && w.Chain == chain {
			offset = max(offset, w.covered.Load())
		}
	}
	return offset
}

// ListBackups returns the status of one backup or of all.
func (s *Server) ListBackups(ctx context.Context, q *gestav1.ListBackupsRequest) (*gestav1.ListBackupsResponse, error) {
	s.tryRefresh(ctx)
	all := s.all()
	if q.GetName() != "" {
		one, err := s.lookup(q.GetName())
		if err != nil {
			return nil, err
		}
		all = []*session{one}
	}
	response := &gestav1.ListBackupsResponse{Backups: make([]*gestav1.BackupStatus, len(all))}
	var fetched sync.WaitGroup
	for i, one := range all {
		fetched.Go(func() { response.Backups[i] = proto.CloneOf(one.fetchStatus(ctx)) })
	}
	fetched.Wait()
	return response, nil
}

// findRepository returns the session and the repository of a backup.
func (s *Server) findRepository(ctx context.Context, name string) (*session, *repository.Repository, error) {
	one, err := s.find(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	repo, err := one.repository(ctx)
	return one, repo, err
}

// ListTimelines reads the timelines from a backup's repository.
func (s *Server) ListTimelines(ctx context.Context, q *gestav1.ListTimelinesRequest) (*gestav1.ListTimelinesResponse, error) {
	one, repo, err := s.findRepository(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	all, err := ListTimelines(ctx, repo, one.timeline)
	return &gestav1.ListTimelinesResponse{Timelines: all}, err
}

// StoredTimelines is like ListTimelines, but treats a timeline with a corrupt or missing checkpoint as unreadable. What
// was uploaded after that checkpoint cannot be listed, but is still stored.
func (s *Server) StoredTimelines(ctx context.Context, name string) ([]*gestav1.BackupTimeline, error) {
	one, repo, err := s.findRepository(ctx, name)
	if err != nil {
		return nil, err
	}
	loadIntact := func(ctx context.Context, timeline string) (*repository.Catalog, error) {
		catalog, err := repo.Load(ctx, timeline)
		if err != nil {
			return nil, err
		}
		return catalog, catalog.Broken
	}
	return describeTimelines(ctx, repo, one.timeline, loadIntact)
}

// DeleteTimeline deletes a timeline that no cluster writes.
func (s *Server) DeleteTimeline(ctx context.Context, q *gestav1.DeleteTimelineRequest) (*gestav1.DeleteTimelineResponse, error) {
	one, repo, err := s.findRepository(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	if q.GetTimeline() == one.timeline {
		return nil, errs.New(errs.Invalid, "cannot delete timeline %s, because this cluster writes it; start another with gesta backup resume --new-timeline", one.timeline).
			With("field", "timeline")
	}
	if err := repo.CheckStopped(ctx, q.GetTimeline(), one.timeline); err != nil {
		return nil, err
	}
	return &gestav1.DeleteTimelineResponse{}, repo.DeleteTimeline(ctx, q.GetTimeline())
}

// PauseBackup pauses a backup.
func (s *Server) PauseBackup(ctx context.Context, q *gestav1.PauseBackupRequest) (*gestav1.PauseBackupResponse, error) {
	one, err := s.find(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	return &gestav1.PauseBackupResponse{}, s.o.Meta.Pause(ctx, resource.KindBackup, one.resource.Name, true)
}

// ResumeBackup resumes a backup, on a new timeline if requested.
func (s *Server) ResumeBackup(ctx context.Context, q *gestav1.ResumeBackupRequest) (*gestav1.ResumeBackupResponse, error) {
	one, err := s.find(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	if q.GetNewTimeline() {
		return &gestav1.ResumeBackupResponse{}, s.o.Meta.StartTimeline(ctx, one.resource.Name, rand.Text())
	}
	if st := one.fetchStatus(ctx); st.GetState() == Diverged {
		return nil, errs.New(errs.Conflict, "cannot resume backup %s: %s", st.GetName(), st.GetReason())
	}
	return &gestav1.ResumeBackupResponse{}, s.o.Meta.Pause(ctx, resource.KindBackup, one.resource.Name, false)
}

// CreateRestorePoint creates a named restore point.
func (s *Server) CreateRestorePoint(ctx context.Context, q *gestav1.CreateRestorePointRequest) (*gestav1.CreateRestorePointResponse, error) {
	if err := repository.CheckPointName(q.GetPoint()); err != nil {
		return nil, err
	}
	return methodCreatePoint.Send(ctx, s.leader(coordinatorShard), q)
}

// DeleteRestorePoint deletes a named restore point.
func (s *Server) DeleteRestorePoint(ctx context.Context, q *gestav1.DeleteRestorePointRequest) (*gestav1.DeleteRestorePointResponse, error) {
	return methodDeletePoint.Send(ctx, s.leader(coordinatorShard), q)
}

// VerifyBackup starts a verification or reports its progress.
func (s *Server) VerifyBackup(ctx context.Context, q *gestav1.VerifyBackupRequest) (*gestav1.VerifyBackupResponse, error) {
	return methodVerify.Send(ctx, s.leader(coordinatorShard), q)
}

// leader returns the function that sends requests to the leader of a shard.
func (s *Server) leader(shard uint32) peer.Sender {
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		leader := s.o.Nodes.Leader(shard)
		if leader == 0 {
			return nil, errs.New(errs.NoLeader, "shard %d has no leader", shard)
		}
		return s.node(leader)(ctx, method, body)
	}
}

// node returns the function that sends requests to a node, which may be this one.
func (s *Server) node(id uint64) peer.Sender {
	if id == s.o.Nodes.Self() {
		return s.local.Serve
	}
	return peer.To(s.o.Nodes, id)
}

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodShip.Handle(mux, recovering(s, s.handleShip))
	methodProbe.Handle(mux, recovering(s, s.handleProbe))
	methodStatus.Handle(mux, coordinate(s, func(_ context.Context, r *runner, _ *gestav1.ListBackupsRequest) (*gestav1.BackupStatus, error) {
		return r.currentStatus(), nil
	}))
	methodDrain.Handle(mux, coordinate(s, func(ctx context.Context, r *runner, _ *gestav1.ListBackupsRequest) (struct{}, error) {
		return struct{}{}, r.drain(ctx)
	}))
	methodCreatePoint.Handle(mux, coordinate(s, func(ctx context.Context, r *runner, q *gestav1.CreateRestorePointRequest) (*gestav1.CreateRestorePointResponse, error) {
		p, err := r.requestPoint(ctx, &pointChange{name: q.GetPoint(), create: true})
		return &gestav1.CreateRestorePointResponse{Point: &gestav1.RestorePoint{Name: p.Name, Time: timestamp(p.Time)}}, err
	}))
	methodDeletePoint.Handle(mux, coordinate(s, func(ctx context.Context, r *runner, q *gestav1.DeleteRestorePointRequest) (*gestav1.DeleteRestorePointResponse, error) {
		_, err := r.requestPoint(ctx, &pointChange{name: q.GetPoint()})
		return &gestav1.DeleteRestorePointResponse{}, err
	}))
	methodVerify.Handle(mux, coordinate(s, func(ctx context.Context, r *runner, q *gestav1.VerifyBackupRequest) (*gestav1.VerifyBackupResponse, error) {
		return r.verify(ctx, q.GetRun())
	}))
}

// recovering returns a handler that logs a panic of serve and returns it as an error.
func recovering[Q, R any](s *Server, serve func(context.Context, Q) (R, error)) func(context.Context, Q) (R, error) {
	return func(ctx context.Context, q Q) (response R, err error) {
		defer func() { errs.LogPanic(s.o.Logger, err) }()
		defer errs.Recover(&err)
		return serve(ctx, q)
	}
}

// coordinate returns a handler that calls serve with the local coordinator of the backup that the request names.
func coordinate[Q interface{ GetName() string }, R any](s *Server, serve func(context.Context, *runner, Q) (R, error)) func(context.Context, Q) (R, error) {
	return recovering(s, func(ctx context.Context, q Q) (none R, _ error) {
		s.tryRefresh(ctx)
		one, err := s.lookup(q.GetName())
		if err != nil {
			return none, err
		}
		s.mu.Lock()
		r := one.coordinatorLocked()
		s.mu.Unlock()
		if r == nil {
			return none, errs.New(errs.NoLeader, "the leader of shard %d is changing; retry", coordinatorShard)
		}
		return serve(ctx, r, q)
	})
}

// shipCall is the body of methodShip. Version and Timeline ensure that both nodes use the same repository.
type shipCall struct {
	Backup   string  `json:"backup"`
	Version  uint64  `json:"version"`
	Timeline string  `json:"timeline"`
	Request  Request `json:"request"`
}

func (s *Server) handleShip(ctx context.Context, call shipCall) (Report, error) {
	matches := func(one *session) bool {
		return one != nil && one.definition.version == call.Version && one.timeline == call.Timeline && !one.resource.Paused
	}
	s.mu.Lock()
	one := s.sessions[call.Backup]
	s.mu.Unlock()
	if !matches(one) {
		if one, _ = s.find(ctx, call.Backup); !matches(one) {
			return Report{}, errChanged(call.Backup)
		}
	}
	return one.ship(ctx, call.Request)
}
