package subscription

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/test/testkit"
)

// postponingMirror is a Mirror that has a postponed change while failing is set.
type postponingMirror struct {
	*batchTable
	failing atomic.Bool
}

func (*postponingMirror) ReadTables(context.Context, string) (tabledef.RowReader, error) {
	return nil, errors.ErrUnsupported
}

func (m *postponingMirror) Postponed(Lane) []PostponedChange {
	if !m.failing.Load() {
		return nil
	}
	return []PostponedChange{{Table: "orders", Cause: errors.New("must be owner")}}
}

func TestStatusShowsPostponedChanges(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, d := newMemLog(), &fakeResources{changed: make(chan struct{})}
		sink := &postponingMirror{batchTable: &batchTable{memTable: newMemTable()}}
		d.set(hook("copy", 1, false, mirrorSpec))
		m, _ := observe(t, d, log, map[string]Receiver{"postgres": {TxSink: sink}})
		log.transaction(define("shop.orders", "", 1))
		for _, failing := range []bool{true, false} {
			sink.failing.Store(failing)
			log.transaction(row("shop.orders", "1"))
			sink.take()
			if s := one(t, m); s.State != Running || strings.Contains(s.Reason, "must be owner") != failing {
				t.Errorf("failing is %t: got state %s, reason %q", failing, s.State, s.Reason)
			}
		}
	})
}
