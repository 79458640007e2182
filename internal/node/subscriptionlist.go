package node

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
)

// ListSubscriptions returns the status of subscriptions. For a single subscription, it includes the sink's messages
// about the failed events that the caller may read.
func (a subscriptionsAPI) ListSubscriptions(
	ctx context.Context, q *gestav1.ListSubscriptionsRequest,
) (*gestav1.ListSubscriptionsResponse, error) {
	list, err := a.Server.ListSubscriptions(ctx, q)
	if err == nil && q.GetName() != "" {
		a.AddMessages(ctx, q.GetName(), list.GetLanes(), func(topic string) bool {
			return a.gate.CallerSees(ctx, authz.Read, []byte(topic))
		})
	}
	return list, err
}
