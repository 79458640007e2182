package retention

import "github.com/gesta-db/gesta/internal/shard"

// maxCachedTopics limits the entries in a topicCache. There is one per topic and segment, of about 24 bytes. Segments
// that do not fit are looked up in the index.
const maxCachedTopics = 1 << 20

// topicCache caches the topics of each segment. A shard can have many thousands of segments, and every round examines
// all of them.
type topicCache struct {
	by    map[uint64]segmentTopics // by segment
	names map[string]string        // interned topic names
	sum   int                      // number of cached entries; see maxCachedTopics
	first uint64                   // the first segment of the log
}

// segmentTopics lists the topics in one generation of a segment.
type segmentTopics struct {
	generation uint64
	topics     []topicCount
}

// topicCount is the number of a topic's events in a segment.
type topicCount struct {
	name   string
	events uint64
}

// topicsIn calls f with the name and event count of every topic in a sealed segment.
func (w *Worker) topicsIn(e *shard.SegmentStats, f func(topic string, events uint64)) error {
	all, known := w.topics.by[e.Segment]
	if !known || all.generation != e.Generation {
		all = segmentTopics{generation: e.Generation}
		if err := w.Shard.TopicsIn(e, func(topic []byte, events uint64) {
			all.topics = append(all.topics, topicCount{w.topics.name(topic), events})
		}); err != nil {
			return err
		}
		w.topics.put(e.Segment, all)
	}
	for _, t := range all.topics {
		f(t.name, t.events)
	}
	return nil
}

// name returns the interned name of a topic.
func (o *topicCache) name(topic []byte) string {
	name, known := o.names[string(topic)]
	if !known {
		if o.names == nil {
			o.names = map[string]string{}
		}
		name = string(topic)
		o.names[name] = name
	}
	return name
}

// put caches the topics of a segment if there is room.
func (o *topicCache) put(segment uint64, all segmentTopics) {
	o.evict(segment)
	if size := len(all.topics) + 1; o.sum+size <= maxCachedTopics {
		if o.by == nil {
			o.by = map[uint64]segmentTopics{}
		}
		o.by[segment], o.sum = all, o.sum+size
	}
}

// evict evicts a segment.
func (o *topicCache) evict(segment uint64) {
	if was, known := o.by[segment]; known {
		delete(o.by, segment)
		o.sum -= len(was.topics) + 1
	}
}

// evictBefore evicts the segments that have been trimmed.
func (o *topicCache) evictBefore(first uint64) {
	if first == o.first {
		return
	}
	o.first = first
	for segment := range o.by {
		if segment < first {
			o.evict(segment)
		}
	}
}
