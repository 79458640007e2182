package http

import "context"

// Ping implements subscription.Pinger.
func (o *Sink) Ping(ctx context.Context) error {
	return o.Reach(ctx)
}
