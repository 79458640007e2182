package importcmd

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/gesta-db/gesta/client"
)

// streamCache lets an import into a non-empty topic recognize events that an earlier import wrote. It reads each short
// stream once and remembers its event IDs, which avoids one lookup per line. Events that this import writes later are
// covered by the server's deduplication.
type streamCache struct {
	read func(ctx context.Context, key string, limit int) eventReader

	mu     sync.Mutex
	known  map[string]streamIndex
	events int // total number of cached events
}

// eventReader is the subset of client.Reader that streamCache uses.
type eventReader interface {
	Next() (*client.Recorded, error)
	Close() error
}

// streamIndex maps a stream's events to their revisions. It is nil if the stream is too long to cache.
type streamIndex map[eventIdentity]uint64

// eventIdentity identifies an event within a stream.
type eventIdentity struct{ id, source string }

const (
	// MaxCachedStreamEvents and maxCachedStreamBytes are the maximum event count and payload size of a stream that is
	// cached.
	MaxCachedStreamEvents = 100
	maxCachedStreamBytes  = 1 << 20
	// maxCachedEvents limits the total size of the cache.
	maxCachedEvents = 500_000
)

func newStreamCache(server *client.Client, topic string) *streamCache {
	return &streamCache{known: map[string]streamIndex{}, read: func(ctx context.Context, key string, limit int) eventReader {
		return server.Read(ctx, client.StreamScope(topic, key), client.ReadOptions{Limit: uint64(limit)})
	}}
}

// find returns the revision of an existing event, or 0 if the stream does not have it. certain is false if the stream
// is too long to cache, in which case the caller must look the event up.
func (s *streamCache) find(ctx context.Context, key string, e *client.Event) (revision uint64, certain bool, err error) {
	s.mu.Lock()
	had, known := s.known[key]
	s.mu.Unlock()
	if !known {
		if had, err = s.readAll(ctx, key); err != nil {
			return 0, false, err
		}
		s.put(key, had)
	}
	return had[eventIdentity{e.ID, e.Source}], had != nil, nil
}

// isEmpty reports whether a stream is known to have had no events.
func (s *streamCache) isEmpty(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	had := s.known[key]
	return had != nil && len(had) == 0
}

// readAll reads and indexes a stream. It returns nil if the stream is too long to cache.
func (s *streamCache) readAll(ctx context.Context, key string) (streamIndex, error) {
	r := s.read(ctx, key, MaxCachedStreamEvents+1)
	defer r.Close()
	had := streamIndex{}
	for size := 0; ; {
		e, err := r.Next()
		if errors.Is(err, io.EOF) || client.CodeOf(err) == client.CodeNotFound {
			return had, nil
		}
		if err != nil {
			return nil, err
		}
		had[eventIdentity{e.ID, e.Source}] = e.Revision
		if size += len(e.Data); len(had) > MaxCachedStreamEvents || size > maxCachedStreamBytes {
			return nil, nil
		}
	}
}

// put caches the index of a stream.
func (s *streamCache) put(key string, had streamIndex) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.events += len(had) + 1; s.events > maxCachedEvents {
		clear(s.known)
		s.events = len(had) + 1
	}
	s.known[key] = had
}
