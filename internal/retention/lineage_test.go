package retention

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A read fails with errs.Gone if another node has taken over the address of the shard's replica.
func TestUnreadableOutputIsReported(t *testing.T) {
	for code, wantReason := range map[errs.Code]bool{errs.NotFound: false, errs.Gone: true, errs.Unavailable: true} {
		l := Lineage{Read: func(context.Context, event.ReadSpec) (event.Reader, error) {
			return nil, errs.New(code, "cannot read")
		}}
		reached, reason := l.reaches(t.Context(), "orders", &output{topic: "copies", sameKeys: true}, "ann")
		if reached || (reason != "") != wantReason {
			t.Errorf("%s: got %t with reason %q; want false, with a reason: %t", code, reached, reason, wantReason)
		}
	}
}

// unindexedReader fails like a replica whose index lacks an event.
type unindexedReader struct{}

func (unindexedReader) Next(context.Context) (event.Batch, error) {
	return event.Batch{}, errs.New(errs.NotFound, "no event at offset 7")
}

func (unindexedReader) Close() {}

func TestPartlyReadOutputIsReported(t *testing.T) {
	l := Lineage{Read: func(context.Context, event.ReadSpec) (event.Reader, error) { return unindexedReader{}, nil }}
	reached, reason := l.reaches(t.Context(), "orders", &output{topic: "copies", sameKeys: true}, "ann")
	if reached || reason == "" {
		t.Errorf("got %t with reason %q; want false, with a reason", reached, reason)
	}
}
