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

// bytes returns an upper bound for the state's encoded size.
func (s *state) bytes() (total int) {
	for name := range s.Topics {
		total += itemOverhead + 2*len(name) + partitionBytes*len(s.Topics[name].Partitions)
	}
	for name := range s.Cursors {
		total += itemOverhead + 2*len(name) + len(s.Cursors[name].Position)
	}
	for at := range s.Resources {
		r := s.Resources[at]
		total += bytesOf(&r)
	}
	return total + s.Access.Bytes()
}

// bytesOf returns an upper bound for the encoded size of a resource, including its old versions.
func bytesOf(r *resource.Resource) int {
	total := itemOverhead + 2*len(r.Name) + len(r.ID) + len(r.From)
	for _, scope := range r.Scopes {
		total += itemOverhead + len(scope.From)
		for _, topic := range scope.Topics {
			total += len(topic) + partitionBytes
		}
	}
	for i := range r.Versions {
		total += itemOverhead + len(r.Versions[i].Spec) + len(r.Versions[i].Actor)
	}
	return total
}

// checkSize rejects a state that has grown too large. Below FeatureResources it accepts everything, to match releases
// without this limit.
func (s *state) checkSize() error {
	if s.Feature < FeatureResources {
		return nil
	}
	if size := s.bytes(); size > maxStateBytes {
		return errs.New(errs.TooLarge, "topics, cursors and resources would total %d bytes, exceeding the fixed limit of %d for cluster metadata; delete unused topics, cursors or resources",
			size, maxStateBytes).With("limit", "meta_bytes")
	}
	return nil
}
