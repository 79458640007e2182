//go:build race

package inspect

// flips is the approximate number of bytes per file that are corrupted, one at a time. The race detector makes each
// check several times slower.
const flips = 6
