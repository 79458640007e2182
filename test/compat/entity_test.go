package compat

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// tally is an entity that keeps a sum and stores a snapshot in every third commit.
var tally = &client.Entity[tallied, add, added]{
	Kind: "tally",
	Decide: func(s tallied, c add, _ *client.About) (client.Decision[added], error) {
		if c.N < 0 {
			return client.Decision[added]{}, client.Reject("negative", "%d is below zero", c.N).With("n", "below")
		}
		return client.Decision[added]{Events: []added{{c.N}}, Reply: tallied{s.Sum + c.N}}, nil
	},
	Fold:      func(s tallied, e added) tallied { return tallied{s.Sum + e.N} },
	Commands:  client.Commands[add]{"Add": {}},
	Events:    client.Events[added]{"Added": {1: {}}},
	StateType: "tallied", StateVersion: 2, SnapshotEvery: 3, CheckReplay: true,
}

type (
	tallied struct{ Sum int }
	add     struct{ N int }
	added   struct{ N int }
)

// planner is an entity that adds to the tally with the same key, immediately or with a timer.
var planner = &client.Entity[struct{}, any, any]{
	Kind: "planner", Sends: []string{tally.Kind},
	Decide: func(_ struct{}, command any, about *client.About) (client.Decision[any], error) {
		d := client.Decision[any]{Events: []any{command}}
		if p, ok := command.(plan); ok {
			d.Actions = []client.Action{p.action(about.Key)}
		}
		return d, nil
	},
	Fold:     func(s struct{}, _ any) struct{} { return s },
	Commands: client.Commands[any]{"Plan": plan{}, "Fail": planFailed{}},
	Events:   client.Events[any]{"Planned": {0: plan{}}, "Failed": {0: planFailed{}}},
}

type (
	plan struct {
		N     int    // 0 cancels the timer
		Timer string // empty to add immediately
		Year  int    // when the timer is due
	}
	planFailed client.ActionFailure
)

func (p plan) action(key string) client.Action {
	switch {
	case p.N == 0:
		return client.Cancel(p.Timer)
	case p.Timer == "":
		return client.Send(tally.Kind, key, "Add", add{p.N}).OnFailure("Fail").With("actor", key)
	}
	return client.Timer(p.Timer, time.Date(p.Year, 1, 1, 0, 0, 0, 0, time.UTC), "Add", add{p.N}).To(tally.Kind, key)
}

// serveTally runs the handler for tally and other kinds until the test ends.
func serveTally(t *testing.T, c *client.Client, others ...client.Kind) {
	t.Helper()
	testcluster.Serve(t, c, client.Service{Name: "tallies", Kinds: append(others, tally)})
}
