package kafka

import "context"

// Ping implements subscription.Pinger.
func (c *baseSink) Ping(ctx context.Context) error {
	return c.failure(c.brokers.Ping(ctx))
}
