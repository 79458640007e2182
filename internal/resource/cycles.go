package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// CycleDetector finds cycles among derived topics.
type CycleDetector struct {
	names   []string // the sources of derived topics, in insertion order
	sources map[string]*Source
	readers map[string][]string // cache of the sources that read each topic
}

// Add adds a source. It ignores external sources, which cannot be part of a cycle.
func (c *CycleDetector) Add(name string, s *Source) {
	if s.Events == nil {
		return
	}
	if c.sources == nil {
		c.sources = map[string]*Source{}
	}
	c.names, c.sources[name], c.readers = append(c.names, name), s, map[string][]string{}
}

// readersOf returns the sources that read a topic. The result is cached, because every path would otherwise scan all
// sources.
func (c *CycleDetector) readersOf(topic string) []string {
	all, known := c.readers[topic]
	if !known {
		for _, name := range c.names {
			if c.sources[name].Events.Reads(topic) {
				all = append(all, name)
			}
		}
		c.readers[topic] = all
	}
	return all
}

// Check returns an error if a source's output leads back to its input, directly or through other sources and patterns.
func (c *CycleDetector) Check(name string) error {
	first := c.sources[name]
	if first == nil {
		return nil
	}
	path := c.findCycle(first, []string{name}, map[string]bool{})
	if path == nil {
		return nil
	}
	topics := make([]string, 0, len(path)+1)
	for _, n := range path {
		topics = append(topics, c.sources[n].Topic)
	}
	topics = append(topics, first.Topic)
	return errs.New(errs.Invalid,
		"source %s would create a cycle from topic %s; change the input topics of one of these sources: %s",
		name, strings.Join(topics, " to "), strings.Join(path, ", ")).With("source", name).With("field", "events")
}

// findCycle extends a path of sources depth-first until it leads back to first. Sources in seen are dead ends.
func (c *CycleDetector) findCycle(first *Source, path []string, seen map[string]bool) []string {
	topic := c.sources[path[len(path)-1]].Topic
	if first.Events.Reads(topic) {
		return path
	}
	for _, next := range c.readersOf(topic) {
		if seen[next] {
			continue
		}
		seen[next] = true
		if found := c.findCycle(first, append(slices.Clip(path), next), seen); found != nil {
			return found
		}
	}
	return nil
}
