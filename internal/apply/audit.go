package apply

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// methodConfirm is the peer method that responds once a node has applied all committed changes.
var methodConfirm = peer.NewMethod[peer.Empty, peer.Empty]("resources.confirm")

// confirmTimeout is how long a change of the audit resource waits for the other nodes.
const confirmTimeout = 2 * time.Second

// noteCallerTopics warns if an audit resource lists a topic that does not exist, because it may be misspelled.
func (s *Server) noteCallerTopics(all []*resource.Declaration, resp []*gestav1.ResourceEffect) {
	for i, d := range all {
		a, ok := d.Body.(*resource.Audit)
		if !ok || resp[i].Action == resource.Unchanged {
			continue
		}
		known := s.topicsWith(all)
		for _, name := range a.Callers {
			if !strings.Contains(name, "*") && !known[name] {
				resp[i].Notes = append(resp[i].Notes, missingTopicNote(name, known))
			}
		}
	}
}

// usesCaller reports whether one of a resource's expressions reads the variable caller.
func usesCaller(d *resource.Declaration) bool {
	language := sync.OnceValue(filter.New)
	used := false
	d.Expressions(func(_ string, x resource.Expression) {
		used = used || (strings.Contains(string(x), "caller") && language().Uses(string(x), "caller"))
	})
	return used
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
func (s *Server) confirmAudit(ctx context.Context, effects []*gestav1.ResourceEffect) {
	for _, e := range effects {
		if e.Kind != resource.KindAudit || e.Action == resource.Unchanged {
			continue
		}
		for _, node := range s.awaitPeers(ctx) {
			e.Notes = append(e.Notes, "warning: node "+node+" has not confirmed the change, "+
				"and uses the previous audit settings until it catches up")
		}
	}
}

// awaitPeers waits briefly until the other nodes have applied all changes, and returns those that have not.
func (s *Server) awaitPeers(ctx context.Context) (unconfirmed []string) {
	timeout := min(confirmTimeout, time.Until(checkDeadline(ctx)))
	peers := s.Nodes.Peers()
	unconfirmed = make([]string, len(peers))
	var wg sync.WaitGroup
	for i, node := range peers {
		wg.Go(func() {
			if _, err := methodConfirm.Send(ctx, s.Nodes.Sender(node).WithTimeout(timeout), peer.Empty{}); err != nil {
				unconfirmed[i] = node
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(unconfirmed, func(node string) bool { return node == "" })
}
