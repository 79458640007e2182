package compat

import (
	"context"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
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

// serveTally runs the handler for tally until the test ends.
func serveTally(t *testing.T, c *client.Client) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	attached, served := make(chan struct{}), make(chan error, 1)
	var once sync.Once
	go func() {
		served <- c.Serve(ctx, client.Service{Name: "tallies", Kinds: []client.Kind{tally}, OnAttach: func(string) { once.Do(func() { close(attached) }) }})
	}()
	select {
	case <-attached:
	case err := <-served:
		t.Fatalf("the handler was rejected: %v", err)
	}
	t.Cleanup(func() {
		stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}
