package committed

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// scrubTimeout is how long a request waits for its scrub. A longer scrub continues in the background.
	scrubTimeout = 10 * time.Second
	// scrubRetryInterval is the delay before a failed scrub is repeated.
	scrubRetryInterval = 10 * time.Second
	// maxScrubKeys is the number of deleted keys that one scan of a topic holds in memory.
	maxScrubKeys = 100_000
	// maxErasures is the number of events that are erased together, which is the limit of one call.
	maxErasures      = 1000
	eraseConcurrency = 16
	// typeScrubbed is the type of an empty event that ends a stream whose last entity must be erased. The last event of
	// a stream cannot be erased.
	typeScrubbed = "scrubbed"
)

// scrubber erases the entities that precede the last deletion of their key. A deletion that a snapshot has generated
// does not count, because its row may have been removed by a TRUNCATE.
type scrubber struct {
	mu   sync.Mutex
	next chan struct{} // closed when the next scrub to start has ended
	wake chan struct{}
	// done holds the position of the last deletion that this node has handled in each topic. Only runScrubber uses it.
	done map[string]position.Position
}

func newScrubber() *scrubber {
	return &scrubber{next: make(chan struct{}), wake: make(chan struct{}, 1), done: map[string]position.Position{}}
}

// deferredScrubs has a record if a scrub was requested in safe mode.
const deferredScrubs records[bool] = "scrubs/deferred"

func startScrub(r *request) (any, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return nil, err
	}
	if r.Settings.SafeMode {
		return reply{status: http.StatusAccepted}, deferredScrubs.put(r.ctx, r.session, 0, true)
	}
	r.scrubs.mu.Lock()
	ended := r.scrubs.next
	r.scrubs.mu.Unlock()
	select {
	case r.scrubs.wake <- struct{}{}:
	default:
	}
	ctx, cancel := context.WithTimeout(r.ctx, scrubTimeout)
	defer cancel()
	select {
	case <-ended:
	case <-ctx.Done():
	}
	return reply{status: http.StatusAccepted}, nil
}

// runScrubber scrubs on request, and periodically while this node is the shard's leader.
func (s *Server) runScrubber(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	tick := time.Tick(s.Settings.ScrubInterval)
	var again <-chan time.Time
	var deferred map[uint64]bool
	_ = poll(ctx, func() (_ bool, err error) {
		deferred, err = deferredScrubs.load(ctx, own)
		return err == nil, nil
	})
	if len(deferred) > 0 {
		again = time.After(0)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.scrubs.wake:
		case <-again:
		case <-tick:
			if !own.isLeader(ctx) {
				continue
			}
		}
		s.scrubs.mu.Lock()
		ended := s.scrubs.next
		s.scrubs.next, again = make(chan struct{}), nil
		s.scrubs.mu.Unlock()
		if err := errs.Guard(func() error { return own.scrub(ctx) }); err != nil && ctx.Err() == nil {
			s.Logger.Warn("failed to erase deleted entities; retrying", "error", err)
			again = time.After(scrubRetryInterval)
		} else if len(deferred) > 0 && deferredScrubs.change(ctx, own, recordChange[bool]{Clear: true}) == nil {
			deferred = nil
		}
		close(ended)
	}
}

func (s *session) scrub(ctx context.Context) error {
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return err
	}
	for _, typ := range c.list(document.KindType) {
		for more := true; more; {
			var failed error
			more, failed = s.scrubTopic(ctx, nameOf(typ.id))
			err = errors.Join(err, failed)
		}
	}
	return err
}

// streamErasure lists the events of one stream that must be erased.
type streamErasure struct {
	ids      []string
	revision uint64 // of the last of them
}

