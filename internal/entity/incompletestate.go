package entity

import (
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// incompleteSuffix follows the type of a state whose encoding has lost a value. Such a state is returned to the caller
// that requested it, but is not stored, and no events are folded onto it.
const incompleteSuffix = ":incomplete"

// isIncomplete reports whether the handler has marked s, which may be nil.
func (k *KindConfig) isIncomplete(s *event.State) bool {
	if s == nil {
		return false
	}
	name, marked := strings.CutSuffix(s.Type, incompleteSuffix)
	return marked && name == k.State
}

// stateForCaller returns s without the mark, since callers check the type. s may be nil.
func (k *KindConfig) stateForCaller(s *event.State) *event.State {
	if !k.isIncomplete(s) {
		return s
	}
	unmarked := *s
	unmarked.Type = k.State
	return &unmarked
}
