package source

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger is a Connector that can test its access to the upstream system inexpensively.
type Pinger interface {
	// Ping connects and authenticates. Its error contains no secrets.
	Ping(ctx context.Context) error
}

// Ping creates the connector of a source or Kafka-backed topic, which reads its secrets, and tests its connection.
// A rejected login has the code errs.Unauthenticated.
func (m *Sources) Ping(ctx context.Context, r *resource.Resource) error {
	connector, err := m.openForCheck(r, nil)
	if err != nil {
		return err
	}
	if remote, ok := connector.(Pinger); ok {
		err = remote.Ping(ctx)
	}
	if errors.As(err, new(*StopError)) {
		return errs.New(errs.Unauthenticated, "%w", err)
	}
	return err
}
