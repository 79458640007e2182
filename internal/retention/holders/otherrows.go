package holders

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// SinkWarnings implements the field of retention.ErasureOptions.
func (f *Finder) SinkWarnings(topic string) (all []notice.Notice) {
	subscriptions, version, _ := f.meta.Resources(resource.KindSubscription)
	warnings := f.sinkWarnings.get(subscriptions, version)
	if len(warnings) == 0 {
		return nil
	}
	topics := f.reachedByTombstones(topic)
	for _, w := range warnings {
		if slices.ContainsFunc(topics, w.spec.Reads) {
			all = append(all, notice.Notice{Code: notice.SinkDeletesOtherRows, Text: w.text})
		}
	}
	return all
}

type sinkWarning struct {
	spec *resource.Subscription
	text string
}

// sinkWarningCache holds the warnings for one version of the resources, so that a deletion compiles no expressions.
type sinkWarningCache struct {
	mu       sync.Mutex
	version  uint64
	warnings []sinkWarning
}

func (c *sinkWarningCache) get(subscriptions []resource.Resource, version uint64) []sinkWarning {
	c.mu.Lock()
	defer c.mu.Unlock()
	if version == c.version {
		return c.warnings
	}
	c.version = version
	c.warnings = nil
	sinks := rowscope.Sinks(subscriptions)
	for _, s := range sinks {
		if text := rowscope.Warning(s.Name, s.Spec, sinks); text != "" {
			c.warnings = append(c.warnings, sinkWarning{s.Spec, text})
		}
	}
	return c.warnings
}

// reachedByTombstones returns a topic and the derived topics to which its tombstones propagate.
func (f *Finder) reachedByTombstones(topic string) []string {
	sources, _, _ := f.meta.Resources(resource.KindSource)
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		for _, r := range sources {
			s, err := r.Source()
			if err != nil || s.Events == nil || isRekeyed(s) {
				continue
			}
			if s.Events.Reads(topics[i]) && !slices.Contains(topics, s.Topic) {
				topics = append(topics, s.Topic)
			}
		}
	}
	return topics
}
