package http

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// States returns only the first state of the range.
func (b *fakeEntities) States(_ context.Context, _ gateway.Caller, q *gateway.StatesQuery) (gateway.States, error) {
	first := gateway.RevisionState{Revision: max(q.From, 1), Origin: gateway.OriginHandler, State: &event.State{Payload: event.Payload{Data: []byte(`{"balance":5}`)}}}
	s := gateway.States{Head: 4, Handler: true, States: []gateway.RevisionState{first}, To: q.To}
	if first.Revision < q.To {
		s.Next = first.Revision + 1
	}
	return s, nil
}

func TestEntityStates(t *testing.T) {
	f := open(t)
	got := decodeBody[statesResponse](t, f.do("GET", "/v1/entities/account/-/states?key=..&to=2", ""))
	if got.Key != ".." || len(got.States) != 1 || got.Next != "/v1/entities/account/-/states?from=2&key=..&to=2" {
		t.Fatalf("first page: %+v", got)
	}
	if got = decodeBody[statesResponse](t, f.do("GET", got.Next, "")); got.States[0].Revision != 2 || got.Next != "" {
		t.Errorf("second page: %+v", got)
	}
	wantProblem(t, f.do("GET", "/v1/entities/account/ann/states?from=0", ""), 400, "invalid", "from")
}
