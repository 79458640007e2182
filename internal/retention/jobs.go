package retention

import (
	"context"
	"strconv"

	"github.com/gesta-db/gesta/internal/health"
)

// jobs lists the jobs of every shard in execution order. Each is created once per term and then called in every round.
// It does the work that is due, and returns quickly if there is none. A long round calls Worker.advance.
var jobs = []jobType{
	{"causes", "recording the causes of earlier removals", health.RetentionStalled, newCausesJob},
	{"topics", "removing the events of deleted topics", health.ErasureStalled, newDropTopicsJob},
	{"erasure", "erasing events", health.ErasureStalled, newEraseJob},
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
	run      func(context.Context) error
	progress *health.Progress
	failed   string // the error of the previous round
}

// newJobs creates the jobs of a worker, in execution order.
func newJobs(w *Worker) (all []*job) {
	for _, j := range jobs {
		all = append(all, &job{jobType: j, run: j.begin(w), progress: w.Health.NewProgress()})
	}
	return all
}

// round runs the job once. It does not log the same error twice in a row.
func (j *job) round(ctx context.Context, w *Worker) {
	w.running = j
	j.progress.Working(j.activity)
	err := j.run(ctx)
	if err == nil || ctx.Err() != nil {
		j.failed = ""
		j.progress.Idle()
		return
	}
	j.progress.Fail(err)
	if err.Error() != j.failed {
		w.Logger.Warn("retention job failed; retrying", "job", j.name, "error", err)
	}
	j.failed = err.Error()
}

// advance records progress within the running job's round. It does not count after a failure, because each retry
// repeats the same work.
func (w *Worker) advance() {
	if j := w.running; j != nil && j.failed == "" {
		j.progress.Advance()
	}
}

// jobProblems reports the jobs of a shard that make no progress.
func jobProblems(shard uint32, all []*job) (problems []health.Problem) {
	for _, j := range all {
		problems = append(problems, j.progress.Problems(j.stalled, strconv.Itoa(int(shard)))...)
	}
	return problems
}
