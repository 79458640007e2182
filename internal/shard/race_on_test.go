//go:build race

package shard

// Everything is several times slower under the race detector, so fewer cases run.
const (
	modelChecks = "10"
	crashEvery  = 7

	maxAppendAllocations = 8 // the race detector disables optimizations and drops pooled values
)
