//go:build !race

package shard

const (
	modelChecks = "60"
	crashEvery  = 1

	maxAppendAllocations = 6 // exclusive; an append makes five, and a share of those of its entry
)
