package sqlsink

import "context"

// Ping implements subscription.Pinger.
func (s Store[C]) Ping(ctx context.Context) error {
	return s.WithConn(ctx, func(C) error { return nil })
}
