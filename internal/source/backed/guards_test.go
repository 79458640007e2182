package backed

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Kafka can check no guard, condition or transaction, so they must never reach it.
func TestGuardsAndTransactionsAreUnsupported(t *testing.T) {
	topics := New(Options{Backed: func() map[string]uint32 { return map[string]uint32{"backed": 1} }})
	backed, plain := []event.Append{{Topic: []byte("backed")}}, []event.Append{{Topic: []byte("plain")}}
	for _, c := range []*event.Commit{
		{Streams: backed, Guards: plain}, {Streams: plain, Guards: backed}, {Streams: backed, Transaction: &event.Transaction{}},
		{Streams: backed, Conditions: []event.Condition{{Topic: []byte("plain")}}}, {Streams: plain, Conditions: []event.Condition{{Topic: []byte("backed")}}},
	} {
		call := &event.Call{Commit: c, Done: func(*event.Call) {}}
		if rest := topics.Intercept([]*event.Call{call}); len(rest) > 0 || errs.CodeOf(call.Err) != errs.Unsupported {
			t.Errorf("%+v has the error %v", c, call.Err)
		}
	}
}
