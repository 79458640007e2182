package backup

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// maintenanceRetryInterval is the delay after a failed expiry or verification.
	maintenanceRetryInterval = 5 * time.Minute
	// verifyPollTime is how long a call waits for a verification before it returns the progress.
	verifyPollTime = 500 * time.Millisecond
)

// maintenance is a runner's state of expiry and verification. One job runs at a time, concurrently with the rounds.
// When a job is due depends on the catalog, so that restarts do not postpone it.
type maintenance struct {
	// result is nil unless a job is running. The job sends the function that applies its result.
	result chan func()
	// expiryFailed and verificationFailed are the times of the last failures.
	expiryFailed, verificationFailed time.Time
	// finished is the requested verification whose result the current round commits.
	finished        *verification
	failedDeletions uint32
}

// verification is a verification of all objects that an operator has requested.
type verification struct {
	id          string
	started     bool // used only by the runner
	read, total atomic.Int64
	// result and err are set before done is closed.
	result *repository.Verification
	err    error
	done   chan struct{}
}

// collectMaintenance applies the result of a job that has finished.
func (r *runner) collectMaintenance() {
	select {
	case apply := <-r.maintenance.result:
		r.maintenance.result = nil
		apply()
	default:
	}
}

// scheduleMaintenance starts the next job, if one is due, after a round that ended with the error failure.
func (r *runner) scheduleMaintenance(ctx context.Context, failure error) {
	m, catalog, now := &r.maintenance, r.c.catalog, r.c.Now()
	if m.finished != nil {
		close(m.finished.done)
		m.finished = nil
	}
	r.mu.Lock()
	manual := r.manual
	r.mu.Unlock()
	requested := manual != nil && !manual.started
	switch {
	case m.result != nil:
	case requested && failure != nil:
		manual.started, manual.err = true, failure
		close(manual.done)
	case failure != nil:
	case requested:
		manual.started = true
		r.startVerification(ctx, catalog, manual)
	case !r.c.confirmed() || catalog.Sequence == 0: // a diverged cluster must delete nothing
	case catalog.ExpiryDue(now) && now.Sub(m.expiryFailed).Abs() >= maintenanceRetryInterval:
		r.startExpiry(ctx, catalog)
	case catalog.VerificationDue(now) && now.Sub(m.verificationFailed).Abs() >= maintenanceRetryInterval:
		r.startVerification(ctx, catalog, nil)
	}
}

// startJob runs job in the background. The runner then calls apply with its error.
func (r *runner) startJob(job func() error, apply func(error)) {
	result := make(chan func(), 1)
	r.maintenance.result = result
	r.session.server.start(func() {
		err := errs.Guard(job)
		errs.LogPanic(r.session.log, err)
		result <- func() { apply(err) }
		r.wake()
	})
}

// startExpiry removes what the retention policy no longer requires.
func (r *runner) startExpiry(ctx context.Context, catalog *repository.Catalog) {
	m, repo, keep := &r.maintenance, r.c.Repository, r.session.spec.Keep
	var expiry *repository.Expiry
	r.startJob(func() (err error) {
		expiry, err = repo.Expire(ctx, catalog, repository.Policy{Window: time.Duration(keep.Window), Monthly: keep.Monthly})
		return err
	}, func(err error) {
		if err != nil {
			m.expiryFailed, m.failedDeletions = r.c.Now(), max(m.failedDeletions, 1)
		} else {
			r.c.AddExpiry(expiry)
			m.failedDeletions, err = uint32(expiry.FailedDeletions), expiry.DeleteError
		}
		if err == nil {
			r.expiryFailure.Store(nil)
			return
		}
		failure := "cannot delete expired objects: " + err.Error()
		r.expiryFailure.Store(&failure)
		r.session.log.Warn("failed to delete expired backup objects", "error", err)
	})
}

// startVerification starts the daily verification or, if manual is not nil, one of all objects.
func (r *runner) startVerification(ctx context.Context, catalog *repository.Catalog, manual *verification) {
	m, repo := &r.maintenance, r.c.Repository
	o := repository.VerifyOptions{Limiter: r.session.o.Limiter}
	if manual != nil {
		o = repository.VerifyOptions{All: true, Progress: func(done, total int64) {
			manual.read.Store(done)
			manual.total.Store(total)
		}}
	}
	var result *repository.Verification
	r.startJob(func() (err error) {
		result, err = repo.Verify(ctx, catalog, o)
		return err
	}, func(err error) {
		if manual != nil {
			manual.result, manual.err, m.finished = result, err, manual
			if err == nil && len(result.Unrepaired()) == 0 {
				manual.err = catalog.CheckRestorable(repository.Target{})
			}
		}
		if err != nil {
			m.verificationFailed = r.c.Now()
			r.session.log.Warn("failed to verify the backup", "error", err)
			return
		}
		r.c.AddVerification(result)
		r.repaired = time.Time{}
		if problems := result.Unrepaired(); len(problems) > 0 {
			r.session.log.Error("backup has missing or corrupt objects; uploading them again where possible",
				"objects", len(problems), "first", problems[0].Key, "reason", problems[0].Reason)
		}
	})
}

// maxListedProblems limits the damaged objects in a response.
const maxListedProblems = 1000

// verify reports on the verification with the ID run. If run is empty, it starts one unless one is in progress.
func (r *runner) verify(ctx context.Context, run string) (*gestav1.VerifyBackupResponse, error) {
	r.mu.Lock()
	if run == "" && (r.manual == nil || isClosed(r.manual.done)) {
		r.manual = &verification{id: rand.Text(), done: make(chan struct{})}
		r.wake()
	}
	v := r.manual
	r.mu.Unlock()
	if v == nil || run != "" && run != v.id {
		return nil, errs.New(errs.NotFound, "the verification was interrupted by a change of the leader or of the backup; start it again").With("field", "run")
	}
	select {
	case <-v.done:
	case <-time.After(verifyPollTime):
	case <-ctx.Done():
	}
	finished := isClosed(v.done)
	response := &gestav1.VerifyBackupResponse{Run: v.id, State: "running", ReadBytes: uint64(v.read.Load()), TotalBytes: uint64(v.total.Load())}
	switch {
	case !finished:
		return response, nil
	case v.err != nil:
		return nil, errs.New(errs.CodeOf(v.err), "cannot verify the backup: %w", v.err)
	}
	response.State = "intact"
	problems := v.result.Unrepaired()
	for _, p := range problems[:min(len(problems), maxListedProblems)] {
		response.State, response.Damaged = "damaged", append(response.Damaged, &gestav1.DamagedObject{Key: p.Key, Problem: p.Reason})
	}
	return response, nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
