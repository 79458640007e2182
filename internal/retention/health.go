package retention

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/health"
)

// holdWarningRatio is the fraction of its retention hold that a reader may use before that is a problem.
const holdWarningRatio = 0.5

// Problems is the health check that reports the readers that are about to miss expired events. The jobs of each shard
// have their own check.
func (r *Retention) Problems() (all []health.Problem) {
	now := r.o.Clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for shard, s := range r.status { // Status would copy the reason of every topic
		for _, k := range slices.Concat(s.Blockers, r.compaction[shard].blockers) {
			if k.holdUsed(now) > holdWarningRatio {
				all = append(all, health.Problem{
					Code: health.RetentionHoldExpiring, Subject: cmp.Or(k.Topic, k.CompactedTopic),
					Cause: fmt.Sprintf("%s %s has not received events that will be deleted at %s", k.Kind, k.Name, k.Until.UTC().Format(time.RFC3339)),
				})
			}
		}
	}
	return all
}

// holdUsed returns the fraction of the reader's retention hold that has passed, or 0 if the hold never expires.
func (k *Blocker) holdUsed(now time.Time) float64 {
	if k.Until.IsZero() {
		return 0
	}
	return float64(now.Sub(k.Since)) / float64(k.Until.Sub(k.Since))
}

// PauseCheck returns the health check that reports paused retention policies.
func PauseCheck(group *meta.Meta) health.Check {
	return health.Cached(func() ([]health.Problem, <-chan struct{}) {
		_, _, changed := group.ForWorkers().Resources("")
		paused := group.RetentionTopics(true)
		if len(paused) == 0 {
			return nil, changed
		}
		cause := fmt.Sprintf("retention policies that are paused by a recovery, a restore or --paused: %d", len(paused))
		return []health.Problem{{Code: health.RetentionPaused, Subject: "retention", Cause: cause}}, changed
	})
}
