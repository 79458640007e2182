package client

import (
	"runtime"
	"strings"
	"testing"
)

// runtime.Goexit in a handler fails only its own command, as a panic does.
func TestServeIsolatesGoexit(t *testing.T) { forEachTransport(t, testIsolatesGoexit) }

func testIsolatesGoexit(t *testing.T, play scriptRunner) {
	k := counterKind(nil)
	decide, fold := k.Decide, k.Fold
	k.Decide = func(s counter, c add, about *About) (Decision[added], error) {
		if c.N == -6 {
			runtime.Goexit()
		}
		return decide(s, c, about)
	}
	k.Fold = func(s counter, e added) counter {
		if e.N == 14 {
			runtime.Goexit()
		}
		return fold(s, e)
	}
	log := play(t, Service{Kinds: []Kind{k}}, `
> {"tasks":[`+addTask(1, "a", 1, -6, 2)+`,`+addTask(2, "b", 3)+`]}
< {"task_id":1,"kept":false,"decisions":[{"acceptance":{"events":["*"]}},{"failure":{"message":"*"}},{"retry":{"after":"0.001s"}}]}
< {"task_id":2,"kept":true,"decisions":[{"acceptance":{"events":["*"]}}]}
> {"tasks":[`+addTask(3, "c", 14)+`]}
< {"task_id":3,"kept":false,"decisions":[{"failure":{"message":"*"}}]}
> {"tasks":[{"id":4,"kind":"counter","key":"d","session":9,"revision":1,"base":"TASK_BASE_COLD","events":[{"revision":1,"event":{"type":"Added","data":{"N":14}}}],"commands":[{"name":"Add"}]}]}
< {"task_id":4,"failure":{"message":"*"}}
# in the middle and at the end of a multipart task
> {"tasks":[{"id":5,"kind":"counter","key":"e","session":10,"revision":2,"base":"TASK_BASE_COLD","more":true,"events":[{"revision":1,"event":{"type":"Added","data":{"N":14}}}]}]}
> {"tasks":[{"id":5,"events":[{"revision":2,"event":{"type":"Added","data":{"N":1}}}]}]}
< {"task_id":5,"failure":{"message":"*"}}
> {"tasks":[{"id":6,"kind":"counter","key":"f","session":11,"revision":2,"base":"TASK_BASE_COLD","more":true,"events":[{"revision":1,"event":{"type":"Added","data":{"N":1}}}]}]}
> {"tasks":[{"id":6,"events":[{"revision":2,"event":{"type":"Added","data":{"N":14}}}]}]}
< {"task_id":6,"failure":{"message":"*"}}
> {"tasks":[`+addTask(7, "a", 1)+`]}
< {"task_id":7,"kept":true,"revision":1,"decisions":[{"acceptance":{"events":["*"]}}]}
credit 9
`)
	if strings.Count(log, "called runtime.Goexit") != 5 {
		t.Error(log)
	}
}
