package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// shipTimeout limits one request to a shipper, commitTimeout the writing of a checkpoint, and loadTimeout the
	// reading of a catalog.
	shipTimeout   = 2 * time.Minute
	commitTimeout = 2 * time.Minute
	loadTimeout   = 10 * time.Minute
	// reportTimeout is how long a round waits for a slow shipper before it commits the reports of the others.
	reportTimeout = maxShipTime + time.Second
	// catchUpInterval is the interval between rounds while a shipper is behind or a caller waits for a restore point.
	catchUpInterval = 250 * time.Millisecond
	// retryInterval is the interval between rounds while the backup is not running. After quickRetries rounds in a row
	// have failed, which outlasts an election, it becomes slowRetryInterval.
	retryInterval     = time.Second
	slowRetryInterval = 5 * time.Second
	quickRetries      = 10
	// drainAttempts is the number of failed rounds in a row after which a drain fails.
	drainAttempts = 3
	// repairInterval is the time between checks of the objects without which the repository cannot be opened.
	repairInterval = 5 * time.Minute
	// keyRemovalInterval is the time between attempts to remove the encryption keys that other timelines have needed.
	keyRemovalInterval = time.Hour
)

// runner drives a Coordinator for one term of the leader of shard 1.
type runner struct {
	session *session
	status  atomic.Pointer[gestav1.BackupStatus]
	wakeCh  chan struct{}
	stopped <-chan struct{}
	// progress is that of the rounds, and heartbeats that of the heartbeat. expiryFailure describes why the last expiry
	// could not delete everything, or is nil.
	progress, heartbeats *health.Progress
	expiryFailure        atomic.Pointer[string]
	// inflation is the result of describeInflation for the last checkpoint, or nil before the first round.
	inflation atomic.Pointer[string]
	// checkpointed is the time of the last checkpoint in Unix nanoseconds.
	checkpointed atomic.Int64

	// Only the goroutine of run uses the fields in this group.
	c              Coordinator
	inFlight       map[uint32]time.Time // when each outstanding request was sent, by shard
	reports        chan shipResult
	maintenance    maintenance
	failures       int       // consecutive rounds that ended in the state Retrying
	advanced       time.Time // when progress was last recorded
	repaired       time.Time // when Repository.Repair last succeeded, or zero if it is due
	oldKeysKept    time.Time // when removeOldKeys last had to keep a key
	oldKeysRemoved bool
	announced      bool // Repository.Announce has succeeded
	beating        bool // the heartbeat has been started

	mu     sync.Mutex
	points []*pointChange
	manual *verification // the last verification that an operator requested
}

// shipResult is the outcome of one request to a shipper.
type shipResult struct {
	request Request
	report  Report
	err     error
}

// pointChange is a caller's request to create or delete a restore point.
type pointChange struct {
	name   string
	create bool
	// drain marks a flushPoint that only needs the latest state to be complete.
	drain bool
	// through is the time that the backup must cover for a new point. It is zero until the cursors have been uploaded.
	through time.Time
	// point is set before the result is sent to done.
	point repository.Point
	done  chan error
}

func newRunner(ctx context.Context, s *session) *runner {
	r := &runner{
		session: s, wakeCh: make(chan struct{}, 1), stopped: ctx.Done(), inFlight: map[uint32]time.Time{}, reports: make(chan shipResult),
		progress: s.o.Health.NewProgress(), heartbeats: s.o.Health.NewProgress(),
		c: Coordinator{Timeline: s.timeline, Cluster: s.cluster, Export: s.o.Meta.Export, Now: s.o.Clock.Now},
	}
	r.status.Store(s.initialStatus())
	return r
}

// wake starts the next round now.
func (r *runner) wake() {
	select {
	case r.wakeCh <- struct{}{}:
	default:
	}
}

