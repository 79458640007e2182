package background

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
)

// The delay before a failed step is repeated doubles between these limits.
const (
	minRetryInterval = 50 * time.Millisecond
	maxRetryInterval = 2 * time.Second
)

// Job is one activity of a worker. It stalls when its steps keep failing, or when one does not advance. Its steps must
// not overlap, but its other methods are safe for concurrent use.
type Job struct {
	owner    *supervision
	activity string
	report   Report
	progress *health.Progress

	mu      sync.Mutex
	err     error // of the last step
	backoff retry.Backoff
}

// Report returns the problems that a job's stall causes. It has the restrictions of a health.Check.
type Report func(stall health.Problem) []health.Problem

// NewJob adds a job to the worker that ctx belongs to, until that returns. activity completes the phrase "no progress
// while". A stall is reported with the worker's code.
func NewJob(ctx context.Context, activity string) *Job {
	return NewJobWithReport(ctx, activity, func(stall health.Problem) []health.Problem { return []health.Problem{stall} })
}

// NewJobWithReport is like NewJob, for a job whose stall needs another code or subject.
func NewJobWithReport(ctx context.Context, activity string, report Report) *Job {
	s := attemptOf(ctx).supervision
	j := &Job{
		owner: s, activity: activity, report: report, progress: s.Health.NewProgress(),
		backoff: retry.Backoff{Min: minRetryInterval, Max: maxRetryInterval},
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobs = append(s.jobs, j)
	return j
}

// Do runs a step once, and returns its error. After an error, the caller must run another step or call Idle.
func (j *Job) Do(ctx context.Context, step func() error) (err error) {
	s := j.owner
	j.progress.Working(j.activity)
	if s.Fault != nil {
		err = s.Fault(s.worker.Name, j.activity)
	}
	if err == nil {
		err = step()
	}
	if err == nil || ctx.Err() != nil {
		j.Idle()
		return err
	}
	s.logFailure(s.Logger.With("job", j.activity), err, j.Err())
	j.fail(err)
	return err
}

// DoOrReset is like Do, for a job whose panic must not stop the worker's other jobs. After a panic, it calls reset to
// discard the job's state, and the worker continues.
func (j *Job) DoOrReset(ctx context.Context, step func() error, reset func()) (err error) {
	panicErr := catchPanic(func() { err = j.Do(ctx, step) })
	if panicErr == nil {
		return err
	}
	j.owner.recordPanic(panicErr, j.owner.Health.Now())
	j.fail(panicErr)
	reset()
	return panicErr
}

func (j *Job) fail(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.err = err
	j.progress.Fail(err)
}

// Retry runs a step until it succeeds, and reports whether it did before ctx was done.
func (j *Job) Retry(ctx context.Context, step func() error) (succeeded bool) {
	for ctx.Err() == nil {
		if err := j.Do(ctx, step); err == nil {
			return true
		}
		_ = retry.Sleep(ctx, j.NextDelay()) // the loop checks ctx
	}
	return false
}

// Watch retries a step until it succeeds, and again whenever the channel that it returned is ready, until ctx is done.
func (j *Job) Watch(ctx context.Context, step func() (changed <-chan struct{}, err error)) {
	for ctx.Err() == nil {
		var changed <-chan struct{}
		j.Retry(ctx, func() (err error) {
			changed, err = step()
			return err
		})
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// NextDelay returns the time to wait after Do has failed. It increases until a step succeeds.
func (j *Job) NextDelay() time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.backoff.Next()
}

// Advance records progress within a step. It does not count after a failed step, because a retry may repeat the same
// work and fail at the same point.
func (j *Job) Advance() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.err == nil {
		j.progress.Advance()
	}
}

// Idle records that the job has no work: a failed step has become unnecessary, or the running one waits for input.
func (j *Job) Idle() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.err = nil
	j.backoff.Reset()
	j.progress.Idle()
}

// Err returns the error of the last step, or nil if the job has been idle since.
func (j *Job) Err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.err
}
