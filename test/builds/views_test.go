package builds

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

func withOption(view, option string) string {
	return strings.Replace(view, "columns", option+", columns", 1)
}

func awaitUnused(n *testcluster.Node, name string) {
	n.Await("the definition is unused", func() bool {
		view, _ := n.Host().Meta().Resource("view", name)
		return view.IsUnusedView()
	})
}

func TestRollbackCannotReviveAnIncompleteHistory(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		const policy = "{kind: topic, name: user, writers: handler, keep: {state: user/1}}"
		history := withOption(emailView, "history: true")
		p := first(history).start(t, n)
		stop(p, n)
		first(emailView).start(t, n)
		awaitUnused(n, p.tables)
		expectRefusal(t, n, first(history, policy), errs.Invalid, "needs all events")
	})
}

func TestNamesCannotCollideWithUnchangedViews(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		users := withOption(emailView, "history: true, search: [value]")
		first(users).start(t, n)
		for view, text := range map[string]string{
			"{kind: view, name: users_history, topic: user}":                              "history table",
			"{kind: view, name: other, topic: user, columns: [Users_Search: data.email]}": "rename the column",
		} {
			expectRefusal(t, n, first(users, view), errs.Invalid, text)
		}
	})
}

func TestWebTierRevivesADefinitionThatRevealsNothing(t *testing.T) {
	const wider = "{kind: view, name: users, topic: user, with_state: true, columns: [nick, value: state.email]}"
	const whole = "{kind: view, name: users, topic: user, with_state: true}"
	const inColumn = "{kind: view, name: users, topic: user, with_state: true, columns: [value: state]}"
	for _, c := range []struct {
		old, next string
		isAllowed bool
	}{
		{emailView, withOption(wider, "indexes: [[nick]]"), true},
		{emailView, withOption(wider, `delete: 'key == "ann"'`), false},
		{whole, wider, false},
		{inColumn, inColumn, false},
	} {
		onNode(t, func(t *testing.T, n *testcluster.Node) {
			tokens := enforce(t, n)
			p := first(c.old).withToken(tokens["app"]).start(t, n)
			must(t, p.change("ann", "a"))
			second(c.next).withToken(tokens["app"]).start(t, n)
			p.kill()
			awaitUnused(n, p.tables)
			web := first(c.old).asWebTier().withToken(tokens["web"]).connect(t, n)
			if !c.isAllowed {
				expectError(t, web.apply(&p.tables), errs.Forbidden, "manage_views")
				return
			}
			must(t, web.apply(&p.tables))
			web.finish()
			web.expectRows(n, fresh, "email:a")
		})
	}
}

func TestCorrectedBuildDoesNotServeTheFaultyTable(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		old := first(emailView).start(t, n)
		must(t, old.change("ann", "a"))
		faulty := second(emailView)
		faulty.suffix = "x"
		p := faulty.start(t, n)
		p.expectRows(n, fresh, "email:ax")
		p.kill()
		awaitUnused(n, p.tables)
		p = second(emailView).start(t, n)
		for _, member := range c.Running() {
			p.expectRows(member, stale, "email:a")
		}

		old.kill()
		awaitUnused(n, old.tables)
		old.start(t, n)
		if view, _ := n.Host().Meta().Resource("view", old.tables); view.Timeline != "" {
			t.Error("a rollback has rebuilt its table")
		}
	})
}

func TestRestartWithAWebTierRebuildsNothing(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(emailView).start(t, n)
		must(t, p.change("ann", "a"))
		first(strings.Replace(emailView, "users", "members", 1)).asWebTier().start(t, n)
		stop(p, n)
		awaitUnused(n, p.tables)
		first(emailView).start(t, n)
		if view, _ := n.Host().Meta().Resource("view", p.tables); view.Timeline != "" {
			t.Error("a restart has rebuilt its table")
		}
	})
}
