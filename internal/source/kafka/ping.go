package kafka

import "context"

// Ping implements source.Pinger.
func (o *Connector) Ping(ctx context.Context) error {
	return o.cluster.Ping(ctx)
}
