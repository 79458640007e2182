package apply

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Nodes provides access to the nodes that run resources. Each has its own secrets and network connectivity, so each
// must be checked.
type Nodes interface {
	// For returns the nodes that may run a *resource.Subscription or *resource.Source. It returns an Invalid error if
	// the resource names no existing node.
	For(body any) ([]string, error)
	// Sender returns the function that sends requests to another node.
	Sender(node string) peer.Sender
}

// methodTry is the peer method that checks whether a resource would currently work on a node.
var methodTry = peer.NewMethod[resource.Resource, outcome]("resources.try")

// outcome is the result of one node's check. Code is empty on success.
type outcome struct {
	Code    errs.Code `json:"code,omitempty"`
	Message string    `json:"message,omitempty"`
	Notes   string    `json:"notes,omitempty"` // notes for the operator, one per line

	unreachable bool // the node did not respond
}

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodTry.Handle(mux, func(ctx context.Context, r resource.Resource) (outcome, error) {
		if len(r.Versions) == 0 {
			return outcome{}, errs.New(errs.Unsupported, "this node cannot parse the resource: it has no version")
		}
		return s.tryLocal(ctx, &r, nil), nil
	})
}

// tryLocal checks a resource on this node. by is the schema view to use, or nil for the current one.
func (s *Server) tryLocal(ctx context.Context, r *resource.Resource, by event.Reading) (o outcome) {
	var notes []string
	err := errs.Guard(func() (err error) {
		notes, err = s.Try(ctx, r, by)
		return err
	})
	if o.Notes = strings.Join(notes, "\n"); err != nil {
		// driver errors can span several lines
		o.Code, o.Message = errs.CodeOf(err), strings.Join(strings.Fields(err.Error()), " ")
	}
	return o
}

// finding is an outcome that one or more nodes share.
type finding struct {
	outcome
	nodes []string // nil if all nodes reported it
}

// String describes the finding for the operator, naming the nodes unless all of them reported it.
func (f *finding) String() string {
	switch {
	case f.unreachable:
		return "node " + strings.Join(f.nodes, ", ") + " is unreachable, so the resource was not checked there"
	case len(f.nodes) == 0:
		return f.Message
	}
	return "on node " + strings.Join(f.nodes, ", ") + ": " + f.Message
}

// tryNodes checks a resource concurrently on every node that may run it.
func (s *Server) tryNodes(ctx context.Context, body any, r resource.Resource, by event.Reading) ([]*finding, error) {
	nodes, err := s.Nodes.For(body)
	if err != nil {
		return nil, err
	}
	r.Versions = r.Versions[len(r.Versions)-1:]
	found := make([]outcome, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			if node == s.Self {
				found[i] = s.tryLocal(ctx, &r, by)
				return
			}
			found[i] = s.tryRemote(ctx, node, &r)
		})
	}
	wg.Wait()
	return groupOutcomes(nodes, found), nil
}

// groupOutcomes groups the nodes by outcome, and omits those with nothing to report.
func groupOutcomes(nodes []string, found []outcome) (all []*finding) {
	for i, o := range found {
		if o == (outcome{}) {
			continue
		}
		same := slices.IndexFunc(all, func(f *finding) bool { return f.outcome == o })
		if same < 0 {
			same, all = len(all), append(all, &finding{outcome: o})
		}
		all[same].nodes = append(all[same].nodes, nodes[i])
	}
	if len(all) == 1 && len(all[0].nodes) == len(nodes) && !all[0].unreachable {
		all[0].nodes = nil
	}
	return all
}

// tryRemote checks a resource on another node. It ignores nodes of older versions, which lack the method.
func (s *Server) tryRemote(ctx context.Context, node string, r *resource.Resource) outcome {
	o, err := methodTry.Send(ctx, s.Nodes.Sender(node), *r)
	if err != nil && errs.CodeOf(err) != errs.Unsupported {
		return outcome{unreachable: true}
	}
	return o
}
