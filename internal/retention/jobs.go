package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/health"
)

// jobs lists the jobs of every shard in execution order. Each is created once per Worker, and again after it panics. In
// every round, it does the work that is due, and returns quickly if there is none. A long round calls Worker.advance.
var jobs = []jobType{
	{"causes", "recording the causes of earlier removals", health.RetentionStalled, newCausesJob},
	{"topics", "removing the events of deleted topics", health.ErasureStalled, newDropTopicsJob},
	{"erasure", "erasing events", health.ErasureStalled, beginEraseJob},
	{"front", "deleting expired events", health.RetentionStalled, newTrimJob},
	{"replaced", "compacting topics", health.RetentionStalled, newCompactJob},
}

// jobType describes a job.
type jobType struct {
	name     string
	activity string      // what the job does, for problems
	stalled  health.Code // the problem of a job that keeps failing or hangs
	begin    func(*Worker) func(context.Context) error
}

// job is a running job.
type job struct {
	jobType
	run   func(context.Context) error
	steps *background.Job // set by supervise
}

// newJobs creates the jobs of a worker, in execution order.
func newJobs(w *Worker) (all []*job) {
	for _, j := range jobs {
		all = append(all, &job{jobType: j, run: j.begin(w)})
	}
	return all
}

// supervise adds the job to the background worker that ctx belongs to.
func (j *job) supervise(ctx context.Context) {
	j.steps = background.NewJobWithReport(ctx, j.activity, func(stall health.Problem) []health.Problem {
		stall.Code = j.stalled
		return []health.Problem{stall}
	})
}

// round runs the job once. A failure or a panic does not delay the other jobs, and is retried in the next round.
func (j *job) round(ctx context.Context, w *Worker) {
	w.running = j
	reset := func() { j.run = j.begin(w) }
	_ = j.steps.DoOrReset(ctx, func() error { return j.run(ctx) }, reset)
}

// advance records progress within the running job's round.
func (w *Worker) advance() {
	if w.running != nil {
		w.running.steps.Advance()
	}
}
