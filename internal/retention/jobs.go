package retention

import (
	"context"
	"log/slog"
)

// jobs are those of every shard, in the order in which they run. Each is begun once in a term, and then called in every round: it does what is due, and
// returns soon when that is nothing.
var jobs = []struct {
	name  string
	begin func(*Worker) func(context.Context) error
}{
	{"topics", beginClosing},
	{"erasure", beginErasing},
	{"front", trimFront},
	{"replaced", removeReplaced},
}

// job is one that was begun.
type job struct {
	name   string
	run    func(context.Context) error
	failed string // with what the last round ended
}

func begin(w *Worker) (all []*job) {
	for _, j := range jobs {
		all = append(all, &job{name: j.name, run: j.begin(w)})
	}
	return all
}

// round runs the job once. The same failure is logged once.
func (j *job) round(ctx context.Context, log *slog.Logger) {
	err := j.run(ctx)
	if ctx.Err() != nil {
		return
	}
	why := ""
	if err != nil {
		why = err.Error()
	}
	if why != "" && why != j.failed {
		log.Warn("retention job failed; retrying", "job", j.name, "error", err)
	}
	j.failed = why
}
