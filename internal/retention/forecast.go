package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/resource"
)

// Forecast describes the effect that a policy would have on a topic's current events in one shard.
type Forecast struct {
	Shard uint32 `json:"shard"`
	// Events and Bytes would be deleted immediately, unless readers hold them.
	Events uint64 `json:"events,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"`
	// LaterEvents counts the events of the segments that exceed a limit, but cannot be deleted yet.
	LaterEvents uint64 `json:"later_events,omitempty"`
}

// Forecast returns the effect of a policy on each of the topic's shards that this node leads.
func (r *Retention) Forecast(ctx context.Context, topic string, keep *resource.RetentionPolicy, shards []uint32) (all []Forecast, err error) {
	policy := *policyOf(keep, len(shards))
	for _, number := range shards {
		w := r.workers.get(number)
		if w == nil {
			continue
		}
		f, err := w.forecast(ctx, topic, policy)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// forecast plans a trim of the shard as if the topic had the given policy, without deleting anything.
func (w *Worker) forecast(ctx context.Context, topic string, policy Policy) (Forecast, error) {
	if !policy.limited() {
		return Forecast{Shard: w.Number}, nil // the policy trims nothing
	}
	scratch := Worker{Options: w.Options, Number: w.Number, Log: w.Log, Shard: w.Shard, Logger: w.Logger, parent: w.parent}
	scratch.tracker.Time = wall(w.Clock.Now()).Add(minAge)
	policies := map[string]Policy{topic: policy}
	others, _ := w.Options.Policies(w.Number)
	for name, other := range others {
		if name != topic {
			policies[name] = other
		}
	}
	scratch.Rules = policies
	f := &trimmer{Worker: &scratch, usages: map[string]map[uint64]*cachedUsage{}}
	p, err := f.inspect(ctx)
	result := Forecast{Shard: w.Number}
	if err != nil || len(p.segments) == 0 {
		return result, err
	}
	n, _ := p.deletable(topic)
	n = min(n, len(p.segments)-1)
	result.LaterEvents = p.eventsOverLimit(topic, n)
	for i := range n {
		has := p.segments[i].topics[topic]
		result.Events, result.Bytes = result.Events+has.events, result.Bytes+max(has.bytes, estimateBytes(&p.segments[i], has))
	}
	return result, nil
}

// eventsOverLimit counts a topic's events in the segments that exceed a limit in whole or in part, starting at from.
func (p *logState) eventsOverLimit(topic string, from int) (events uint64) {
	policy := p.policies[topic]
	var left usage
	for i := len(p.segments) - 1; i >= from; i-- {
		has := p.segments[i].topics[topic]
		left.events += has.events
		left.bytes += has.bytes
		if p.limitExceededWithin(&policy, &p.segments[i], left) {
			events += has.events
		}
	}
	return events
}

// estimateBytes estimates the bytes that some events occupy in a segment, assuming that all events have the same size.
func estimateBytes(s *segmentInfo, has usage) int64 {
	all := uint64(0)
	for _, t := range s.topics {
		all += t.events
	}
	return s.Bytes * int64(has.events) / int64(max(all, 1))
}
