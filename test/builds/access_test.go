package builds

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
)

// enforce enables access control, and returns the token of each role.
func enforce(t *testing.T, n *testcluster.Node) map[string]string {
	tokens := map[string]string{}
	for role, rule := range map[string]string{
		"admin":     "actions: [admin]",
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

func TestStoredResourceNeedsNoPermission(t *testing.T) {
	const (
		ownership = "{kind: ownership, name: person, topics: [{topic: user, owners: [data.email]}]}"
		hook      = "{kind: subscription, name: hook, topic: idle, to: {sqlite: {file: c.db, table: hook, upsert: {id: key}, " +
			"columns: {a: data.a}}}}"
	)
	withSQLiteSinks(t, func(t *testing.T, n *testcluster.Node, _ func(name, rows string)) {
		sink := stateSink("copies", "columns: {email: {value: state.email, type: text}}")
		apply(t, n, "{kind: topic, name: idle}", ownership, hook, sink)
		tokens := enforce(t, n)
		app := func(resources ...string) build { return first(resources...).withToken(tokens["app"]) }
		expectDenial := func(b build, text string) {
			t.Helper()
			expectNoChange(t, n, func() {
				t.Helper()
				expectError(t, b.connect(t, n).apply(nil), errs.Forbidden, text)
			})
		}
		b := app(exactEmail, ownership, hook)
		expectRehearsal(t, n, b.withToken(tokens["rehearsal"]), "")
		expectMessage(t, b.start(t, n).resume(n).warnings, "")
		expectNoChange(t, n, func() { b.withToken(tokens["handler"]).start(t, n) })

		expectDenial(app(strings.Replace(ownership, "data.email", "key", 1)), "admin")
		expectDenial(app(strings.Replace(ownership, "person", "people", 1)), "admin")
		expectDenial(app(strings.Replace(ownership, "person", "people, was: person", 1)), "admin")
		expectDenial(app(ownership, "{kind: topic, name: idle, keep: {events: 1}}"), "admin")
		// The error for this column would list the fields of a topic.
		expectDenial(app(strings.NewReplacer("idle", "user", "{a: data.a}", "[nope]").Replace(hook)), "admin")

		expectDenial(app(sink), "admin")
		first(sink).withToken(tokens["admin"]).start(t, n)
		app(sink).start(t, n)

		// A start can confirm or withdraw a constraint with which no build has become ready.
		pending := second(foldedEmail) // its handler never attaches
		must(t, pending.withToken(tokens["app"]).connect(t, n).apply(nil))
		expectDenial(pending.withToken(tokens["handler"]), "manage_views")
	})
}

func TestStartDoesNotConfirmAGuessedSecret(t *testing.T) {
	for _, fields := range []string{
		"url: 'http://ann:%s@hooks.invalid'", "url: 'http://hooks.invalid?token=%s'",
		"url: 'http://hooks.invalid', headers: {Authorization: '%s'}",
	} {
		testcluster.Run(t, func(t *testing.T) {
			n := testcluster.StartNode(t, node.WithSink("http", func(*resource.Subscription) (subscription.OpenedSink, error) {
				return subscription.OpenedSink{}, errs.New(errs.Unavailable, "this test has no receiver")
			}))
			hook := func(secret string) string {
				return "{kind: subscription, name: hook, topic: user, to: {http: {" + fmt.Sprintf(fields, secret) + "}}}"
			}
			_, _, err := n.Client().Apply(t.Context(), []client.Declarations{{Text: []byte(hook("right"))}}, client.Force())
			must(t, err)
			token := enforce(t, n)["app"]
			right := first(hook("right")).withToken(token).connect(t, n).apply(nil)
			wrong := first(hook("wrong")).withToken(token).connect(t, n).apply(nil)
			expectError(t, right, errs.Forbidden, "admin")
			if fmt.Sprint(right) != fmt.Sprint(wrong) {
				t.Errorf("got %v for the right secret and %v for a wrong one, want the same error", right, wrong)
			}
			first(hook(resource.Redacted)).withToken(token).start(t, n)
		})
	}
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
