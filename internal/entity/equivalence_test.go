package entity

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

func TestEquivalentStates(t *testing.T) {
	state := func(data string) *event.State { return &event.State{Payload: event.Payload{Data: []byte(data)}} }
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{`{"a":1,"b":[1,{"c":2}]}`, `{"b":[{"c":2.0},1], "a":1}`, true},
		{`{"a":null}`, `{"a":[]}`, true},
		{`{"a":1}`, `{"a":"1"}`, false},
		{`{"a":1,"b":2}`, `{"a":2,"b":1}`, false},
		{`[1,1]`, `[1]`, false},
		{`[[1],[2]]`, `[[1,2]]`, false},
		{`binary`, `binary`, true},
		{`binary`, `other`, true}, // such as a map in another order
		{`"2026-03-01T12:00:00.50+01:00"`, `"2026-03-01T11:00:00.5Z"`, true},
		{`"2026-03-01T12:00:00+01:00"`, `"2026-03-01T12:00:00Z"`, false},
	} {
		if got := new(KindConfig).equivalent(state(c.a), state(c.b)); got != c.want {
			t.Errorf("%s and %s: got %t", c.a, c.b, got)
		}
	}
}
