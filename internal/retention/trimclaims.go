package retention

import "github.com/gesta-db/gesta/internal/event"

// keepClaims ends a plan's trim before the first segment with the current unique values of an entity, which may outlive
// the events that claimed them. Expired events from there on are deleted by topic instead.
func (f *trimmer) keepClaims(p *logState, c *trimPlan) error {
	for i := range p.segments[:c.segments] {
		s := &p.segments[i].SegmentStats
		if s.Segment <= f.unclaimedUpTo {
			continue
		}
		claims := false
		err := f.topicsIn(s, func(topic string, _ uint64) { claims = claims || topic == event.Unique })
		if err == nil && claims {
			claims, err = f.Shard.HasLiveClaims(s.Segment)
		}
		if err != nil || claims {
			c.segments = i
			return err
		}
		f.unclaimedUpTo = s.Segment
		f.advance()
	}
	return nil
}
