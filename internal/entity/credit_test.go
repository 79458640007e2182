package entity

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// A task that has timed out keeps its credit for as long as the handler hangs.
func TestHungEntityLeavesCreditForOthers(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Timeout: durationpb.New(time.Second)})
	for round := range 3 * defaultCredit / maxTaskCommands {
		for range maxTaskCommands {
			s.send("hung")
		}
		s.tasks = nil
		s.wait(time.Second / 2)
		other := s.send(fmt.Sprint("other", round))
		s.respond(true)
		s.failed(other, errs.Rejected, "rejection_code", "no")
		s.wait(time.Second / 2)
	}
	if s.att.credit < defaultCredit/3 {
		t.Errorf("the hung entity has left %d of %d credits", s.att.credit, defaultCredit)
	}
}
