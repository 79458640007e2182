package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/feature"
)

// The range of feature levels that package feature describes.
const (
	// MinFeatureLevel is the level that a cluster needs before this release serves clients.
	MinFeatureLevel = feature.MinLevel
	// MaxFeatureLevel is the highest level that this release supports.
	MaxFeatureLevel = feature.MaxLevel
)

// The levels at which the state machine's rules have changed. A log can hold commands from below them, and a replay must
// give each command its original result. For example, a rename that was applied at level 2 recorded no former name. If a
// replay recorded one, this replica's state would differ from that of a replica which starts from a snapshot.
const (
	levelPlacementChecks = 2  // putShard and removeMember reject concurrent changes
	levelSizeLimit       = 3  // checkSize applies
	levelFormerNames     = 10 // a rename records the former name
)

// RaiseFeatureLevel raises the cluster's feature level. It returns errs.Unsupported if a member does not support it.
func (m *Meta) RaiseFeatureLevel(ctx context.Context, level uint32) error {
	return m.propose(ctx, command{RaiseFeatureLevel: &level})
}
