package builds

import (
	"fmt"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestCheckBuildRefusesUnreadableEventsUnlessRefolding(t *testing.T) {
	for _, refold := range []bool{false, true} {
		testcluster.Run(t, func(t *testing.T) {
			n := testcluster.NewNode(t, testcluster.DefaultConfig(t), nodeOptions...)
			n.Config.Refold = refold
			n.Start()
			must(t, first().start(t, n).change("ann", "a"))
			renamed := first()
			renamed.event = "Edited"
			q := &gestav1.CheckBuildRequest{Kind: "user", Declaration: renamed.declaration().Kinds[0]}
			r, err := n.Client().CheckBuild(t.Context(), q)
			must(t, err)
			if (r.Refusal == "") != refold {
				t.Errorf("refold: %t, but the refusal is %q", refold, r.Refusal)
			}
		})
	}
}

func TestCheckBuildDoesNotAskToPostponeAStoredEvent(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		newer := first()
		newer.event = "Edited"
		expectRemedy := func(want string) {
			t.Helper()
			q := &gestav1.CheckBuildRequest{Kind: "user", Declaration: newer.declaration().Kinds[0], Started: true}
			r, err := n.Client().CheckBuild(t.Context(), q)
			must(t, err)
			expectMessage(t, []string{fmt.Sprint(r.Findings)}, want)
		}
		p := first().start(t, n)
		expectRemedy("postpone emitting it")
		newer.start(t, n)
		for key := range 32 { // some belong to the newer build
			must(t, p.change(fmt.Sprint(key), "a"))
		}
		expectRemedy("already stored")
	})
}
