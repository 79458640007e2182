package apply

import (
	"context"
	"fmt"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// lanesTimeout limits how long an apply waits for the status of subscriptions.
const lanesTimeout = 2 * time.Second

// noteParkedStreams warns if a changed subscription with strict order still has parked streams, which that order omits.
func (sc *subscriptionChecker) noteParkedStreams(ctx context.Context, p *plan) {
	if sc.lanes == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lanesTimeout)
	defer cancel()
	for c, spec := range declared[*resource.Subscription](p) {
		if spec.Order != "strict" || c.Action != resource.Changed {
			continue
		}
		list, err := sc.lanes(ctx, &gestav1.ListSubscriptionsRequest{Name: c.Old.Name})
		count := fmt.Sprint(countParkedStreams(list))
		if err != nil {
			count = "number unknown"
		}
		if count != "0" {
			c.note(fmt.Sprintf("warning: parked streams (%s) stay parked, so other streams "+
				"overtake their events despite order: strict; run gesta subscriptions replay %s", count, c.Name))
		}
	}
}

func countParkedStreams(list *gestav1.ListSubscriptionsResponse) (n int) {
	for _, lane := range list.GetLanes() {
		for _, h := range lane.GetHeld() {
			if h.GetParked() && !h.GetAlone() {
				n++
			}
		}
	}
	return n
}
