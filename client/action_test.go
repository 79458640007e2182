package client

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"
)

// serviceWithActions returns a counter whose command Add emits an event and the actions at index N.
func serviceWithActions(actions ...[]Action) Service {
	e := counterKind(nil)
	e.Sends = []string{"counter", "other"}
	e.Decide = func(_ counter, c add, _ *About) (Decision[added], error) {
		return Decision[added]{Events: []added{{1}}, Actions: actions[c.N]}, nil
	}
	return Service{Kinds: []Kind{e}}
}

func TestServeEncodesActions(t *testing.T) {
	forEachTransport(t, func(t *testing.T, play scriptRunner) {
		shared := Send("other", "k", "Do", nil).With("a", "1")
		play(t, serviceWithActions(
			[]Action{shared.With("b", "2").OnFailure("Add"), shared.With("b", "3"), shared},
			[]Action{Timer("t", time.Unix(5, 1), "Add", add{7}), Timer("", time.Unix(6, 0), "Do", wrapperspb.Bool(true)).To("other", "k"), Cancel("t")},
			nil,
		), `
sends other
> {"tasks":[`+addTask(1, "a", 0, 1, 2)+`]}
< {"task_id":1,"revision":3,"decisions":[`+
			`{"acceptance":{"actions":[`+
			`{"name":"","send":{"kind":"other","key":"k","command":"Do","payload":null,"at_unix_nanos":0,"metadata":{"a":"1","b":"2"},"on_failure":"Add"}},`+
			`{"send":{"metadata":{"a":"1","b":"3"},"on_failure":""}},{"send":{"metadata":{"a":"1","b":null}}}]}},`+
			`{"acceptance":{"actions":[`+
			`{"name":"t","send":{"kind":"counter","key":"a","command":"Add","payload":{"data":{"N":7}},"at_unix_nanos":"5000000001"}},`+
			`{"name":"","send":{"kind":"other","key":"k","payload":{"content_type":"application/protobuf","type":"google.protobuf.BoolValue"},"at_unix_nanos":"6000000000"}},`+
			`{"name":"t","cancel":true}]}},`+
			`{"acceptance":{"actions":[]}}]}`)
	})
}

// An action that cannot be encoded fails only its command, and the events of that decision are not folded.
func TestServeIsolatesInvalidActions(t *testing.T) {
	forEachTransport(t, func(t *testing.T, play scriptRunner) {
		play(t, serviceWithActions(
			[]Action{Send("other", "k", "Do", func() {})},
			[]Action{Timer("t", time.Unix(5, 0), "Ad", nil)},
			[]Action{Send("other", "k", "Do", nil).OnFailure("Ad")},
			[]Action{Timer("t", time.Time{}, "Add", nil)},
			[]Action{Timer("t", time.Date(2300, 1, 1, 0, 0, 0, 0, time.UTC), "Add", nil)},
			[]Action{Cancel("\xff")},
			[]Action{Send("other", "k", "Do", nil).With("a", "\xff")},
			nil,
		), `
> {"tasks":[`+addTask(1, "a", 0, 1, 2, 3, 4, 5, 6, 7)+`]}
< {"task_id":1,"kept":true,"revision":1,"decisions":[`+
			`{"failure":{"message":"*cannot encode*"}},{"failure":{"message":"*no such command*"}},{"failure":{"message":"*no failure command*"}},`+
			`{"failure":{"message":"*1970 and 2262*"}},{"failure":{"message":"*1970 and 2262*"}},`+
			`{"failure":{"message":"*UTF-8*"}},{"failure":{"message":"*UTF-8*"}},{"acceptance":{"events":["*"]}}]}`)
	})
}
