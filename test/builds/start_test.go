package builds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestStartAndRestart(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		b := first(emailView, exactEmail)
		expectNoChange(t, n, func() { expectRehearsal(t, n, b, "") })
		p := b.start(t, n)
		expectMessage(t, p.warnings, "")
		must(t, p.change("ann", "a"))
		p.expectDuplicate("bob", "a")
		p.expectRows(n, fresh, "email:a")
		stop(p, n)
		n.Crash()
		n.Start()
		expectNoChange(t, n, func() {
			for _, again := range []build{b, b.asWebTier()} {
				restarted := again.start(t, n)
				expectMessage(t, restarted.warnings, "")
				restarted.expectRows(n, stale, "email:a")
			}
		})
	})
}

func TestRefusalsChangeNothing(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		expectRefusal(t, n, first(nickView), errs.Invalid, "nick")
		expectRefusal(t, n, first(exactEmail, "{kind: topic, name: user, writers: any}"), errs.Invalid, "writers: handler")
		p := first(emailView, exactEmail).start(t, n)
		must(t, p.change("ann", "a"))

		otherService, otherEvent, unnamed := second(nickView), second(nickView), second(nickView)
		otherService.service = "shop"
		otherEvent.event = "Moved"
		unnamed.service = ""
		sameVersion := second(nickView).withState(1, "email", "nick")
		pinned := strings.Replace(nickView, "columns", "state_version: 1, columns", 1)
		for _, c := range []struct {
			build
			code errs.Code
			text string
		}{
			{sameVersion, errs.Invalid, "set the state version to 2"},
			{first(emailView).withState(1, "mail"), errs.Invalid, "set the state version to 2"},
			{first(emailView).withState(1, "mail"), errs.Invalid, "view users"},
			{sameVersion.asWebTier(), errs.Invalid, "set the state version to 2"},
			{second(nickView).withState(2, "nick"), errs.Invalid, "unique email"},
			{second(nickView, "{kind: unique, name: nick, topic: user, value: state.nick}"), errs.Invalid, "unique nick"},
			{second(nickView, "{kind: veiw}"), errs.Invalid, "app.yaml:3"},
			{first("{kind: unique, name: email, topic: users, value: key}"), errs.Invalid, "did you mean user?"},
			{second(pinned), errs.Invalid, "remove state_version"},
			{second(nickView, "{kind: topic, name: user, keep: {state: user/1}}"), errs.Unsupported, "compacted"},
			{second().withState(2, strings.Repeat("n", 64<<10)), errs.Invalid, "the schema of the state"},
			{otherService, errs.Exists, "club"},
			{otherEvent, errs.Unsupported, "Changed"},
			{unnamed, errs.Invalid, "service"},
		} {
			expectRefusal(t, n, c.build, c.code, c.text)
		}
		must(t, p.change("bob", "b"))
		p.expectRows(n, fresh, "email:a", "email:b")
	})
}

func TestOwnMigrationMakesEventsReadable(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first().start(t, n)
		must(t, p.change("ann", "a"))
		stop(p, n)
		b := second(nickView, "{kind: schema, name: moved, topic: user, type: Moved, aliases: [Changed], versions: {0: {json: {}}}}")
		b.event = "Moved"
		b.start(t, n).expectRows(n, stale, "nick:a")
	})
}

func TestRestartOnlyLogsFindings(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		first(emailView).start(t, n)
		apply(t, n, "{kind: ownership, name: person, topics: [{topic: user, owners: [data.author]}]}")
		expectMessage(t, first(emailView).start(t, n).warnings, "ownership person")
		expectRefusal(t, n, first(emailView, exactEmail), errs.Invalid, "ownership person")
	})
}

func TestOldReplicaCannotRevertAConstraint(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		old := first(exactEmail)
		must(t, old.start(t, n).change("ann", "a"))
		first(foldedEmail).start(t, n)
		expectNoChange(t, n, func() {
			p := old.start(t, n)
			expectMessage(t, p.warnings, "gesta rollback unique email 1")
			p.expectDuplicate("bob", "A")
		})
		expectRehearsal(t, n, old, "gesta rollback unique email 1")
		_, _, err := n.Client().RollbackResource(t.Context(), "unique", "email", 1)
		must(t, err)
		expectRehearsal(t, n, old, "")
		must(t, old.start(t, n).change("bob", "A"))

		renamed := first("{kind: unique, name: address, was: email, topic: user, value: state.email.upper()}")
		expectMessage(t, renamed.start(t, n).warnings, "share a value")
		expectNoChange(t, n, func() {
			expectMessage(t, old.start(t, n).warnings, "renamed to address")
			renamed.start(t, n)
		})
	})
}

func TestRehearsalDemandsNoHarmfulRollback(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		old := first(exactEmail)
		old.start(t, n)
		either := "{kind: unique, name: email, topic: user, value: 'has(state.mail) ? state.mail : state.email'}"
		first(either).withState(2, "mail").start(t, n)
		expectRehearsal(t, n, old, "")
	})
}

func TestRollbackPastAConstrainedFieldIsRefused(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		const uniqueNick = "{kind: unique, name: nick, topic: user, value: state.nick}"
		stop(first().start(t, n), n)
		p := second(uniqueNick).start(t, n)
		expectRefusal(t, n, first(), errs.Invalid, "gesta delete unique nick")
		stop(p, n)
		expectRefusal(t, n, first(), errs.Invalid, "gesta delete unique nick")
		must(t, n.Client().DeleteResource(t.Context(), "unique", "nick"))
		p = first().start(t, n)
		must(t, p.change("ann", "a"))

		stop(p, n)
		apply(t, n, uniqueNick) // an operator's mistake does not prevent a restart
		expectMessage(t, first().start(t, n).warnings, "unique nick")
	})
}

