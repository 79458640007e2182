// Package feature defines the feature levels of a cluster. Each release adds one level, and a cluster adopts it once
// every member supports it. From then on, releases that do not support the level are rejected, because they could derive
// a different state from the same log.
//
// A node serves clients only at MinLevel or above, so nothing checks for a feature of the previous release. What that
// release would misread waits for MaxLevel, through meta.Meta.IsUpgraded.
package feature

// The range of levels at which this release serves clients.
const (
	// MinLevel is the level of release 0.7, the oldest from which a rolling upgrade can start.
	MinLevel = 11
	// MaxLevel is the level of this release.
	MaxLevel = 12
)
