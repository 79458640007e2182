package kafka

import (
	"context"
	"fmt"
	"strings"
)

// Ping checks that a broker accepts the credentials. Unlike Reach, it tolerates brokers that are down.
func (c *Cluster) Ping(ctx context.Context) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	err = client.Ping(ctx)
	if IsLoginRejected(err) {
		return err
	}
	if err != nil {
		return fmt.Errorf("cannot reach any broker at %s: %w", strings.Join(c.config.Brokers, ", "), err)
	}
	return nil
}
