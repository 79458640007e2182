package client

import "testing"

type multiAdd struct {
	By  []int
	End bool
}

// With every_state, decisions include the state after each event until the size budget is exhausted.
func TestEveryState(t *testing.T) { forEachTransport(t, testEveryState) }

func testEveryState(t *testing.T, play scriptRunner) {
	type sum struct {
		N    int
		Text string `json:",omitempty"`
	}
	kind := &Entity[sum, multiAdd, added]{
		Kind: "sum",
		Decide: func(_ sum, c multiAdd, _ *About) (d Decision[added], err error) {
			for _, by := range c.By {
				d.Events = append(d.Events, added{by})
			}
			d.Delete = c.End
			return d, nil
		},
		Fold: func(s sum, e added) sum {
			if s.N += e.N; e.N == 100 {
				s.Text = string(make([]byte, maxStateBytes/18)) // six bytes each in JSON
			}
			return s
		},
		Commands: Commands[multiAdd]{"Add": {}}, Events: Events[added]{"Added": {0: {}}},
	}
	play(t, Service{Kinds: []Kind{kind}}, `
> {"tasks":[{"id":1,"kind":"sum","key":"k","session":1,"base":"TASK_BASE_COLD","state_at":1,"every_state":true,"commands":[{"name":"Add","payload":{"data":{"By":[1,2,3]}}},{"name":"Add","payload":{"data":{"By":[]}}},{"name":"Add","payload":{"data":{"By":[4]}}},{"name":"Add","payload":{"data":{"By":[5,6],"End":true}}}]}]}
< {"task_id":1,"decisions":[{"acceptance":{"earlier_states":[{"type":"sum","content_type":"application/json","data":{"N":1}},{"data":{"N":3}}],"state":{"data":{"N":6},"revision":3}}},{"acceptance":{"state":false}},{"acceptance":{"earlier_states":false,"state":{"data":{"N":10},"revision":4}}},{"acceptance":{"earlier_states":[{"data":{"N":15}}],"state":{"data":{"N":21}}}}]}
> {"tasks":[{"id":2,"kind":"sum","key":"k","session":2,"base":"TASK_BASE_COLD","state_at":1,"every_state":true,"commands":[{"name":"Add","payload":{"data":{"By":[100,1,1,1,1]}}},{"name":"Add","payload":{"data":{"By":[1,1]}}}]}]}
< {"task_id":2,"decisions":[{"acceptance":{"events":["*","*","*","*","*"],"earlier_states":false,"state":"*"}},{"acceptance":{"events":["*","*"],"earlier_states":false,"state":false}}]}
> {"tasks":[{"id":3,"kind":"sum","key":"k","session":3,"base":"TASK_BASE_COLD","state_at":1,"commands":[{"name":"Add","payload":{"data":{"By":[1,2]}}}]}]}
< {"task_id":3,"decisions":[{"acceptance":{"earlier_states":false,"state":{"data":{"N":3}}}}]}
`)
}
