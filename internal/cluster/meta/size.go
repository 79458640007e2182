package meta

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// The whole state is sent to a node in one message and written in one piece. If it outgrew the message size limit, a
// node that fell behind could never catch up, so changes that would make it too large are rejected.

const (
	// maxStateBytes leaves room for members and shards, which are few.
	maxStateBytes = limits.GroupBytes - 2*limits.MiB
	// itemOverhead is an upper bound for the field names and numbers of one topic, cursor, resource or resource
	// version.
	itemOverhead = 200
	// partitionBytes is an upper bound for the size of a shard number.
	partitionBytes = 8
)

// topicBytes returns an upper bound for the encoded size of a topic.
func topicBytes(name string, t *Topic) int {
	return itemOverhead + 2*len(name) + partitionBytes*len(t.Partitions)
}

// cursorBytes returns an upper bound for the encoded size of a cursor.
func cursorBytes(name string, c *Cursor) int { return itemOverhead + 2*len(name) + len(c.Position) }

// resourceBytes returns an upper bound for the encoded size of a resource, including its old versions.
func resourceBytes(r *resource.Resource) int {
	total := itemOverhead + 2*len(r.Name) + len(r.ID) + len(r.From)
	for _, scope := range r.Scopes {
		total += itemOverhead + len(scope.From)
		for _, topic := range scope.Topics {
			total += len(topic) + partitionBytes
		}
	}
	for service := range r.Use.Services {
		total += itemOverhead + len(service)
	}
	for i := range r.Versions {
		total += itemOverhead + len(r.Versions[i].Spec) + len(r.Versions[i].Actor) + len(r.Versions[i].Service)
	}
	for _, name := range r.FormerNames {
		total += itemOverhead + len(name)
	}
	return total
}

// checkSize rejects a state that has grown too large.
func (s *state) checkSize() error {
	if s.Feature < levelSizeLimit {
		return nil
	}
	if size := s.summarize().bytes; size > maxStateBytes {
		return errs.New(errs.TooLarge, "topics, cursors and resources would total %d bytes, exceeding the fixed limit of %d for cluster metadata; delete unused topics, cursors or resources",
			size, maxStateBytes).With("limit", "meta_bytes")
	}
	return nil
}
