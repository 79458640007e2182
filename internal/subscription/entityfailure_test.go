package subscription

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A command that is delayed because handler processes stopped must not count against its event, or it would be parked.
func TestLostHandlerIsAnOutage(t *testing.T) {
	f := EntityFailure(errs.New(errs.Unavailable, "delayed").With("reason", "handler_lost"))
	if f.Fault != FaultSink || !f.Partial {
		t.Errorf("got %+v", f)
	}
}
