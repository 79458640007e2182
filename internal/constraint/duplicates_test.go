package constraint_test

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestNewLeaderSkipsResolvedDuplicates(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		const pairs = 10
		expect := func(want int) {
			x.Helper()
			x.awaitProblem("unique_violated", want > 0)
			n.Settle()
			replica := n.Host().Local(1)
			lookups := 0
			leader := &constraint.Leader{Log: replica, Holders: func(tag string, limit int) ([]string, error) {
				lookups++
				return replica.Holders(tag, limit)
			}}
			groups, err := constraint.SearchAsNewLeader(x.Context(), n.Host().Meta(), leader, "member")
			if err != nil || len(groups) != want || lookups != want {
				x.Fatalf("found %v with %d lookups, %v; want %d groups and lookups", groups, lookups, err, want)
			}
		}
		x.serve(x.db, members())
		x.accepts("y=ann", "z=ANN")
		for i := range pairs {
			x.accepts(fmt.Sprintf("a%d=%[1]d", i), fmt.Sprintf("b%d=%[1]d", i))
		}
		x.must(x.tryApply("{kind: unique, name: email, topic: member, value: state.email}", client.Force()))
		expect(pairs)
		for i := range pairs {
			x.accepts(fmt.Sprintf("b%d=other%[1]d", i))
		}
		expect(0)
		n.Crash()
		n.Start()
		expect(0)
		x.must(x.tryApply(uniqueEmail, client.Force())) // it ignores case
		expect(1)
	})
}
