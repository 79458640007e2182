// Package partition maps a key to one of a topic's partitions. Given the topic's shards, a client in any language can
// compute the shard of a stream:
//
//	shard = partitions[XXH64(key, seed 0) mod len(partitions)]
//
// The key is hashed as UTF-8, the hash is an unsigned 64-bit integer, and the partitions are in the order that the
// topic reports. The mapping never changes, because stored streams could otherwise not be found.
package partition

import "github.com/cespare/xxhash/v2"

// Of returns the zero-based index of a key's partition among n, which must be at least 1.
func Of(key []byte, n int) int {
	if n == 1 {
		return 0
	}
	return int(xxhash.Sum64(key) % uint64(n))
}
