package coveragelog

import (
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// clearance states that a captured table is covered from an offset on, during a range of Unix nanoseconds. It saves
// lookups the check until the next record or heartbeat.
type clearance struct {
	offset      uint64
	from, until int64
}

func (s *Shard) isCleared(topic string, offset uint64, now time.Time) bool {
	cached, _ := s.cleared.Load(topic)
	c, _ := cached.(clearance)
	return offset >= c.offset && c.from <= now.UnixNano() && now.UnixNano() < c.until
}

// CheckPresent returns why a captured table, as it is at an offset, may not be a current state of its database, or nil.
// isEnd is set if the offset has been the end of the log during the query. It does not block.
func (s *Shard) CheckPresent(topic string, offset uint64, isEnd bool) *coverage.Uncovered {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.loaded || s.end.Offset < offset {
		return uncovered(Unread)
	}
	now := s.log.Clock.Now()
	if s.isCleared(topic, offset, now) {
		return nil
	}
	var newest heartbeat // of the current source, which is the last
	beats := map[string]coverage.Heartbeat{}
	for _, id := range s.index.Sources(topic) {
		h := s.heartbeats[id]
		newest = h.newest()
		beat, reached := h.at(offset)
		switch {
		case reached:
			beats[id] = beat
		case len(h.latest) == 0:
			return uncovered(Unread)
		case isEnd:
			beats[id] = h.latest[0].Heartbeat
		default:
			return uncovered(viewBehind)
		}
	}
	u := s.index.CheckCapture(topic, beats, coverage.Point{Time: now, Offset: offset, Present: true})
	if u == nil && offset >= newest.offset {
		s.cleared.Store(topic, clearance{offset, now.UnixNano(), newest.Lapse().From})
	}
	return u
}

// CheckPresentTakeovers returns the result of coverage.Index.CheckTakeovers for the present at an offset. Call
// CheckPresent first. It does not block.
func (s *Shard) CheckPresentTakeovers(topic string, takeovers []coverage.Takeover, offset uint64) (u *coverage.Uncovered) {
	s.inspect(func() { u = s.index.CheckTakeovers(topic, takeovers, coverage.Point{Offset: offset, Present: true}) })
	return u
}
