package apply

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// auditChecker is the checker of the audit resource.
type auditChecker struct {
	baseChecker
	nodes Nodes
}

// methodConfirm is the peer method that responds once a node has applied all committed changes.
var methodConfirm = peer.NewMethod[peer.Empty, peer.Empty]("resources.confirm")

// confirmTimeout is how long a change of the audit resource waits for the other nodes.
const confirmTimeout = 2 * time.Second

// noteCallerTopics warns if an audit resource lists a topic that does not exist, because it may be misspelled.
func (*auditChecker) noteCallerTopics(_ context.Context, p *plan) {
	for c, a := range modified[*resource.Audit](p) {
		known := p.topics()
		for _, name := range a.Callers {
			if !strings.Contains(name, "*") && !known[name] {
				c.note(missingTopicNote(name, known))
			}
		}
	}
}

// auditChanges reports stored changes to the audit log.
func auditChanges(ctx context.Context, effects []resource.Effect) {
	for i := range effects {
		if e := &effects[i]; e.Action != resource.Unchanged {
			audit.RecordChange(ctx, e.Old, &e.New)
		}
	}
}

// confirmAudit waits until the other nodes have applied a changed audit resource, and names those that have not.
func (ac *auditChecker) confirmAudit(ctx context.Context, p *plan) {
	for c := range modified[*resource.Audit](p) {
		for _, node := range awaitPeers(ctx, ac.nodes) {
			c.note("warning: node " + node + " has not confirmed the change, " +
				"and uses the previous audit settings until it catches up")
		}
	}
}

func (ac *auditChecker) delete(ctx context.Context, d *deletion) error {
	defer awaitPeers(ctx, ac.nodes)
	return d.deleteByName(ctx)
}

// awaitPeers waits briefly until the other nodes have applied all changes, and returns those that have not.
func awaitPeers(ctx context.Context, nodes Nodes) (unconfirmed []string) {
	timeout := min(confirmTimeout, time.Until(checkDeadline(ctx)))
	peers := nodes.Peers()
	unconfirmed = make([]string, len(peers))
	var wg sync.WaitGroup
	for i, node := range peers {
		wg.Go(func() {
			if _, err := methodConfirm.Send(ctx, nodes.Sender(node).WithTimeout(timeout), peer.Empty{}); err != nil {
				unconfirmed[i] = node
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(unconfirmed, func(node string) bool { return node == "" })
}
