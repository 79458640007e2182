package retention

import (
	"context"
	"log/slog"
)

// jobs lists the jobs of every shard in execution order. Each is created once per term and then called in every round.
// It does the work that is due, and returns quickly if there is none.
var jobs = []struct {
	name  string
	begin func(*Worker) func(context.Context) error
}{
	{"topics", newDropTopicsJob},
	{"erasure", newEraseJob},
	{"front", newTrimJob},
	{"replaced", newCompactJob},
}

// job is a running job.
type job struct {
	name   string
	run    func(context.Context) error
	failed string // the error of the previous round
}

// newJobs creates the jobs of a worker, in execution order.
func newJobs(w *Worker) (all []*job) {
	for _, j := range jobs {
		all = append(all, &job{name: j.name, run: j.begin(w)})
	}
	return all
}

// round runs the job once. It does not log the same error twice in a row.
func (j *job) round(ctx context.Context, log *slog.Logger) {
	err := j.run(ctx)
	if ctx.Err() != nil {
		return
	}
	reason := ""
	if err != nil {
		reason = err.Error()
	}
	if reason != "" && reason != j.failed {
		log.Warn("retention job failed; retrying", "job", j.name, "error", err)
	}
	j.failed = reason
}
