package builds

import (
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

func TestResumeReportsLostResources(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		b := first(emailView, foldedEmail, "{kind: subscription, name: mail, topic: user, from: start}")
		p := b.start(t, n).resume(n)
		expectMessage(t, p.warnings, "")
		apply(t, n, exactEmail) // a newer definition is not a loss
		p = p.resume(n)
		expectMessage(t, p.warnings, "")

		empty := testcluster.StartNode(t, nodeOptions...)
		p = p.resume(empty)
		for _, name := range []string{"topic user", "unique email", "subscription mail"} {
			expectMessage(t, p.warnings, "without its definition of "+name)
		}
		must(t, p.change("ann", "a"))
		expectMessage(t, p.warnings, "a topic resource for user with writers: handler")
		apply(t, empty, "{kind: topic, name: user, writers: handler}")
		stop(p, empty)
		p = b.start(t, empty).resume(empty)
		expectMessage(t, p.warnings, "")
		p.expectDuplicate("bob", "A")

		older := testcluster.StartNode(t, nodeOptions...)
		stop(first(exactEmail).start(t, older), older)
		expectMessage(t, p.resume(older).warnings, "without its definition of unique email")
	})
}
