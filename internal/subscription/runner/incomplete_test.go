package runner

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func TestIncompleteTableIsReported(t *testing.T) {
	c := &tableCatalog{topics: map[string]map[string]tableHistory{"audit": {}}}
	for _, def := range []tabledef.Table{{Incomplete: true}, {}, {Incomplete: true}, {Incomplete: true, Dropped: true}} {
		def.Schema, def.Name = "public", "audit"
		c.topics["audit"][""] = append(c.topics["audit"][""], &subscription.Event{Table: &def})
		if got := c.incompleteReason(); strings.Contains(got, "public.audit") != (def.Incomplete && !def.Dropped) {
			t.Errorf("%+v: got %q", def, got)
		}
	}
}

func TestWaitFailsForAnIncompleteMirror(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, incomplete := subscriptiontest.NewMemLog(), define("shop.log", "", 1)
		data, _ := json.Marshal(tabledef.Table{Source: "shop", Name: "log", Topic: "shop.log", Version: 1, Incomplete: true})
		incomplete.Data = string(data)
		m, _ := newCopy(t, log, mirrorSpec)
		log.Transaction(incomplete)
		synctest.Wait()
		if err := m.Wait(t.Context(), "copy", nil); errs.CodeOf(err) != errs.Rejected || !strings.Contains(err.Error(), "resync shop") {
			t.Errorf("before the resync: %v", err)
		}
		log.Transaction(define("shop.log", "", 2))
		if err := m.Wait(t.Context(), "copy", nil); err != nil {
			t.Errorf("after the resync: %v", err)
		}
	})
}
