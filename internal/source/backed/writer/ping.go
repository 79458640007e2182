package writer

import "context"

// Ping implements source.Pinger.
func (f *Connector) Ping(ctx context.Context) error {
	return f.cluster.Ping(ctx)
}
