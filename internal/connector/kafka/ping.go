package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Ping checks that a broker accepts the credentials. Unlike Reach, it tolerates brokers that are down.
func (c *Cluster) Ping(ctx context.Context) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	err = client.Ping(ctx)
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return errs.New(errs.Unauthenticated, "the broker rejected the login: %w", err)
	}
	if err != nil {
		return fmt.Errorf("cannot reach any broker at %s: %w", strings.Join(c.config.Brokers, ", "), err)
	}
	return nil
}
