package builds

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// numericEmail fits the types, but cannot be evaluated for every address.
const numericEmail = `{kind: unique, name: email, topic: user, value: 'int(state.email.replace("email:", ""))'}`

func TestConstraintIsTriedOnOlderEntities(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first().start(t, n)
		must(t, p.change("ann", "a"))
		for i := range 50 {
			must(t, p.change(fmt.Sprint(i), fmt.Sprint(i)))
		}
		expectRefusal(t, n, first(numericEmail), errs.Invalid, "The commands of an existing entity would fail")
	})
}

func TestFailingConstraintIsWithdrawn(t *testing.T) {
	for _, old := range []build{first(), first(exactEmail)} {
		onNode(t, func(t *testing.T, n *testcluster.Node) {
			p := old.start(t, n)
			must(t, p.change("ann", "a"))
			for range 2 {
				stop(p, n) // without a handler, the constraint cannot be tried beforehand
				killed := first(numericEmail).connect(t, n)
				must(t, killed.apply(nil))
				killed.kill()

				p = old.start(t, n)
				next := first(numericEmail).connect(t, n)
				must(t, next.apply(nil))
				expectError(t, next.awaitReady(), errs.Invalid, "unique email was withdrawn")
				must(t, p.change("ann", "b"))
				if len(old.resources) > 0 {
					p.expectDuplicate("bob", "b")
				}
			}
			must(t, p.change("ann", "1"))
			first(numericEmail).start(t, n).expectDuplicate("bob", "01")
		})
	}
}

func TestEstablishedConstraintIsNotWithdrawn(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		b := first(numericEmail)
		p := b.start(t, n)
		must(t, p.change("ann", "1"))
		stop(p, n)
		b = b.withState(2, "email")
		b.suffix = "x"
		expectMessage(t, b.start(t, n).warnings, "unique email is stalled")
	})
}

func TestStartIsNotReadyWithoutItsConstraint(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(exactEmail).connect(t, n)
		must(t, p.apply(nil))
		must(t, n.Client().DeleteResource(t.Context(), "unique", "email"))
		p.attach()
		expectError(t, p.awaitReady(), errs.Unavailable, "unique email")
	})
}

func TestStartWaitsUntilTheLeaderEnforcesItsConstraint(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var isLagging atomic.Bool
		lag := node.WithWorkerFault(func(_, activity string) error {
			if isLagging.Load() && activity == "recording a schema change" {
				return errors.New("injected")
			}
			return nil
		})
		n := testcluster.StartNode(t, append(slices.Clone(nodeOptions), lag)...)
		must(t, first().start(t, n).change("ann", "a"))
		isLagging.Store(true)
		p := first(exactEmail).connect(t, n)
		for range 2 { // the second call stores nothing
			expectError(t, p.apply(nil), errs.Unavailable, "has not confirmed")
		}
		isLagging.Store(false)
		n.Await("the start proceeds", func() bool { return p.apply(nil) == nil })
		p.finish()
		p.expectDuplicate("bob", "a")
	})
}
