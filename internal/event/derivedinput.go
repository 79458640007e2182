package event

import (
	"strings"

	"github.com/gesta-db/gesta/api/position"
)

// InputOf returns the position of the event from which the event with the given ID was derived. It reports false if the
// ID does not have the form that package derived generates.
func InputOf(id string) (position.Position, bool) {
	_, rest, _ := strings.Cut(id, "-")
	for end := len(rest); end > 0; end = strings.LastIndexByte(rest[:end], '-') {
		if at, err := position.Parse(rest[:end]); err == nil && at.Offset > 0 {
			return at, true
		}
	}
	return position.Position{}, false
}
