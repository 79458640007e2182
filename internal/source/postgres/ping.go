package postgres

import "context"

// Ping implements source.Pinger. It opens no replication connection, because the server allows only a few.
func (c *Connector) Ping(ctx context.Context) error {
	s, err := connect(ctx, c.config, nil)
	if err != nil {
		return c.classify(err)
	}
	s.disconnect()
	return nil
}
