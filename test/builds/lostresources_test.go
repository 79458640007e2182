package builds

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const mailSubscription = "{kind: subscription, name: mail, topic: user, from: start}"

func TestResumeReportsLostResources(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(emailView, foldedEmail, mailSubscription).start(t, n).resume(n)
		expectMessage(t, p.warnings, "")
		apply(t, n, exactEmail) // a newer definition is not a loss
		p = p.resume(n)
		expectMessage(t, p.warnings, "")

		older := testcluster.StartNode(t, nodeOptions...)
		stop(first(exactEmail).start(t, older), older)
		p = p.resume(older)
		for _, name := range []string{"unique email", "subscription mail"} {
			expectMessage(t, p.warnings, "without its definition of "+name)
		}
	})
}

func TestNewClusterGetsAFullStart(t *testing.T) {
	for _, refold := range []bool{false, true} {
		onNode(t, func(t *testing.T, n *testcluster.Node) {
			b := first(emailView, foldedEmail, mailSubscription)
			p := b.start(t, n)
			empty := testcluster.NewNode(t, testcluster.DefaultConfig(t), nodeOptions...)
			empty.Config.Refold = refold
			empty.Start()
			expectNoChange(t, empty, func() {
				expectError(t, b.connect(t, empty).tryAttach(true), errs.Unavailable, "lacks the topics")
			})
			web := b.asWebTier().connect(t, empty)
			must(t, web.apply(&p.tables))

			p = p.resume(empty)
			if len(p.warnings) != 1 {
				t.Errorf("got the warnings %q, want one about the full start", p.warnings)
			}
			must(t, p.change("ann", "a"))
			p.expectDuplicate("bob", "A")
			p.expectRows(empty, fresh, "email:a")
			if _, exists := empty.Host().Meta().Resource("subscription", "mail"); !exists {
				t.Error("the subscription was not applied")
			}
			must(t, web.awaitReady())
			expectNoChange(t, empty, func() { expectMessage(t, b.start(t, empty).warnings, "") })
		})
	}
}

func TestReconnectingHandlerWaitsForItsConstraint(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		var isLagging atomic.Bool
		isLagging.Store(true)
		lag := node.WithWorkerFault(func(_, activity string) error {
			if isLagging.Load() && activity == "recording a schema change" {
				return errors.New("injected")
			}
			return nil
		})
		empty := testcluster.StartNode(t, append(slices.Clone(nodeOptions), lag)...)
		tables := first(exactEmail).start(t, n).tables
		p := first(exactEmail).connect(t, empty)
		expectError(t, p.apply(&tables), errs.Unavailable, "has not confirmed")
		expectError(t, p.tryAttach(true), errs.Unavailable, "has not confirmed")
		isLagging.Store(false)
		empty.Await("the handler attaches", func() bool { return p.tryAttach(true) == nil })
		must(t, p.change("ann", "a"))
		p.expectDuplicate("bob", "a")
	})
}

func TestResumeRespectsADeletedTopic(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(exactEmail, mailSubscription).start(t, n)
		must(t, p.change("ann", "a"))
		stop(p, n)
		must(t, n.Client().DeleteResource(t.Context(), "subscription", "mail"))
		n.Await("the topic is deleted", func() bool {
			deleted, err := n.Client().DeleteTopicWithEvents(t.Context(), "user", false)
			return err == nil && deleted.Done
		})
		expectNoChange(t, n, func() {
			next := p.connect(t, n)
			must(t, next.apply(&p.tables))
			expectError(t, next.tryAttach(true), errs.NotFound, "was deleted")
		})
	})
}

// The commands already wait for a handler when the application reconnects, so they are the first that it decides.
func TestResetUnderARunningApplicationAdmitsNoDuplicate(t *testing.T) {
	onCluster(t, func(t *testing.T, empty *testcluster.Cluster) {
		n := testcluster.StartNode(t, nodeOptions...)
		var isReset atomic.Bool
		app := newProgram(t, n.Addr(), usersV1, emailView, exactEmail)
		app.options.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if isReset.Load() && addr == app.options.Addrs[0] {
				addr = empty.Node("n2").Addr()
			}
			return testkit.Dialer(t)(ctx, addr)
		}
		db := app.start(t)
		setEmail(t, db, "ann", "a")
		n.Crash()

		var accepted atomic.Int32
		var callers sync.WaitGroup
		for i := range 12 {
			caller := empty.Nodes()[i%3].PinnedClient()
			callers.Go(func() {
				_, err := usersV1.Send(t.Context(), caller, fmt.Sprint(i), userV1{Email: "a"}, "")
				if err == nil {
					accepted.Add(1)
				} else if client.RejectionOf(err) == nil {
					t.Errorf("got %v, want success or a rejection", err)
				}
			})
		}
		isReset.Store(true)
		callers.Wait()
		if got := accepted.Load(); got != 1 {
			t.Errorf("%d entities have the same address, want 1", got)
		}
		expectQuery(t, db, client.Query{SQL: "select count(*) from users"}, int64(1))
		must(t, db.Close())
		app.start(t)
	})
}
