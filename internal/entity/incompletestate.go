package entity

import (
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// isIncomplete reports whether a handler has marked a state because its encoding has lost a value. Such a state is
// returned to the caller that requested it, but is not stored, and no events are folded onto it. s may be nil.
func isIncomplete(s *event.State) bool {
	return s != nil && strings.HasSuffix(s.ContentType, "; incomplete=true")
}
