//go:build !unix

package index

import "github.com/cockroachdb/pebble/v2/vfs"

// mapFile returns nil, because files are not memory-mapped on this platform.
func mapFile(vfs.File, int64) []byte { return nil }

// unmapFile releases the result of mapFile.
func unmapFile([]byte) {}
