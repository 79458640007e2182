package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Circles finds derived topics that would be made of themselves.
type Circles struct {
	names   []string // of the sources that derive topics, in their order
	sources map[string]*Source
	readers map[string][]string // the sources that read a topic, once somebody asked
}

// Add adds a source; those of other systems begin no circle.
func (c *Circles) Add(name string, s *Source) {
	if s.Events == nil {
		return
	}
	if c.sources == nil {
		c.sources = map[string]*Source{}
	}
	c.names, c.sources[name], c.readers = append(c.names, name), s, map[string][]string{}
}

// readersOf lists the sources that read a topic. The answer is kept: with many sources, each way would ask them all.
func (c *Circles) readersOf(topic string) []string {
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

// Check refuses a source whose topic leads back to it, also by way of others and of patterns.
func (c *Circles) Check(name string) error {
	first := c.sources[name]
	if first == nil {
		return nil
	}
	way := c.back(first, []string{name}, map[string]bool{})
	if way == nil {
		return nil
	}
	topics := make([]string, 0, len(way)+1)
	for _, n := range way {
		topics = append(topics, c.sources[n].Topic)
	}
	topics = append(topics, first.Topic)
	return errs.New(errs.Invalid,
		"source %s would create a cycle from topic %s; change the input topics of one of the sources %s",
		name, strings.Join(topics, " to "), strings.Join(way, ", ")).With("source", name).With("field", "events")
}

// back continues a way from source to source until it leads to the first one. What was seen leads nowhere.
func (c *Circles) back(first *Source, way []string, seen map[string]bool) []string {
	topic := c.sources[way[len(way)-1]].Topic
	if first.Events.Reads(topic) {
		return way
	}
	for _, next := range c.readersOf(topic) {
		if seen[next] {
			continue
		}
		seen[next] = true
		if found := c.back(first, append(slices.Clip(way), next), seen); found != nil {
			return found
		}
	}
	return nil
}
