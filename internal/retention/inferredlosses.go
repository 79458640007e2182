package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/resource"
)

// Releases up to 0.5 do not record why they remove events. Package olddata infers that, and the next leader stores the
// result.

// needsFallback reports whether an earlier release may have removed events since the causes were last recorded.
func (s *ShardLosses) needsFallback() bool {
	return len(s.Topics) > 0 && !s.record.HasCausesOf(s.term)
}

// infer returns the highest offset of a topic that a policy may have removed without a record, or 0.
func (s *ShardLosses) infer(removed event.TopicRemoval) (uint64, error) {
	if !s.needsFallback() {
		return 0, nil
	}
	return olddata.RemovedByPolicy(s.log, removed, s.hadPolicy(removed.Topic))
}

func (s *ShardLosses) hadPolicy(topic string) bool {
	if s.resources == nil {
		return false
	}
	r, declared := s.resources(resource.KindTopic, topic)
	return declared && r.HadRetention()
}

// recordInferred stores the result of infer for every topic.
func (w *Worker) recordInferred(ctx context.Context, losses *ShardLosses) error {
	if err := w.refresh(ctx); err != nil {
		return err
	}
	upTo := map[string]uint64{}
	for _, removed := range losses.Topics {
		offset, err := losses.infer(removed)
		if err != nil {
			return err
		}
		upTo[removed.Topic] = offset
	}
	return w.recordCause(ctx, coverage.Inferred, upTo)
}
