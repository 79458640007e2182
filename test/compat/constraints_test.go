package compat

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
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

// TestConstraintWithInt64TextIsRebuilt opens directories with this constraint, whose condition is never true in 0.5:
//
//	{kind: unique, name: seven, topic: numbered, where: 'state.checkedEntities == "7"', value: state.checkedEntities}
//
// In both, 0.5 has given entity a the number 7. The second was then upgraded to 0.7, and rolled back to 0.5, which gave c
// the same number.
func TestConstraintWithInt64TextIsRebuilt(t *testing.T) {
	t.Parallel()
	seven, err := client.PayloadOf(numbered{7})
	must(t, err)
	for archive, state := range map[string]string{"constraint.tar.gz": "valid", "constraint-violated.tar.gz": "violated"} {
		t.Run(state, func(t *testing.T) {
			c := dial(t, release05.open(t, archive).p.grpc)
			testcluster.Serve(t, c, client.Service{Name: "numbers", Kinds: []client.Kind{numberedEntities()}})
			testkit.Eventually(t, "the constraint is "+state, func() bool {
				all, err := c.Constraints(t.Context(), "seven")
				return err == nil && all[0].State == state
			})
			_, err := c.Execute(t.Context(), client.Command{Kind: "numbered", Key: "d", Name: "Set", Payload: seven})
			if r := client.RejectionOf(err); r == nil || r.Code != client.NotUnique {
				t.Errorf("got %v, want the rejection %s", err, client.NotUnique)
			}
		})
	}
}
