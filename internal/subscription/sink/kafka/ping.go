package kafka

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements subscription.Pinger.
func (c *baseSink) Ping(ctx context.Context) error {
	return c.failure(c.brokers.Ping(ctx))
}

// Account implements login.Holder.
func (c *baseSink) Account() *login.Account { return c.brokers.Account() }
