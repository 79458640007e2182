package verify

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// incompleteMirror is a subscription that catches up, and then rejects the wait because a table may lack rows.
type incompleteMirror struct{ *cluster }

func (m incompleteMirror) WaitForSubscription(ctx context.Context, q *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	if _, err := m.cluster.WaitForSubscription(ctx, q); err != nil {
		return nil, err
	}
	return nil, errs.New(errs.Rejected, "the copy of public.items may be incomplete").With("incomplete", "true")
}

func TestMirrorWithIncompleteTableIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.def.Key = nil
		c.nodes[1].opts.Subscriptions = incompleteMirror{c}
		c.write(6, &record{id: 6})
		if r := c.finish(c.call(&request{Name: "copy"})); r.GetState() != Equal {
			t.Errorf("with all rows: got %v", r)
		}
		c.apply(sourceSide, change{7, &record{id: 7}}) // a row that is not in the log
		r := c.finish(c.call(&request{Name: "copy"}))
		if s := r.GetTables()[0]; r.GetState() != Different || s.GetMissing() != 1 || strings.Contains(s.GetReason(), "cannot catch up") {
			t.Errorf("with a missing row: got %v", r)
		}
	})
}
