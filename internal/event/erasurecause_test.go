package event

import (
	"testing"
	"time"
)

// The claims of another removal could make a replica overlook erased events.
func TestReplacedRequestSharesRemovalAndClaims(t *testing.T) {
	due := time.Unix(1, 0)
	request := &Erasure{Cause: CauseNamed, Due: due, ClaimsEnd: 1}
	deletion := Erasure{Cause: CauseDeletion, Due: due, Removal: 7, ClaimsEnd: 3, Prior: request}
	if got := deletion.AsPrior(); got.Removal != 7 || got.ClaimsEnd != 3 {
		t.Errorf("the request has removal %d and claims end %d, want 7 and 3", got.Removal, got.ClaimsEnd)
	}
}
