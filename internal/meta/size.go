package meta

import (
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// The whole state travels to a node in one message, and is written in one piece. Past what such a message may have, a
// node that was away could never come back: so what would make the state larger is refused before.

const (
	// mostStateBytes leaves room for members and shards, which are few.
	mostStateBytes = limits.GroupBytes - 2*limits.MiB
	// partBytes is more than the names and numbers of fields take in the state, for a topic, a cursor, a resource or one
	// of its versions.
	partBytes = 200
	// partitionBytes is more than a shard's number takes.
	partitionBytes = 8
)

// bytes is more than the state has when it is written.
func (s *state) bytes() (total int) {
	for name := range s.Topics {
		total += partBytes + 2*len(name) + partitionBytes*len(s.Topics[name].Partitions)
	}
	for name := range s.Cursors {
		total += partBytes + 2*len(name) + len(s.Cursors[name].Position)
	}
	for at := range s.Resources {
		r := s.Resources[at]
		total += bytesOf(&r)
	}
	return total + s.Access.Bytes()
}

func bytesOf(r *resource.Resource) int {
	total := partBytes + 2*len(r.Name) + len(r.ID) + len(r.From)
	for _, scope := range r.Scopes {
		total += partBytes + len(scope.From)
		for _, topic := range scope.Topics {
			total += len(topic) + partitionBytes
		}
	}
	for i := range r.Versions {
		total += partBytes + len(r.Versions[i].Spec) + len(r.Versions[i].Actor)
	}
	return total
}

// room refuses a state that grew too large. Clusters that never declared anything are judged as releases without
// resources judge.
func (s *state) room() error {
	if s.Feature < FeatureResources {
		return nil
	}
	if size := s.bytes(); size > mostStateBytes {
		return errs.New(errs.TooLarge, "topics, cursors and resources would total %d bytes, exceeding the fixed limit of %d for cluster metadata; delete unused topics, cursors or resources",
			size, mostStateBytes).With("limit", "meta_bytes")
	}
	return nil
}
