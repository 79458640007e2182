package builds

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

// enforce enables access control, and returns the token of each role.
func enforce(t *testing.T, n *testcluster.Node) map[string]string {
	tokens := map[string]string{}
	for role, rule := range map[string]string{
		"handler":   "actions: [serve], topics: [user]",
		"blind":     "actions: [serve, manage_views], topics: [user]",
		"app":       "actions: [serve, manage_views, read, execute], topics: [user]",
		"web":       "actions: [query], views: [users]",
		"rehearsal": "actions: [read], topics: [user]",
		"neighbor":  "actions: [serve, manage_views, read], topics: [other]",
	} {
		token, err := n.Client().CreateToken(t.Context(), role, 0)
		must(t, err)
		tokens[role] = token.Secret
		apply(t, n, fmt.Sprintf("{kind: access, name: %s, subjects: ['token:%[1]s'], %s}", role, rule))
	}
	_, err := n.Client().EnableAccessControl(t.Context(), time.Minute, true)
	must(t, err)
	return tokens
}

func TestPermissions(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		apply(t, n, "{kind: topic, name: other, writers: handler}", "{kind: unique, name: theirs, topic: other, value: key}")
		tokens := enforce(t, n)
		expectDenial := func(role string, b build, resumed *string, text string) {
			t.Helper()
			expectNoChange(t, n, func() {
				t.Helper()
				expectError(t, b.withToken(tokens[role]).connect(t, n).apply(resumed), errs.Forbidden, text)
			})
		}
		stop(first().withToken(tokens["handler"]).start(t, n), n)

		b := first(emailView, exactEmail)
		sender := first()
		sender.sends = []string{"other"}
		expectDenial("rehearsal", second(), nil, "serve")
		expectDenial("rehearsal", second(), new(string), "serve")
		expectDenial("app", sender, nil, "execute")
		expectDenial("handler", first(emailView), nil, "manage_views")
		expectDenial("handler", first(exactEmail), nil, "manage_views")
		expectDenial("blind", b, nil, "also requires read")
		expectDenial("web", b.asWebTier(), nil, "manage_views")
		expectDenial("app", first("{kind: topic, name: user, keep: {events: 1}}"), nil, "admin")
		expectDenial("app", first("{kind: access, name: all, subjects: [anyone], actions: [admin]}"), nil, "admin")
		expectDenial("app", first("{kind: unique, name: theirs, topic: user, value: key}"), nil, "theirs")
		expectDenial("app", first("{kind: unique, name: mine, was: theirs, topic: user, value: key}"), nil, "theirs")

		p := b.withToken(tokens["app"]).start(t, n)
		must(t, p.change("ann", "a"))
		web := b.asWebTier().withToken(tokens["web"]).start(t, n).resume(n)
		web.expectRows(n, fresh, "email:a")
		expectDenial("web", first(strings.Replace(emailView, "state.email", "state", 1)).asWebTier(), nil, "manage_views")
		expectDenial("neighbor", first().asWebTier(), &p.tables, "manage_views")
		expectDenial("neighbor", first("{kind: view, name: users, topic: other}").asWebTier(), nil, "use another name")

		next := second(nickView, foldedEmail)
		expectRehearsal(t, n, next.withToken(tokens["rehearsal"]), "")
		_, err := next.withToken(tokens["neighbor"]).connect(t, n).rehearse()
		expectError(t, err, errs.Forbidden, "read")

		web.kill()
		stop(p, n)
		isUnused := func() bool {
			view, _ := n.Host().Meta().Resource("view", p.tables)
			return view.IsUnusedView()
		}
		first("{kind: view, name: others, topic: other}").asWebTier().withToken(tokens["neighbor"]).start(t, n)
		if isUnused() {
			t.Error("a caller without permissions on the topic has ended the use of a stopped service's view")
		}
		next.withToken(tokens["app"]).start(t, n)
		n.Await("the first definition is unused", isUnused)
		expectDenial("web", b.asWebTier(), nil, "manage_views")
		expectDenial("web", b.asWebTier(), &p.tables, "manage_views")
		expectDenial("blind", b, nil, "also requires read")
	})
}

func TestOnlyChangesAreAudited(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		apply(t, n, "{kind: audit, name: main, topic: trail}")
		b := first(exactEmail, "{kind: access, name: readers, subjects: ['cert:reader'], actions: [read], topics: [user]}")
		b.start(t, n).resume(n)
		b.start(t, n)
		expectRefusal(t, n, first(nickView), errs.Invalid, "nick")
		var records []string
		for e, err := range n.Client().Read(t.Context(), client.TopicScope("trail"), client.ReadOptions{}).All() {
			must(t, err)
			if strings.Contains(string(e.Data), "Builds.") {
				records = append(records, string(e.Data))
			}
		}
		if len(records) != 2 {
			t.Fatalf("got %q, want the request and the outcome of one start", records)
		}
		expectMessage(t, records[:1], "unique/email")
		expectMessage(t, records[1:], "granted")
	})
}
