package http

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestHandlerFailureHasItsOwnTitle(t *testing.T) {
	for reason, ofHandler := range map[string]bool{"handler_failed": true, "handler_fault": true, "replay": true, "": false} {
		p := problemOf(errs.New(errs.Internal, "failed").With("reason", reason))
		if (p.Title != errs.RowOf(errs.Internal).Meaning) != ofHandler || p.Code != errs.Internal {
			t.Errorf("the problem for the reason %q is %+v", reason, p)
		}
	}
}
