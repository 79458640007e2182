//go:build race

package seglog

// The exhaustive tests use one goroutine, so the race detector only slows them down. With it they run every fifth case,
// and without it all.
const sample = 5
