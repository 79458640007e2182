package builds

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// replyingUsers returns a kind that replies with its state version. Version 2 writes an event that version 1 lacks.
func replyingUsers(version uint32) *client.Entity[userV1, userV1, any] {
	type renamed struct{ userV1 }
	events := client.Events[any]{"Changed": {0: userV1{}}}
	if version == 2 {
		events["Renamed"] = map[uint32]any{0: renamed{}}
	}
	return &client.Entity[userV1, userV1, any]{
		Kind: "user", StateVersion: version, Commands: client.Commands[userV1]{"Change": {}}, Events: events,
		Decide: func(_, c userV1, _ *client.About) (client.Decision[any], error) {
			if version == 2 {
				return client.Decision[any]{Events: []any{renamed{c}}, Reply: version}, nil
			}
			return client.Decision[any]{Events: []any{c}, Reply: version}, nil
		},
		Fold: func(state userV1, _ any) userV1 { return state },
	}
}

// decidedBy sends a command alone or in transactions, and returns the state version of the build that decided it.
var decidedBy = map[string]func(*testing.T, *client.Client, client.Command) uint32{
	"command": func(t *testing.T, db *client.Client, c client.Command) (version uint32) {
		outcome, err := db.Execute(t.Context(), c)
		must(t, err)
		must(t, outcome.Reply.Into(&version))
		return version
	},
	"transaction":      func(t *testing.T, db *client.Client, c client.Command) uint32 { return transact(t, db, c) },
	"long transaction": func(t *testing.T, db *client.Client, c client.Command) uint32 { return transact(t, db, c, c) },
}

func transact(t *testing.T, db *client.Client, commands ...client.Command) (version uint32) {
	result, err := db.Transact(t.Context(), client.Transaction{Commands: commands})
	must(t, err)
	must(t, result.Results[0].Reply.Into(&version))
	return version
}

func TestCommandsPreferTheBuildOfTheirClient(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		old := newProgram(t, c.Node("n1").Addr(), replyingUsers(1)).start(t)
		web := newProgram(t, c.Node("n3").Addr(), replyingUsers(1)).asWebTier().start(t)
		next := newProgram(t, c.Node("n2").Addr(), replyingUsers(2)).start(t)
		c.Settle()
		for name, send := range decidedBy {
			others := map[uint32]int{}
			for i := range 16 {
				typed, err := replyingUsers(1).Command(fmt.Sprint(name, i), userV1{})
				must(t, err)
				untyped := client.Command{Kind: typed.Kind, Key: typed.Key, Name: typed.Name, Payload: typed.Payload}
				got := [...]uint32{send(t, old, typed), send(t, web, untyped), send(t, next, untyped), send(t, old, typed)}
				// In the end, the entity has an event that only version 2 reads.
				if want := [...]uint32{1, 1, 2, 2}; got != want {
					t.Errorf("%s %d: decided by the versions %v, want %v", name, i, got, want)
				}
				typed.Key += "-other"
				typed.StateVersion = new(uint32(1))
				others[send(t, c.Client("n3"), typed)]++
			}
			if len(others) != 2 {
				t.Errorf("%s: a client without Start reached the versions %v, want both", name, others)
			}
		}
	})
}
