package coveragelog

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
)

// maxHeartbeats is how many heartbeats of a source are retained for lagging views. They span more than coverage.Window.
const maxHeartbeats = 16

// heartbeats holds the latest heartbeats of a source. Each applies only to a view that has reached its offset.
type heartbeats struct {
	latest []heartbeat // oldest first; its elements are never modified
	// revision is that of the last update of the checkpoint, which has been read up to the offset end.
	revision, end uint64
}

type heartbeat struct {
	coverage.Heartbeat
	offset uint64
}

func (h *heartbeats) newest() heartbeat {
	if len(h.latest) == 0 {
		return heartbeat{}
	}
	return h.latest[len(h.latest)-1]
}

func (h *heartbeats) add(next heartbeat) {
	if len(h.latest) == 0 || next.Heartbeat != h.newest().Heartbeat {
		h.latest = append(h.latest[max(len(h.latest)+1-maxHeartbeats, 0):], next)
	}
}

// at returns the last heartbeat up to an offset, or false if all retained ones are later.
func (h *heartbeats) at(offset uint64) (coverage.Heartbeat, bool) {
	for _, beat := range slices.Backward(h.latest) {
		if beat.offset <= offset {
			return beat.Heartbeat, true
		}
	}
	return coverage.Heartbeat{}, false
}

// FollowCapture reads the records and heartbeats of a captured table up to at least a position in the current history.
func (s *Shard) FollowCapture(ctx context.Context, topic string, to position.Position) error {
	if err := s.followRecords(ctx, to); err != nil {
		return err
	}
	var sources []string
	s.inspect(func() { sources = s.index.Sources(topic) })
	for _, id := range sources {
		isCurrent := func() bool { return s.heartbeats[id].end >= to.Offset }
		err := s.updateUnless(ctx, isCurrent, func(ctx context.Context) error { return s.followSource(ctx, id, to.Offset) })
		if err != nil {
			return err
		}
	}
	return nil
}

// followSource reads a source's new heartbeats, and then the records of the lapses that they have ended.
func (s *Shard) followSource(ctx context.Context, id string, offset uint64) error {
	h := s.heartbeats[id]
	applied, err := s.applyUpdates(ctx, id, &h)
	if err == nil && !applied {
		err = s.loadHeartbeat(ctx, id, &h)
	}
	if err != nil {
		return err
	}
	if err := s.readRecords(ctx, &s.records, h.newest().offset); err != nil {
		return err
	}
	h.end = offset
	s.change(func() {
		previous := s.heartbeats[id]
		if previous.newest() != h.newest() {
			s.cleared.Clear()
		}
		s.heartbeats[id] = h
	})
	return nil
}

// applyUpdates applies the new updates of a source's checkpoint. It reports false if the checkpoint must be loaded.
func (s *Shard) applyUpdates(ctx context.Context, id string, h *heartbeats) (bool, error) {
	if h.revision == 0 {
		return false, nil
	}
	spec := source.CheckpointUpdates(id)
	spec.From = event.Point{Kind: event.Number, Number: h.revision + 1}
	spec.Stale = true // a heartbeat that is missed can only cause a warning
	for e, err := range logscan.Events(ctx, s.read, spec) {
		switch {
		case errs.CodeOf(err) == errs.Trimmed:
			return false, nil
		case err != nil:
			return false, err
		case e.Revision != h.revision+1:
			return false, nil
		}
		var update eventwire.Event
		if err := eventwire.AliasEvent(e.Event, &update); err != nil {
			return false, err
		}
		next := heartbeat{h.newest().Heartbeat, e.Offset}
		if err := next.Apply(update.Data); err != nil {
			return false, err
		}
		h.add(next)
		h.revision = e.Revision
	}
	return true, nil
}

func (s *Shard) loadHeartbeat(ctx context.Context, id string, h *heartbeats) error {
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return err
	}
	loader := &staleLoader{Shard: log}
	loaded, err := source.LoadHeartbeat(ctx, loader, id)
	if err != nil {
		return err
	}
	h.add(heartbeat{loaded, loader.last.Position.Offset})
	h.revision = loader.last.Revision
	return nil
}

// staleLoader loads streams without a quorum, as views read the log, and retains the last result.
type staleLoader struct {
	*router.Shard
	last event.LoadResult
}

func (l *staleLoader) Load(ctx context.Context, spec event.LoadSpec) (_ event.LoadResult, err error) {
	spec.Barrier = false
	l.last, err = l.Shard.Load(ctx, spec)
	return l.last, err
}
