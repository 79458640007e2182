package postgres

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements source.Pinger. It opens no replication connection, because the server allows only a few.
func (c *Connector) Ping(ctx context.Context) error {
	s, err := c.connect(ctx, nil)
	if err != nil {
		return c.classify(err)
	}
	s.disconnect()
	return nil
}

// Account implements login.Holder.
func (c *Connector) Account() *login.Account { return c.account }