// scrubTopic handles the deletions since the previous call. It reports whether there may be more.
func (s *session) scrubTopic(ctx context.Context, topic string) (more bool, err error) {
	deleted, end := map[string]uint64{}, s.scrubs.done[topic]
	spec := readAfter(topic, end)
	truncated, err := s.truncations(ctx, spec)
	if err != nil {
		return false, err
	}
	spec.Types = [][]byte{[]byte(resource.TypeDelete)}
	err = s.scan(ctx, spec, func(e *eventwire.Recorded, at position.Position) bool {
		_, captured := e.Metadata[resource.MetadataEntityKey]
		isRowOf := func(table string) bool { return captured && e.Key != table && strings.HasPrefix(e.Key, table) }
		if end = at; e.Metadata[resource.MetadataReconciled] == "" && !slices.ContainsFunc(truncated[e.Time.UnixNano()], isRowOf) {
			deleted[entityKey(e)] = e.Offset
		}
		return len(deleted) < maxScrubKeys
	})
	if err != nil {
		return false, err
	}
	for from, full := (position.Position{}), len(deleted) > 0; full; {
		erasures, count := map[string]streamErasure{}, 0
		err := s.scan(ctx, entitiesAfter(topic, from), func(e *eventwire.Recorded, at position.Position) bool {
			if from = at; e.Offset < deleted[entityKey(e)] {
				erasures[e.Key], count = streamErasure{append(erasures[e.Key].ids, e.ID), e.Revision}, count+1
			}
			return e.Offset < end.Offset && count < maxErasures
		})
		if err == nil {
			err = s.erase(ctx, topic, erasures)
		}
		if full = count == maxErasures; err != nil {
			return false, err
		}
	}
	s.scrubs.done[topic] = end
	return len(deleted) == maxScrubKeys, nil
}

// truncations returns the stream keys of the TRUNCATEs in a read for which an earlier release may have generated
// deletions, by upstream time. Those deletions have the same time, and stream keys that extend the table's.
func (s *session) truncations(ctx context.Context, spec event.ReadSpec) (map[int64][]string, error) {
	times := map[int64][]string{}
	spec.Types = [][]byte{[]byte(tabledef.TableTruncated)}
	return times, s.scan(ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		if e.Metadata[resource.MetadataRowsKept] == "" && !e.Time.IsZero() {
			times[e.Time.UnixNano()] = append(times[e.Time.UnixNano()], e.Key)
		}
		return true
	})
}

// erase erases events, and waits until they can no longer be read.
func (s *session) erase(ctx context.Context, topic string, erasures map[string]streamErasure) error {
	var group errgroup.Group
	group.SetLimit(eraseConcurrency)
	for key, stream := range erasures {
		group.Go(func() error { return s.eraseStream(ctx, topic, key, stream) })
	}
	err := group.Wait()
	ctx, cancel := context.WithTimeout(ctx, configureTimeout)
	defer cancel()
	for key, stream := range erasures {
		if err == nil {
			err = s.awaitErased(ctx, topic, key, stream)
		}
	}
	return err
}

func (s *session) eraseStream(ctx context.Context, topic, key string, stream streamErasure) error {
	// The deletion is in another stream if the entity's key differs from the key of its table.
	head, _, err := s.gateway.Head(ctx, s.caller, []byte(topic), []byte(key))
	if err == nil && head.Revision == stream.revision {
		err = s.append(ctx, event.AppendSpec{
			Topic: topic, Key: key, Expect: event.Expect{Kind: event.Exact, Revision: head.Revision}, Events: []event.Event{{Type: typeScrubbed}},
		})
	}
	if err == nil {
		_, err = gestav1.NewErasuresClient(s.admin).Erase(ctx, &gestav1.EraseRequest{Topic: topic, Keys: []string{key}, EventIds: stream.ids, Now: true})
	}
	return err
}

// awaitErased waits until a stream's doomed events are hidden from readers.
func (s *session) awaitErased(ctx context.Context, topic, key string, stream streamErasure) error {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key), From: event.Point{Kind: event.Number, Number: stream.revision}}
	return poll(ctx, func() (erased bool, err error) {
		err = s.scan(ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
			erased = e.Revision > stream.revision
			return false
		})
		return erased, err
	})
}
