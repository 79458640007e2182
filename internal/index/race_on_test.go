//go:build race

package index

// underRace thins out the long single-threaded tests, which the race detector makes twenty times slower.
const underRace = 12
