package meta

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/event/fallback"
)

// KeepsRollback reports whether the cluster was created by a release without a feature level, and has not adopted that
// level. Adopting it would prevent a rollback, so only the explicit use of a feature may do so.
func (m *Meta) KeepsRollback(ctx context.Context, level uint32) (bool, error) {
	if err := m.Refresh(ctx); err != nil {
		return false, err
	}
	return m.state.Load().keepsRollback(level), nil
}

// LevelWarning returns the warning for a change that requires a feature level, or "" if the change cannot prevent a
// rollback. It reads the local state, so call Refresh first.
func (c *catalog) LevelWarning(level uint32) string {
	s := c.state.Load()
	_, hasOlder := c.olderMember(level)
	switch {
	case !s.keepsRollback(level):
		return ""
	case hasOlder:
		return fmt.Sprintf("this requires feature level %d, which not all nodes support; upgrade them first", level)
	}
	return fmt.Sprintf("this permanently raises the cluster's feature level from %d to %d; "+
		"rolling back to a release without that level then needs a cold backup", s.Feature, level)
}

func (s *state) keepsRollback(level uint32) bool {
	return s.createdLevel() < level && s.Feature < level
}

// createdLevel returns the highest feature level of the release that created the cluster. Releases up to 0.5 neither
// record nor preserve it. The result is then a lower bound, which can cause an extra warning but never omits one.
func (s *state) createdLevel() uint32 {
	first := s.Shards[firstShard]
	return cmp.Or(first.CreatedLevel, fallback.CreatedLevel(first.CompressByDefault))
}