// run performs rounds until ctx is done.
func (r *runner) run(ctx context.Context) {
	context.AfterFunc(ctx, r.session.o.Health.Register(r.problems))
	for {
		began := time.Now()
		_, _, changed := r.session.o.Meta.Resources(resource.KindBackup)
		r.progress.Working("uploading to the store at " + r.session.spec.To.String())
		r.collectMaintenance()
		err := errs.Guard(func() error { return r.round(ctx) })
		if ctx.Err() != nil {
			return
		}
		if errs.AsPanic(err) != nil {
			errs.LogPanic(r.session.log, err)
			r.c.catalog = nil
		}
		if r.c.diverged != "" {
			r.session.saveDivergence(r.c.diverged)
		}
		r.publish(err)
		r.failDrains()
		r.startHeartbeat(ctx)
		r.scheduleMaintenance(ctx, err)
		if !r.sleep(ctx, began, changed) {
			return
		}
	}
}

// sleep waits for the next round after one that started at began, and reports whether ctx is still active. A change of
// any resource shortens the wait, because only the time of a checkpoint shows when a resource was deleted.
func (r *runner) sleep(ctx context.Context, began time.Time, changed <-chan struct{}) bool {
	for interval := r.interval(); ; changed, interval = nil, min(interval, retryInterval) {
		select {
		case <-ctx.Done():
			return false
		case <-r.wakeCh:
			return true
		case <-time.After(interval - time.Since(began)):
			return true
		case <-changed:
		}
	}
}

// interval returns the time from the start of the last round to the start of the next.
func (r *runner) interval() time.Duration {
	switch state := r.status.Load().GetState(); {
	case state != Retrying && (len(r.pendingPoints()) > 0 || state == Uploading && r.c.behind()):
		return catchUpInterval
	case r.failures > quickRetries:
		return slowRetryInterval
	case state == Starting, state == Uploading, state == Retrying:
		return retryInterval
	}
	return time.Duration(r.session.spec.Every)
}

// round collects the shippers' reports, commits them, and changes the restore points that callers are waiting for. A
// paused backup only loads its catalog.
func (r *runner) round(ctx context.Context) error {
	if err := r.load(ctx); err != nil || r.session.resource.Paused || r.c.diverged != "" {
		return err
	}
	earlier := r.pendingPoints()
	answered := r.collectReports(ctx)
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	repairErr := r.repair(ctx)
	points := r.pendingPoints()
	force := slices.ContainsFunc(points, func(p *pointChange) bool {
		return p.create && (p.through.IsZero() || r.c.Reported(p.through) && r.c.restorable())
	})
	if err := r.c.Commit(ctx, force); err != nil || !r.c.confirmed() {
		return err
	}
	for _, p := range points {
		if p.create && p.through.IsZero() {
			// A point of several shards is cut by recorded time, and another leader's clock may be ahead.
			if p.through = r.c.Now(); len(r.c.shards) > 1 {
				p.through = p.through.Add(clockMargin)
			}
		}
		drained := p.drain && answered && slices.Contains(earlier, p) && r.c.complete()
		if (!p.create || drained || r.c.Covers(p.through)) && r.claimPoint(p) {
			err := r.changePoint(ctx, p)
			if p.done <- err; !r.c.confirmed() {
				return err
			}
		}
	}
	if repairErr != nil {
		return repairErr
	}
	return r.removeOldKeys(ctx)
}

// repair restores the objects without which the repository cannot be opened, if that is due or the last round failed.
func (r *runner) repair(ctx context.Context) error {
	now := r.c.Now()
	if !r.c.confirmed() || r.c.logsDiffer() || r.failures == 0 && now.Sub(r.repaired).Abs() < repairInterval {
		return nil
	}
	if err := r.c.Repository.Repair(ctx, r.c.catalog); err != nil {
		return fmt.Errorf("cannot check or repair the repository: %w", err)
	}
	r.repaired = now
	return nil
}

