package compat

import (
	"context"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
)

// int64State is an arbitrary message with a 64-bit integer.
type int64State = gestav1.ConstraintStatus

type numbered struct{ N uint64 }

func numberedEntities() client.Kind {
	return &client.Entity[*int64State, numbered, numbered]{
		Kind:     "numbered",
		Commands: client.Commands[numbered]{"Set": {}},
		Events:   client.Events[numbered]{"Numbered": {0: {}}},
		New:      func() *int64State { return &int64State{} },
		Fold:     func(_ *int64State, e numbered) *int64State { return &int64State{CheckedEntities: e.N} },
		Decide: func(_ *int64State, c numbered, _ *client.About) (client.Decision[numbered], error) {
			return client.Decision[numbered]{Events: []numbered{c}}, nil
		},
	}
}

// The condition is never true in release 0.5.
const uniqueWithInt64Text = `
{kind: topic, name: numbered, writers: handler}
---
{kind: unique, name: seven, topic: numbered, where: 'state.checkedEntities == "7"', value: state.checkedEntities}`

// TestConstraintWithInt64TextIsRebuilt upgrades from 0.5, rolls back, and upgrades again.
func TestConstraintWithInt64TextIsRebuilt(t *testing.T) {
	t.Parallel()
	released := release{name: in05[0]}.binary(t)
	data := t.TempDir()
	seven, err := client.PayloadOf(numbered{7})
	must(t, err)
	for _, step := range []struct {
		program, key, state string
		isDuplicate         bool
	}{
		{released, "a", "valid", false},
		{current(t), "b", "valid", true},
		{released, "c", "valid", false},
		{current(t), "d", "violated", true},
	} {
		p := serve(t, step.program, data)
		c := dial(t, p.grpc)
		gesta(t, p.grpc, uniqueWithInt64Text, "apply", "-")
		stop, err := c.StartServing(t.Context(), client.Service{Name: "numbers", Kinds: []client.Kind{numberedEntities()}})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		until(t, ctx, "the constraint is "+step.state, func() bool {
			all, err := c.Constraints(ctx, "seven")
			return err == nil && all[0].State == step.state
		})
		cancel()
		_, err = c.Execute(t.Context(), client.Command{Kind: "numbered", Key: step.key, Name: "Set", Payload: seven})
		stop()
		p.stop(t)
		if !step.isDuplicate {
			must(t, err)
		} else if r := client.RejectionOf(err); r == nil || r.Code != client.NotUnique {
			t.Fatalf("entity %s: got %v, want the rejection %s", step.key, err, client.NotUnique)
		}
	}
}
