package lane

import (
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/subscription"
)

// actionsAtHoldLimit reports whether the lane delivers actions and cannot hold another pair until an operator resolves
// the parked ones.
func (pr *progress) actionsAtHoldLimit() bool {
	_, ok := action.KindOf(pr.settings.Name)
	return ok && len(pr.Holds) >= MaxHolds && countHolds(&pr.Checkpoint, subscription.Hold.Parked) > 0
}

// limitRestart returns the position from which a subscription restarts if the given one is requested. A subscription
// that delivers actions never moves past an undelivered one, which would leave it without an outcome.
func (pr *progress) limitRestart(at position.Position) position.Position {
	if _, ok := action.KindOf(pr.settings.Name); !ok {
		return at
	}
	at.Offset = min(at.Offset, pr.Position.Offset)
	for _, h := range pr.Holds {
		at.Offset = min(at.Offset, max(h.Offset, 1)-1)
	}
	return at
}