// removeOldKeys completes a change of the encryption key, now that the resource with the new key is committed.
func (r *runner) removeOldKeys(ctx context.Context) error {
	if r.oldKeysRemoved || r.session.spec.Encryption == nil || r.c.Now().Sub(r.oldKeysKept) < keyRemovalInterval {
		return nil
	}
	keptFor, err := r.c.Repository.RemoveOtherKeys(ctx, r.session.timeline, r.session.key)
	if err != nil {
		return fmt.Errorf("cannot remove the old encryption key: %w", err)
	}
	if len(keptFor) > 0 && r.oldKeysKept.IsZero() {
		r.session.log.Warn("other encryption keys still open the repository, until the timelines of the clusters that use them are deleted", "timelines", keptFor)
	}
	r.oldKeysRemoved, r.oldKeysKept = len(keptFor) == 0, r.c.Now()
	return nil
}

// load checks for a saved divergence, and opens the repository and loads the catalog if necessary.
func (r *runner) load(ctx context.Context) (err error) {
	if r.c.diverged == "" {
		if r.c.diverged, err = r.session.loadDivergence(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	if r.c.Repository, err = r.session.repository(ctx); err != nil {
		return err
	}
	paused := r.session.resource.Paused
	if err := r.c.Load(ctx, !paused); err != nil || paused || r.announced || r.c.catalog.Sequence > 0 {
		return err
	}
	err = r.c.Repository.Announce(ctx, r.c.catalog.Timeline)
	r.announced = err == nil
	return err
}

// collectReports sends a request to each shipper that has none, and waits briefly for their reports. Those that arrive
// later are accepted in the next round. It reports whether all shippers have answered a request of this round.
func (r *runner) collectReports(ctx context.Context) (answered bool) {
	accept := func(result shipResult) (shard uint32) {
		shard = result.request.After.Chain.Shard
		delete(r.inFlight, shard)
		r.c.Accept(result.request, result.report, result.err)
		return shard
	}
	for late := true; late; {
		select {
		case result := <-r.reports:
			accept(result)
		default:
			late = false
		}
	}
	awaited := map[uint32]bool{}
	for _, chain := range r.c.Chains() {
		if _, outstanding := r.inFlight[chain.Shard]; !outstanding {
			r.inFlight[chain.Shard], awaited[chain.Shard] = time.Now(), true
			request := r.c.Request(chain)
			r.session.server.start(func() { r.ship(ctx, request) })
		}
	}
	answered = len(awaited) == len(r.inFlight)
	timeout := time.NewTimer(reportTimeout)
	defer timeout.Stop()
	for len(awaited) > 0 {
		select {
		case result := <-r.reports:
			delete(awaited, accept(result))
		case <-timeout.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return answered
}

// ship sends a request to the leader of its shard, and passes the result to run.
func (r *runner) ship(ctx context.Context, q Request) {
	s, result := r.session, shipResult{request: q}
	call, cancel := context.WithTimeout(ctx, shipTimeout)
	defer cancel()
	result.report, result.err = methodShip.Send(call, s.server.leader(q.After.Chain.Shard),
		shipCall{Backup: s.resource.Name, Version: s.resource.Version().Change, Timeline: s.timeline, Request: q})
	select {
	case r.reports <- result:
	case <-ctx.Done():
	}
}

// publish updates the status after a round that ended with the error failure, and logs a change of the state.
func (r *runner) publish(failure error) {
	was := r.status.Load()
	st := proto.CloneOf(was)
	if r.c.catalog != nil {
		r.c.describe(st)
		if r.inflation.Load() == nil || st.GetStoredBytes() != was.GetStoredBytes() {
			r.inflation.Store(new(describeInflation(r.c.catalog, r.session.o.EraseEvery)))
		}
		r.checkpointed.Store(r.c.catalog.Time.UnixNano())
	}
	st.FailedDeletions = r.maintenance.failedDeletions
	if !r.session.resource.Paused {
		st.State, st.Reason = r.c.condition(failure)
		if failure := r.expiryFailure.Load(); failure != nil {
			st.Reason = cmp.Or(st.Reason, *failure)
		}
	}
	if r.failures++; st.State != Retrying {
		r.failures = 0
	}
	r.status.Store(st)
	r.recordProgress(st)
	switch log := r.session.log; {
	case st.State == was.State:
	case st.State == Diverged:
		log.Error("backup has diverged and is stopped", "reason", st.Reason)
	case st.State == Retrying:
		log.Warn("backup failed; retrying", "error", st.Reason)
	case st.State == Running && (was.State != Uploading || was.RecoveryPoint == nil):
		log.Info("backup is running", "timeline", st.Timeline)
	}
}

// pendingPoints returns the changes of restore points that callers are waiting for.
func (r *runner) pendingPoints() []*pointChange {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.points)
}

// claimPoint removes a change from the pending ones, and reports whether it was still there.
func (r *runner) claimPoint(p *pointChange) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(r.points)
	r.points = slices.DeleteFunc(r.points, func(other *pointChange) bool { return other == p })
	return len(r.points) < n
}

// changePoint creates or deletes a restore point in a checkpoint of its own.
func (r *runner) changePoint(ctx context.Context, p *pointChange) error {
	_, exists := r.c.catalog.Point(p.name)
	switch {
	case p.create && p.name == flushPoint:
		return nil
	case p.create && exists:
		return errs.New(errs.Exists, "restore point %s already exists; delete it, or choose another name", p.name).With("point", p.name)
	case !p.create && !exists:
		return errs.New(errs.NotFound, "restore point %.80s not found on the current timeline; the points of an old timeline are deleted with it", p.name).With("point", p.name)
	}
	change := r.c.DeletePoint
	if p.create {
		change = r.c.CreatePoint
	}
	if err := change(ctx, p.name); err != nil {
		return errs.New(errs.UnknownOutcome, "restore point %s may or may not have been changed: %w; check with gesta backup list", p.name, err)
	}
	p.point, _ = r.c.catalog.Point(p.name)
	return nil
}

// drain serves session.drain.
func (r *runner) drain(ctx context.Context) error {
	if _, err := r.requestPoint(ctx, &pointChange{name: flushPoint, create: true, drain: true}); err != nil {
		return errs.New(errs.Unavailable, "the upload did not finish: %s", describeState(r.currentStatus()))
	}
	return nil
}

// failDrains ends the drains that wait for a backup that keeps failing or has stopped.
func (r *runner) failDrains() {
	for _, p := range r.pendingPoints() {
		if p.drain && (r.failures >= drainAttempts || r.c.diverged != "") && r.claimPoint(p) {
			p.done <- errs.New(errs.Unavailable, "the backup is failing")
		}
	}
}

// requestPoint creates or deletes a restore point, and waits for the result.
func (r *runner) requestPoint(ctx context.Context, p *pointChange) (repository.Point, error) {
	if st := r.status.Load(); st.GetState() == Paused || st.GetState() == Diverged {
		return repository.Point{}, errs.New(errs.Conflict, "cannot change restore points: %s", describeState(st))
	}
	p.done = make(chan error, 1)
	r.mu.Lock()
	r.points = append(r.points, p)
	r.mu.Unlock()
	r.wake()
	// Give up before the caller does, so that it learns the reason.
	wait := maxPointWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*9/10)
	}
	select {
	case err := <-p.done:
		return p.point, err
	case <-time.After(wait):
	case <-ctx.Done():
	case <-r.stopped:
	}
	if r.claimPoint(p) {
		return repository.Point{}, errs.New(errs.Unavailable, "timed out before restore point %q could be created or deleted; nothing was changed: %s", p.name, describeState(r.currentStatus()))
	}
	select {
	case err := <-p.done:
		return p.point, err
	case <-ctx.Done():
		return repository.Point{}, errs.New(errs.UnknownOutcome, "stopped waiting for restore point %s; check with gesta backup list", p.name)
	}
}

// maxPointWait limits how long a call waits for the backup to reach a restore point.
const maxPointWait = 5 * time.Minute

// describeState returns a backup's state and its reason, for an error message.
func describeState(st *gestav1.BackupStatus) string {
	text := "the state of backup " + st.GetName() + " is " + st.GetState()
	if st.GetReason() != "" {
		text += " (" + st.GetReason() + ")"
	}
	return text
}
