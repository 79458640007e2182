package meta

import "context"

// CompressionEnabled reports whether replicas may have packed segments.
func (c *catalog) CompressionEnabled() bool { return c.state.Load().Compression }

// EnableCompression records that replicas may have packed segments.
func (m *Meta) EnableCompression(ctx context.Context) error {
	return m.propose(ctx, command{EnableCompression: true})
}