func TestWebTierAppliesOnlyViews(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		web := first(emailView, exactEmail).asWebTier().start(t, n)
		p := first().withState(1, "email", "nick").start(t, n)
		must(t, p.change("ann", "a"))
		must(t, p.change("bob", "a"))
		web.expectRows(n, fresh, "email:a", "email:a")
	})
}

func TestExistingTopicKeepsItsWriters(t *testing.T) {
	const topic = "{kind: topic, name: user, partitions: 1}"
	for _, exists := range []bool{false, true} {
		onNode(t, func(t *testing.T, n *testcluster.Node) {
			if exists {
				apply(t, n, topic)
			}
			first(topic).start(t, n)
			expectNoChange(t, n, func() {
				first(topic).start(t, n)
				first().start(t, n)
			})
			if reserved := n.Host().Meta().Reserved([]byte("user")); reserved == exists {
				t.Errorf("reserved = %v for a topic with exists = %v", reserved, exists)
			}
		})
	}
}

func TestStalledNewViewFailsAStart(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first().start(t, n)
		must(t, p.change("ann", "a"))
		stop(p, n)

		web := second(nickView).asWebTier().connect(t, n)
		must(t, web.apply(nil))
		expectError(t, web.awaitReady(), errs.Invalid, "view users")
		expectMessage(t, web.waits, "needs states from a handler with state version 2")
	})
}

func TestResumeRecreatesOnlyTables(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(emailView, exactEmail).start(t, n)
		must(t, p.change("ann", "a"))
		must(t, n.Client().DeleteResource(t.Context(), "unique", "email"))
		must(t, n.Client().DeleteResource(t.Context(), "view", p.tables, client.Force()))
		expectError(t, p.awaitReady(), errs.Unavailable, "deleted")
		p = p.resume(n)
		must(t, p.change("bob", "a"))
		p.expectRows(n, fresh, "email:a", "email:a")

		for tables, text := range map[string]string{"users": "malformed", "users@0123456789ab": "restart the process"} {
			expectError(t, p.connect(t, n).apply(&tables), errs.Invalid, text)
		}
	})
}

func TestShutdownEndsOpenCalls(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(emailView).asWebTier().start(t, n)
		n.Stop()
		expectError(t, p.awaitReady(), errs.Unavailable, "shutting down")
	})
}

func TestRefoldAllowsEveryEdit(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.NewNode(t, testcluster.DefaultConfig(t), nodeOptions...)
		n.Config.Refold = true
		n.Start()
		must(t, first().start(t, n).change("ann", "a"))
		apply(t, n, "{kind: unique, name: by-operator, topic: user, value: key}")
		const uniqueNick = "{kind: unique, name: nick, topic: user, value: state.nick}"
		for range 2 { // the earlier processes keep running
			p := first(emailView, foldedEmail).start(t, n)
			p.expectDuplicate("bob", "A")
			p = first(emailView, exactEmail).start(t, n)
			must(t, p.change("bob", "A"))
			p = first(nickView, uniqueNick).withState(1, "nick").start(t, n)
			p.expectRows(n, stale, "nick:a", "nick:A")
			p.expectDuplicate("bob", "a")
			must(t, p.change("bob", "b"))
			first(emailView).start(t, n).expectRows(n, stale, "email:a", "email:b")
		}
		if all, _, _ := n.Host().Meta().Resources("unique"); len(all) != 1 || all[0].Name != "by-operator" {
			t.Errorf("got the constraints %v, want only by-operator", all)
		}
	})
}

func TestViewsOfABuildNeedAnEngine(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		expectRefusal(t, testcluster.StartNode(t), first(emailView), errs.Unsupported, "Options.Views")
	})
}

func TestAdoptionLeavesThePlainView(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		apply(t, n, "{kind: view, name: users, topic: user, columns: {value: data.email}}")
		old := first().connect(t, n)
		old.attach()
		must(t, old.change("ann", "a"))
		first(emailView).start(t, n).expectRows(n, stale, "email:a")
		old.expectRows(n, fresh, "a")
	})
}

func TestStartWithinAnEmbeddingProgram(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		enforce(t, n)
		direct := n.Connect()
		defer direct.Close()
		p := first(emailView, exactEmail).connect(t, n)
		p.conn = direct
		must(t, p.apply(nil))
		p.finish()
		must(t, p.change("ann", "a"))
		p.expectDuplicate("bob", "a")
	})
}

func TestRollbackPastAStoredEventIsRefused(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		next := second()
		next.event, next.formerEvent = "Moved", "Changed"
		old := first().start(t, n)
		p := next.start(t, n)
		old.kill()
		n.Await("the old build has left", func() bool { return len(n.Gateway().Deployment("user").StateVersions) == 1 })
		must(t, p.change("ann", "a"))
		expectRefusal(t, n, first(), errs.Unsupported, "allow_unreadable")

		old.resume(n) // a replica that was only disconnected
		first().start(t, n)
	})
}

func TestRenamedFieldOnAnEmptyCluster(t *testing.T) {
	const constraint = "{kind: unique, name: email, topic: user, value: 'has(state.%s) ? state.%[1]s : state.email'}"
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		expectRefusal(t, n, first(fmt.Sprintf(constraint, "mial")).withState(2, "mail"), errs.Invalid, "did you mean mail")
		p := first(fmt.Sprintf(constraint, "mail")).withState(2, "mail").start(t, n)
		expectMessage(t, p.warnings, "")
		must(t, p.change("ann", "a"))
		p.expectDuplicate("bob", "a")
	})
}
