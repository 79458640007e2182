package runner

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// postponingMirror is a Mirror that has a postponed change while failing is set.
type postponingMirror struct {
	*batchTable
	failing atomic.Bool
}

func (*postponingMirror) ReadTables(context.Context, string) (tabledef.RowReader, error) {
	return nil, errors.ErrUnsupported
}

func (m *postponingMirror) Postponed(subscription.Lane) []subscription.PostponedChange {
	if !m.failing.Load() {
		return nil
	}
	return []subscription.PostponedChange{{Table: "orders", Cause: errors.New("must be owner")}}
}

func TestStatusShowsPostponedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, d := subscriptiontest.NewMemLog(), &fakeResources{changed: make(chan struct{})}
		sink := &postponingMirror{batchTable: &batchTable{MemTable: subscriptiontest.NewMemTable()}}
		d.set(subscriptionResource("copy", 1, false, mirrorSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"postgres": {TxSink: sink}})
		log.Transaction(define("shop.orders", "", 1))
		for _, failing := range []bool{true, false} {
			sink.failing.Store(failing)
			log.Transaction(row("shop.orders", "1"))
			sink.take()
			if s := singleLaneStatus(t, m); s.State != subscription.Running || strings.Contains(s.Reason, "must be owner") != failing {
				t.Errorf("failing is %t: got state %s, reason %q", failing, s.State, s.Reason)
			}
		}
	})
}
