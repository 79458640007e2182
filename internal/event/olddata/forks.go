package olddata

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// ForkTimes returns the recorded times of the events before and after a fork, in Unix nanoseconds. Each is 0 if there is
// no such event.
func ForkTimes(ctx context.Context, read logscan.ReadFunc, fork position.Position) (before, after int64, err error) {
	timeOfFirst := func(from event.Point, backwards bool) (int64, error) {
		spec := event.ReadSpec{Scope: event.ScopeAll, Shard: fork.Shard, From: from, Backwards: backwards}
		e, err := logscan.First(ctx, read, spec)
		if err != nil || e == nil {
			return 0, err
		}
		return e.Recorded, nil
	}
	at := event.Point{Kind: event.AtPosition, Position: fork}
	before, err = timeOfFirst(at, true)
	if err != nil && errs.CodeOf(err) != errs.Trimmed {
		return 0, 0, err
	}
	after, err = timeOfFirst(at, false)
	if errs.CodeOf(err) == errs.Trimmed {
		after, err = timeOfFirst(event.Point{Kind: event.Start}, false)
	}
	return before, after, err
}
