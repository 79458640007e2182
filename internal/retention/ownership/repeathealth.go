package ownership

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/router"
)

// failedRepetitions tracks the owners whose newest request a restore has repeated with gaps.
type failedRepetitions struct {
	mu         sync.Mutex
	ownerships map[string]string // by the record's key
}

// WatchRepetitions reports a problem until the requests that Repeat could not complete have been made again. It runs on
// the leader of the first shard, after Repeat, so no further ones can appear.
func (s *Service) WatchRepetitions(ctx context.Context, lead router.LeaderHandle) {
	if lead.Shard != router.FirstShard {
		return
	}
	failed := &failedRepetitions{ownerships: map[string]string{}}
	defer s.Health.Register(failed.problems)()
	job := background.NewJob(ctx, "checking the erasures that a restore has repeated")
	update := func(e *eventwire.Recorded) error {
		job.Advance()
		return failed.update(e)
	}
	var reached position.Position
	job.Retry(ctx, func() (err error) {
		reached, err = s.loadCheckpoint(ctx)
		return err
	})
	for ctx.Err() == nil {
		job.Retry(ctx, func() (err error) {
			reached, err = s.readRecords(ctx, reached, update)
			return err
		})
		if len(failed.problems()) == 0 {
			return
		}
		_ = retry.Sleep(ctx, pollInterval) // the loop checks ctx
	}
}

// isFailedRepetition reports whether a restore has repeated a finished record's request with gaps.
func (r *record) isFailedRepetition() bool { return r.Request.Repeated && r.Request.hasGaps() }

func (f *failedRepetitions) update(e *eventwire.Recorded) error {
	if e.Type != typeFinished {
		return nil
	}
	var r record
	if err := json.Unmarshal(e.Data, &r); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.isFailedRepetition() {
		f.ownerships[e.Key] = r.Ownership
	} else {
		delete(f.ownerships, e.Key)
	}
	return nil
}

// problems returns a problem for each ownership. It omits the owners' IDs, which are personal data.
func (f *failedRepetitions) problems() (all []health.Problem) {
	f.mu.Lock()
	defer f.mu.Unlock()
	counts := map[string]int{}
	for _, ownership := range f.ownerships {
		counts[ownership]++
	}
	for ownership, count := range counts {
		cause := fmt.Sprintf("a restore could not repeat the erasure of %d of its owners completely", count)
		all = append(all, health.Problem{Code: health.ErasureIncomplete, Subject: ownership, Cause: cause})
	}
	return all
}
