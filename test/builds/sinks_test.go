package builds

import (
	"slices"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/testcluster"
)

// stateSink returns a subscription that copies states to a table of the same name.
func stateSink(name, mapping string) string {
	return "{kind: subscription, name: " + name + ", topic: user, with_state: true, to: {sqlite: {file: c.db, table: " +
		name + ", upsert: {id: key}, " + mapping + "}}}"
}

// withSQLiteSinks runs a test with a function that waits for a subscription and checks its table.
func withSQLiteSinks(t *testing.T, test func(t *testing.T, n *testcluster.Node, expect func(name, rows string))) {
	testcluster.Run(t, func(t *testing.T) {
		files := &sqlite.Files{Dir: t.TempDir()}
		n := testcluster.StartNode(t, node.WithSink("sqlite", func(s *resource.Subscription) (subscription.OpenedSink, error) {
			sink, err := files.Open(s)
			return subscription.OpenedSink{TxSink: sink}, err
		}))
		subscriptions := gestav1.NewSubscriptionsClient(n.Connect())
		test(t, n, func(name, want string) {
			t.Helper()
			_, err := subscriptions.WaitForSubscription(t.Context(), &gestav1.WaitForSubscriptionRequest{Name: name})
			must(t, err)
			db, err := files.Reader("c.db")
			must(t, err)
			defer db.Close()
			if got := sqlsinktest.Rows(t, db, "select * from "+name); got != want {
				t.Errorf("table %s has %q, want %q", name, got, want)
			}
		})
	})
}

func TestWhichSinksClearFields(t *testing.T) {
	withSQLiteSinks(t, func(t *testing.T, n *testcluster.Node, expect func(name, rows string)) {
		const email = "columns: {email: {value: state.email, type: text}}"
		for name, mapping := range map[string]string{
			"plain": email, "adopted": email, "copies": email + ", delete: state==null",
			"either":     email + `, delete: 'key == "bob" || null == state'`,
			"workaround": "columns: {email: 'has(state.email) ? state.email : null'}",
		} {
			effects, _, err := n.Client().Apply(t.Context(), []client.Declarations{{Text: []byte(stateSink(name, mapping))}})
			must(t, err)
			if notes := strings.Join(effects[0].Notes, "\n"); strings.Contains(notes, "state == null") != (mapping == email) {
				t.Errorf("the notes of %s are %q", name, notes)
			}
		}
		b := first(stateSink("started", email), stateSink("adopted", email))
		b.omitsEmpty = true
		p := b.start(t, n)
		apply(t, n, stateSink("started", email+", on_loss: refill"))
		must(t, p.change("ann", "a"))
		expect("copies", "ann | email:a")
		must(t, p.change("ann", ""))
		expect("plain", "ann | email:a")
		for _, name := range []string{"adopted", "copies", "either", "workaround", "started"} {
			expect(name, "ann | null")
		}
		rebuild := &gestav1.RebuildSubscriptionRequest{Name: "started"}
		_, err := gestav1.NewSubscriptionsClient(n.Connect()).RebuildSubscription(t.Context(), rebuild)
		must(t, err)
		n.Await("the rebuild has ended", func() bool {
			_, exists := n.Host().Meta().Resource("subscription", "started"+subscription.RebuildSuffix)
			return !exists
		})
		expect("started", "ann | null")
	})
}

func TestSinkKeepsAFieldThatAnOlderVersionLacks(t *testing.T) {
	withSQLiteSinks(t, func(t *testing.T, n *testcluster.Node, expect func(name, rows string)) {
		older, newer := first(), second()
		older.omitsEmpty = true
		p := older.start(t, n)
		next := newer.start(t, n)
		apply(t, n, stateSink("whole", "delete: state == null, columns: state"), stateSink("listed",
			"delete: state == null, columns: {nick: state.nick, renamed: 'has(state.email) ? state.email : state.nick'}"))
		must(t, p.change("ann", "a"))
		expect("whole", "ann | email:a | nick:a")
		expect("listed", "ann | nick:a | email:a")
		next.kill()
		n.Await("only version 1 is attached", func() bool {
			return slices.Equal(n.Gateway().Deployment("user").StateVersions, []uint32{1})
		})
		must(t, p.change("ann", ""))
		expect("whole", "ann | null | nick:a")
		expect("listed", "ann | nick:a | null")
		n.Await("the kept value is reported", func() bool {
			problems, err := n.Client().Problems(t.Context())
			return err == nil && slices.ContainsFunc(problems, func(p client.Problem) bool {
				return p.Code == "subscription_value_kept" && p.Subject == "listed" && strings.Contains(p.Cause, "nick")
			})
		})
	})
}

// Like release 0.5, a definition that is not a copy of states writes rows without clearing their columns.
func TestUnclearedRowsAreReportedUntilARebuild(t *testing.T) {
	withSQLiteSinks(t, func(t *testing.T, n *testcluster.Node, expect func(name, rows string)) {
		const plain = "columns: {email: {value: state.email, type: text}}"
		const copies = plain + ", delete: state == null"
		awaitReported := func(want ...string) {
			t.Helper()
			n.Await("the reported subscriptions are: "+strings.Join(want, ", "), func() bool {
				problems, err := n.Client().Problems(t.Context())
				var subjects []string
				for _, p := range problems {
					if p.Code == "subscription_value_kept" {
						subjects = append(subjects, p.Subject)
					}
				}
				return err == nil && slices.Equal(subjects, want)
			})
		}
		b := first()
		b.omitsEmpty = true
		p := b.start(t, n)
		apply(t, n, stateSink("steady", copies), stateSink("reverted", copies))
		must(t, p.change("ann", "a"))
		expect("reverted", "ann | email:a")
		apply(t, n, stateSink("reverted", plain))
		expect("reverted", "ann | email:a")
		must(t, p.change("ann", ""))
		expect("reverted", "ann | email:a")
		apply(t, n, stateSink("steady", copies+", on_loss: refill"), stateSink("reverted", copies))
		expect("steady", "ann | null")
		awaitReported("reverted")

		rebuild := &gestav1.RebuildSubscriptionRequest{Name: "reverted"}
		_, err := gestav1.NewSubscriptionsClient(n.Connect()).RebuildSubscription(t.Context(), rebuild)
		must(t, err)
		n.Await("the rebuild has ended", func() bool {
			_, exists := n.Host().Meta().Resource("subscription", "reverted"+subscription.RebuildSuffix)
			return !exists
		})
		expect("reverted", "ann | null")
		awaitReported()
	})
}
