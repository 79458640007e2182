package meta

import "context"

// CompressionEnabled reports whether replicas may have packed segments.
func (c *catalog) CompressionEnabled() bool { return c.state.Load().Compression }

// CompressesByDefault reports whether a node packs segments without being configured to. A cluster that an earlier
// release created does not until one of its nodes is.
func (c *catalog) CompressesByDefault() bool {
	s := c.state.Load()
	return s.Compression || (s.Shards[firstShard].CompressByDefault && c.SupportedFeatureLevel() >= FeatureDeployments)
}

// EnableCompression permits packed segments, which raises the feature level.
func (m *Meta) EnableCompression(ctx context.Context) error {
	return m.propose(ctx, command{EnableCompression: true})
}
