package builds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestStatusReportsOneOutgrownEntity(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		users := usersOf(1, withNick) // its state has the address twice
		users.SnapshotEvery = 1
		p := newProgram(t, n.Addr(), users)
		db, err := client.Start(t.Context(), p.options, p.service)
		must(t, err)
		defer db.Close()
		isReported := func() bool {
			problems, err := db.Problems(t.Context())
			must(t, err)
			text := fmt.Sprint(problems)
			return strings.Contains(text, "snapshots_failing") && strings.Contains(text, "u-large")
		}
		setEmail(t, db, "u-large", strings.Repeat("a", n.Config.Limits.StateBytes/2))
		setEmail(t, db, "u-small", "a")
		n.Await("the problem", isReported)
		setEmail(t, db, "u-large", "a")
		n.Await("the end of the problem", func() bool { return !isReported() })
	})
}
