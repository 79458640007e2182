package mirror

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
	"github.com/gesta-db/gesta/internal/tabledef"
)

// Sink is the mirror for a SQL database. It may be used by several lanes concurrently.
type Sink[C sqlsink.Conn] struct {
	sqlsink.Store[C]
	dialect Dialect[C]
}

var _ subscription.Mirror = (*Sink[sqlsink.Conn])(nil)

// New returns the mirror for the subscription with the given name and settings.
func New[C sqlsink.Conn](_ string, _ *resource.Table, dialect Dialect[C]) *Sink[C] {
	return &Sink[C]{Store: sqlsink.NewStore[C](dialect), dialect: dialect}
}

// Reach validates the subscription against the database. It leaves nothing behind.
func (s *Sink[C]) Reach(ctx context.Context) error {
	return s.WithConn(ctx, func(c C) error { return s.dialect.CheckMirror(ctx, c) })
}

// Load implements subscription.TxSink.
func (*Sink[C]) Load(context.Context, subscription.Lane) (subscription.Row, error) {
	return subscription.Row{}, errors.ErrUnsupported
}

// Commit implements subscription.TxSink.
func (*Sink[C]) Commit(context.Context, subscription.Lane, subscription.Row, []byte, []subscription.Event) error {
	return errors.ErrUnsupported
}

// ReadTables implements subscription.Mirror.
func (*Sink[C]) ReadTables(context.Context, string) (tabledef.RowReader, error) {
	return nil, errors.ErrUnsupported
}
