package background

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
)

// The delay before a restart doubles between these limits. A restarted worker reads its state from the log again.
const (
	minRestartInterval = 100 * time.Millisecond
	maxRestartInterval = 10 * time.Second
)

const panicRemedy = "report this bug with the stack trace in the node's log; the worker restarts automatically"

// Runner runs workers. All of its fields are optional.
type Runner struct {
	Health *health.Registry
	Logger *slog.Logger
	// Panicked is called for each recovered panic.
	Panicked func()
	// Fault is called at the start of each step, which fails if it returns an error. Only tests set it.
	Fault func(worker, activity string) error
}

// Worker identifies a worker on one shard.
type Worker struct {
	Name  string
	Shard uint32
	// Problem is the code with which the worker is reported. Its kind must be "shard" or "worker".
	Problem health.Code
}

// subject returns the subject of the worker's problems.
func (w Worker) subject() string {
	shard := strconv.Itoa(int(w.Shard))
	if w.Problem.Definition().Kind == "shard" {
		return shard
	}
	return w.Name + "/" + shard
}

// Run calls work, and calls it again after each panic until ctx is done. Each call starts after the goroutines of the
// previous one have returned.
func (r Runner) Run(ctx context.Context, w Worker, work func(context.Context)) {
	s := r.supervise(w)
	defer r.Health.Register(s.problems)()
	backoff := retry.Backoff{Min: minRestartInterval, Max: maxRestartInterval}
	for ctx.Err() == nil {
		startedAt := time.Now()
		panicked := s.runOnce(ctx, work)
		if !panicked {
			return
		}
		if time.Since(startedAt) >= r.Health.Threshold() {
			backoff.Reset()
		}
		_ = backoff.Wait(ctx) // the loop checks ctx
	}
}

// supervision is one call of Runner.Run.
type supervision struct {
	Runner
	worker Worker

	mu        sync.Mutex
	jobs      []*Job    // of the current attempt
	lastPanic error     // nil if there has been none
	resumedAt time.Time // when work continued after lastPanic; zero while a restart is pending
}

func (r Runner) supervise(w Worker) *supervision {
	if r.Logger == nil {
		r.Logger = slog.New(slog.DiscardHandler)
	}
	r.Logger = r.Logger.With("worker", w.Name, "shard", w.Shard)
	return &supervision{Runner: r, worker: w}
}

// runOnce calls work, and waits for its goroutines. It reports whether any of them has panicked.
func (s *supervision) runOnce(ctx context.Context, work func(context.Context)) (panicked bool) {
	s.mu.Lock()
	s.resumedAt = s.Health.Now()
	s.mu.Unlock()

	a := &attempt{supervision: s}
	ctx, a.cancel = context.WithCancelCause(context.WithValue(ctx, attemptKey{}, a))
	// A worker that ignores its cancellation blocks its successor, in this term or a later one.
	stopping := s.Health.NewProgress()
	context.AfterFunc(ctx, func() { stopping.Working("stopping the " + s.worker.Name + " worker") })
	defer s.Health.Register(func() []health.Problem { return s.stalls(stopping) })()

	Contain(ctx, func() { work(ctx) })
	a.cancel(nil)
	a.goroutines.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobs = nil
	return errs.AsPanic(context.Cause(ctx)) != nil
}

// logFailure counts a panic, and logs an error unless it repeats the previous one, which may be nil.
func (s *supervision) logFailure(log *slog.Logger, err, previous error) {
	isPanic := errs.AsPanic(err) != nil
	if isPanic && s.Panicked != nil {
		s.Panicked()
	}
	switch {
	case previous != nil && previous.Error() == err.Error():
	case isPanic:
		errs.LogPanic(log, err)
	case isRoutine(err):
		log.Info("background job is delayed; retrying", "error", err)
	default:
		log.Warn("background job failed; retrying", "error", err)
	}
}

// isRoutine reports whether a healthy cluster can return err, as under load or during an election.
func isRoutine(err error) bool {
	switch errs.CodeOf(err) {
	case errs.Busy, errs.Conflict, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
		return true
	}
	return false
}

// recordPanic reports a panic. resumedAt is zero if the panic ends the current attempt.
func (s *supervision) recordPanic(err error, resumedAt time.Time) {
	s.mu.Lock()
	previous := s.recentPanic()
	s.lastPanic = err
	s.resumedAt = resumedAt
	s.mu.Unlock()
	s.logFailure(s.Logger, err, previous)
}

// recentPanic returns the last panic, or nil if the worker has since run for the stall threshold. s.mu must be held.
func (s *supervision) recentPanic() error {
	if !s.resumedAt.IsZero() && s.Health.Now().Sub(s.resumedAt) >= s.Health.Threshold() {
		return nil
	}
	return s.lastPanic
}

// problems is the worker's health check.
func (s *supervision) problems() (all []health.Problem) {
	s.mu.Lock()
	jobs, recent := s.jobs, s.recentPanic()
	s.mu.Unlock()
	if recent != nil {
		all = append(all, health.Problem{
			Code: s.worker.Problem, Severity: health.Error, Subject: s.worker.subject(), Remedy: panicRemedy,
			Cause: fmt.Sprintf("the %s worker crashed: %v", s.worker.Name, recent),
		})
	}
	for _, j := range jobs {
		for _, stall := range s.stalls(j.progress) {
			all = append(all, j.report(stall)...)
		}
	}
	return all
}

// stalls returns the worker's problem if p is stalled.
func (s *supervision) stalls(p *health.Progress) []health.Problem {
	since, cause, stalled := p.Stalled()
	if !stalled {
		return nil
	}
	return []health.Problem{{Code: s.worker.Problem, Subject: s.worker.subject(), Since: since, Cause: cause}}
}
