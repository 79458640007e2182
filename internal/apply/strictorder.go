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
func (s *Server) noteParkedStreams(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect,
) {
	if s.Lanes == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lanesTimeout)
	defer cancel()
	for i, d := range all {
		spec, ok := d.Body.(*resource.Subscription)
		if !ok || spec.Order != "strict" || effects[i].Action != resource.Changed {
			continue
		}
		list, err := s.Lanes(ctx, &gestav1.ListSubscriptionsRequest{Name: effects[i].Old.Name})
		count := fmt.Sprint(countParkedStreams(list))
		if err != nil {
			count = "number unknown"
		}
		if count != "0" {
			resp[i].Notes = append(resp[i].Notes, fmt.Sprintf("warning: parked streams (%s) stay parked, so other streams "+
				"overtake their events despite order: strict; run gesta subscriptions replay %s", count, d.Name))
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
