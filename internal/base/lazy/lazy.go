// Package lazy defers expensive initialization until first use, so that it does not delay the start of every command.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles a constant pattern on its first call, and panics if the pattern is invalid.
// Use it for a package-level pattern with counted repetitions or Unicode classes, which take milliseconds to compile.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
