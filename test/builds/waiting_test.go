package builds

import (
	"fmt"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

// storeUsers has the first build create the entities u0, u1 and so on in one commit, which no batch can divide.
func storeUsers(t *testing.T, n *testcluster.Node, count int) {
	p := first().start(t, n)
	q := &gestav1.TransactRequest{}
	for i := range count {
		payload := &gestav1.Payload{ContentType: "application/json", Data: fmt.Appendf(nil, `{"email":"%d"}`, i)}
		q.Commands = append(q.Commands,
			&gestav1.TransactionCommand{Kind: "user", Key: fmt.Sprint("u", i), Command: "Change", Payload: payload})
	}
	_, err := gestav1.NewEntitiesClient(p.conn).Transact(p.ctx, q)
	must(t, err)
	stop(p, n)
}

// attachLate starts a build whose handler attaches only after the first attempts to get its states have failed.
func (b build) attachLate(t *testing.T, n *testcluster.Node) *process {
	p := b.connect(t, n)
	must(t, p.apply(nil))
	<-time.After(900 * time.Millisecond) // in virtual time
	p.attach()
	return p
}

// One batch takes several times the stall threshold.
func TestStartWaitsWhileStatesAreFolded(t *testing.T) {
	for name, resource := range map[string]string{"view": nickView, "constraint": exactEmail} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *testcluster.Node) {
				storeUsers(t, n, 32)
				p := second(resource).slowly().attachLate(t, n)
				must(t, p.awaitReady())
				expectMessage(t, p.warnings, "")
				for _, wait := range p.waits {
					if strings.Contains(wait, "handler") || strings.Contains(wait, "no progress") {
						t.Fatalf("got the report %q, want only progress", wait)
					}
				}
			})
		})
	}
}

// Four of these folds at once would exceed the timeout of a task in every attempt. The node has the default stall
// threshold, because the handler must first finish the tasks that have timed out.
func TestStartWaitsForLongFolds(t *testing.T) {
	for name, resource := range map[string]string{"view": nickView, "constraint": exactEmail} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				n := testcluster.StartNode(t, node.WithViews(viewnode.Start))
				storeUsers(t, n, 16)
				b := second(resource)
				b.delay = 4 * time.Second
				must(t, b.attachLate(t, n).awaitReady())
			})
		})
	}
}

func TestHungHandlerFailsAStart(t *testing.T) {
	for name, resource := range map[string]string{"view users": nickView, "unique email": exactEmail} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *testcluster.Node) {
				storeUsers(t, n, 32)
				b := second(resource)
				b.delay = time.Hour
				expectError(t, b.attachLate(t, n).awaitReady(), errs.Invalid, name)
			})
		})
	}
}

// Each retry of the batch folds the other entities again, which is not progress.
func TestBatchThatAlwaysFailsFailsAStart(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		storeUsers(t, n, 8)
		b := second(nickView).slowly()
		b.misdeclares = "u7"
		expectError(t, b.attachLate(t, n).awaitReady(), errs.Invalid, "view users")
	})
}

func TestStartWaitsForAViewThatWasUsedBefore(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		stop(second(nickView).start(t, n), n)
		storeUsers(t, n, 32)
		b := second(nickView)
		b.delay = time.Second // the old table and its replacement each have four tasks in flight, which time out after 10 s
		p := b.attachLate(t, n)
		must(t, p.awaitReady())
		expectMessage(t, p.warnings, "")
	})
}
