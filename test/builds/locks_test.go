package builds

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

// appendChange appends an event of the kind user, as an import would.
func appendChange(t *testing.T, n *testcluster.Node, key, email string) error {
	e := client.Event{Type: "Changed", ContentType: "application/json", Data: fmt.Appendf(nil, `{"email":%q}`, email)}
	_, err := n.Client().Append(t.Context(), client.Append{Topic: "user", Key: key, Events: []client.Event{e}})
	return err
}

func expectLocked(t *testing.T, n *testcluster.Node, want bool) {
	t.Helper()
	if got := n.Host().Meta().Reserved([]byte("user")); got != want {
		t.Errorf("the topic is locked: %v, want %v", got, want)
	}
}

func TestConstraintLocksItsTopic(t *testing.T) {
	const compacted = "{kind: topic, name: user, keep: {state: user/1}}"
	for name, c := range map[string]struct {
		applied []string
		build   build
	}{
		"no resource":       {nil, first(exactEmail)},
		"stored resource":   {[]string{compacted}, first(exactEmail)},
		"declared resource": {[]string{compacted}, first(compacted, exactEmail)},
		"unlocked for an import": {
			[]string{"{kind: topic, name: user, writers: handler}", "{kind: topic, name: user, writers: any}"},
			first("{kind: topic, name: user, writers: handler}", exactEmail),
		},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *testcluster.Node) {
				for _, topic := range c.applied {
					apply(t, n, topic)
				}
				must(t, appendChange(t, n, "ann", "a"))
				expectNoChange(t, n, func() { expectRehearsal(t, n, c.build, "") })
				p := c.build.start(t, n)
				expectMessage(t, p.warnings, "topic user gets writers: handler")
				expectLocked(t, n, true)
				p.expectDuplicate("bob", "a")

				r, _ := n.Host().Meta().Resource("topic", "user")
				topic, err := r.Topic()
				must(t, err)
				if want := len(c.applied) == 1; (topic.Keep != nil) != want {
					t.Errorf("the topic has keep: %+v; want it to be set: %v", topic.Keep, want)
				}
				expectNoChange(t, n, func() { expectMessage(t, c.build.start(t, n).warnings, "") })
			})
		})
	}
}

func TestTopicThatNeedsOtherWritersIsNotLocked(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		must(t, appendChange(t, n, "ann", "a"))
		expectRefusal(t, n, first(exactEmail, "{kind: topic, name: user, writers: any}"), errs.Invalid, "writers: handler")
		apply(t, n, "{kind: source, name: copy, topic: user, from: start, events: {topic: other}}")
		expectRefusal(t, n, first(exactEmail), errs.Invalid, "source copy")
	})
}

func TestLockRequiresAdmin(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		must(t, appendChange(t, n, "ann", "a"))
		tokens := enforce(t, n)
		b := first(exactEmail)
		expectNoChange(t, n, func() {
			expectRehearsal(t, n, b.withToken(tokens["rehearsal"]), "")
			expectError(t, b.withToken(tokens["app"]).connect(t, n).apply(nil), errs.Forbidden, "admin")
		})
		b.withToken(tokens["admin"]).start(t, n)
		expectLocked(t, n, true)
		b.withToken(tokens["app"]).start(t, n)
	})
}

func TestWithdrawalUndoesOnlyItsOwnLock(t *testing.T) {
	for name, c := range map[string]struct {
		resources, appliedLater, declaredLater []string
		staysLocked                            bool
	}{
		"locked for the constraint": {},
		"declared without writers":  {resources: []string{"{kind: topic, name: user, partitions: 1}"}},
		"locked by the files":       {resources: []string{"{kind: topic, name: user, writers: handler}"}, staysLocked: true},
		"locked by later files":     {declaredLater: []string{"{kind: topic, name: user, writers: handler}"}, staysLocked: true},
		"another constraint":        {appliedLater: []string{"{kind: unique, name: key, topic: user, value: key}"}, staysLocked: true},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *testcluster.Node) {
				must(t, appendChange(t, n, "ann", "a"))
				killed := first(append(c.resources, numericEmail)...).connect(t, n)
				must(t, killed.apply(nil))
				killed.kill()
				expectLocked(t, n, true)
				for _, r := range c.appliedLater {
					apply(t, n, r)
				}

				p := first(slices.Concat(c.resources, c.declaredLater, []string{numericEmail})...).connect(t, n)
				must(t, p.apply(nil))
				p.attach()
				expectError(t, p.awaitReady(), errs.Invalid, "unique email was withdrawn")
				expectLocked(t, n, c.staysLocked)
				first(append(c.resources, exactEmail)...).start(t, n).expectDuplicate("bob", "a")
			})
		})
	}
}
