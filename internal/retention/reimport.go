package retention

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A recovery or restore rewinds the sources, which then ingest some upstream changes a second time. These can include
// the events of a stream that was erased while the source was paused. Such an erasure stays incomplete until it is
// requested again after the source has caught up.

// findReimports determines the sources that may import the streams again that the requests erase on this node. It must
// be called before the streams are read, so that an erasure covers all that a source has imported while catching up.
func (s *Erasures) findReimports(ctx context.Context, info *TopicInfo, requests []eraseRequest) error {
	if s.o.Reimports == nil || !requests[0].erasesStream() {
		return nil
	}
	var earlier []string
	for i := range requests {
		w := s.r.workers.get(info.ShardOf(requests[i].Key))
		if w == nil {
			continue
		}
		e, _, err := w.erasure(ctx, (&event.Erasure{Topic: requests[i].Topic, Key: requests[i].Key}).Name())
		if err != nil && errs.CodeOf(err) != errs.NoLeader {
			return err
		}
		if e != nil {
			earlier = append(earlier, e.Reimport...)
		}
	}
	slices.Sort(earlier)
	sources := s.o.Reimports(ctx, requests[0].Topic, slices.Compact(earlier))
	if !requests[0].Repeats.IsZero() {
		sources = append(sources, s.RewoundSources(requests[0].Topic, true)...)
		slices.Sort(sources)
		sources = slices.Compact(sources)
	}
	for i := range requests {
		requests[i].reimport = sources
	}
	return nil
}

// RewoundSources returns the sources of a topic that a recovery or restore has paused. While a restore repeats requests,
// it includes those that were already paused at the restored time, because they may have run later.
func (s *Erasures) RewoundSources(topic string, restoring bool) (names []string) {
	for _, r := range s.o.Lineage.externalSources(topic) {
		if r.AutoPaused || restoring && r.Paused {
			names = append(names, r.Name)
		}
	}
	return names
}

// PendingReimports returns the rewound sources of a topic that have not caught up. A resumed source is known to be
// rewound if it is among earlier, or if one of the topic's erasures names it.
func (s *Erasures) PendingReimports(ctx context.Context, topic string, earlier []string) ([]string, error) {
	if !s.HasExternalSource(topic) {
		return nil, nil
	}
	if _, err := s.o.Topic(ctx, topic); errs.CodeOf(err) == errs.NotFound { // a listing would need every shard
		return s.o.Reimports(ctx, topic, earlier), nil
	}
	rewound := slices.Clone(earlier)
	err := s.eachRecord(ctx, topic, nil, func(f *receipt.Record) bool {
		for _, source := range f.Reimport {
			if !slices.Contains(rewound, source) {
				rewound = append(rewound, source)
			}
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	return s.o.Reimports(ctx, topic, rewound), nil
}

// HasExternalSource reports whether a source may ingest a topic from another system.
func (s *Erasures) HasExternalSource(topic string) bool {
	return len(s.o.Lineage.externalSources(topic)) > 0
}

// externalSources returns the sources that ingest a topic from another system.
func (l *Lineage) externalSources(topic string) (all []resource.Resource) {
	for _, r := range l.Sources() {
		if spec, err := r.Source(); err == nil && spec.Events == nil && spec.MayIngest(topic) {
			all = append(all, r)
		}
	}
	return all
}
