package clustercmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/action"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// actionStatusTimeout limits how long gesta status waits for other nodes to report on the delivery of actions.
const actionStatusTimeout = 3 * time.Second

// actionWarnings describes the problems with the delivery of actions in the whole cluster. The Status call cannot
// report them, because clients use it as a probe, and it must therefore not wait for other nodes. The result is empty
// if the cluster does not respond.
func actionWarnings(a *command.App, server *client.Client) []string {
	ctx, cancel := context.WithTimeout(a.Ctx, actionStatusTimeout)
	defer cancel()
	lanes, _ := server.SubscriptionLanes(ctx, "")
	return deliveryWarnings(lanes, func(kind string) bool {
		served, unreachable, err := server.Kinds(ctx, kind)
		return err == nil && len(unreachable) == 0 && !slices.ContainsFunc(served, func(k client.ServedKind) bool { return k.Name == kind })
	})
}

// deliveryWarnings returns the warnings for the lanes that deliver actions, ordered by target kind.
func deliveryWarnings(lanes []client.SubscriptionLane, lacksHandler func(kind string) bool) (warnings []string) {
	type summary struct {
		parked          uint64
		paused, waiting bool
		stalled         []string // a warning for each lane that has parked actions and is retrying
	}
	byKind := map[string]summary{}
	for _, l := range lanes {
		kind, ok := action.KindOf(l.Subscription)
		if !ok {
			continue
		}
		s := byKind[kind]
		s.paused, s.waiting = s.paused || l.State == "paused", s.waiting || !l.WaitingSince.IsZero() || len(l.Held) > 0
		before := s.parked
		for _, h := range l.Held {
			if h.Parked {
				s.parked++
			}
		}
		if s.parked > before && l.State == "retrying" {
			s.stalled = append(s.stalled, fmt.Sprintf("actions to %s from shard %d: %s", kind, l.Shard, l.Reason))
		}
		byKind[kind] = s
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		s := byKind[kind]
		if s.parked > 0 {
			warnings = append(warnings, fmt.Sprintf("parked actions to %s: %d (gesta actions list)", kind, s.parked))
		}
		warnings = append(warnings, s.stalled...)
		if s.paused {
			warnings = append(warnings, fmt.Sprintf("actions to %s are paused (gesta subscriptions resume %s)", kind, action.SubscriptionName(kind)))
		}
		if s.waiting && lacksHandler(kind) {
			warnings = append(warnings, fmt.Sprintf("actions to %s are waiting because no handler is attached", kind))
		}
	}
	return warnings
}
