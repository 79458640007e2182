package node

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/shard"
)

// The values of compress_after that are not durations.
const (
	compressAuto  = "auto"
	compressNever = "never"
)

// compressionAge returns the age at which segments are packed, if they are.
func (c *Config) compressionAge() (time.Duration, error) {
	if c.CompressAfter == compressAuto || c.CompressAfter == compressNever {
		return shard.DefaultCompressAfter, nil
	}
	age, err := resource.ParseDuration(c.CompressAfter)
	// Elsewhere, 0 disables a feature. Here it would do the opposite, irreversibly.
	if err != nil || age <= 0 {
		return 0, invalidSetting("compress_after", "is %q; it must be auto, never or a positive duration such as 1s, 12h or 7d", c.CompressAfter)
	}
	return time.Duration(age), nil
}

func (c *Config) checkCompression() error {
	_, err := c.compressionAge()
	return err
}

// newCompression returns the policy for the node's shards, or nil if they pack nothing.
func (e *engine) newCompression(c *Config, clock clock.Clock) (*shard.Compression, error) {
	age, err := c.compressionAge()
	if err != nil || c.CompressAfter == compressNever {
		return nil, err
	}
	return &shard.Compression{
		Cutoff: func() time.Time {
			if e.host.FeatureLevel() < meta.MinFeatureLevel { // shards open before the gate
				return time.Time{}
			}
			return clock.Now().Add(-age)
		},
		Enabled: func() bool { return e.host.Meta().CompressionEnabled() },
		Enable:  func(ctx context.Context) error { return e.host.Meta().EnableCompression(ctx) },
	}, nil
}
