package backup

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// startHeartbeat starts the timeline's heartbeat once this cluster is known to be its writer. A cluster whose backup an
// operator has paused is still running, but one that was paused automatically may be a copy.
func (r *runner) startHeartbeat(ctx context.Context) {
	s := r.session
	if r.beating || !r.c.confirmed() && (r.c.catalog == nil || r.c.diverged != "" || !s.resource.Paused || s.resource.AutoPaused) {
		return
	}
	r.beating = true
	h := &repository.Heartbeat{Repository: r.c.Repository, Timeline: s.timeline, PollInterval: min(time.Duration(s.spec.Every), repository.MaxPollInterval)}
	s.server.start(func() {
		for r.status.Load().GetState() != Diverged {
			poll, cancel := context.WithTimeout(ctx, commitTimeout)
			err := errs.Guard(func() error { return h.Poll(poll, time.Unix(0, r.checkpointed.Load())) })
			cancel()
			if err == nil {
				r.heartbeats.Idle()
			} else {
				r.heartbeats.Working("backing up to " + s.spec.To.String())
				r.heartbeats.Fail(err)
			}
			if retry.Sleep(ctx, h.PollInterval) != nil {
				return
			}
		}
	})
}
