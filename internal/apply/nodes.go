package apply

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Nodes provides access to the nodes that run resources. Each has its own secrets and network connectivity, so each
// must be checked.
type Nodes interface {
	// Peers returns the IDs of the other nodes.
	Peers() []string
	// Sender returns the function that sends requests to another node.
	Sender(node string) peer.Sender
}

// defaultTimeout is how long an apply is assumed to have if its caller sets no deadline.
const defaultTimeout = 10 * time.Second

// checkDeadline returns the time by which all nodes must have checked their external systems. It leaves time for the
// rest of the apply, so that the caller learns which system was slow.
func checkDeadline(ctx context.Context) time.Time {
	deadline, limited := ctx.Deadline()
	if !limited {
		deadline = time.Now().Add(defaultTimeout)
	}
	return deadline.Add(-min(time.Until(deadline)*2/5, 4*time.Second))
}

// checkTimeout returns how long an external system may take, if the node's result is due at the deadline.
func checkTimeout(deadline time.Time) time.Duration {
	left := time.Until(deadline)
	return max(left-min(left/6, time.Second), time.Millisecond)
}

// methodCheck is the peer method that checks whether a resource would currently work on a node.
var methodCheck = peer.NewMethod[json.RawMessage, outcome]("resources.try")

// checkRequest is the body of methodCheck.
type checkRequest struct {
	resource.Resource
	Timeout time.Duration `json:"check_timeout,omitempty"`
	// Elapsed is the time since the first check of the apply.
	Elapsed time.Duration `json:"check_elapsed,omitempty"`
}

// outcome is the result of one node's check. Code is empty on success.
type outcome struct {
	Code    errs.Code `json:"code,omitempty"`
	Message string    `json:"message,omitempty"`
	Notes   string    `json:"notes,omitempty"` // notes for the operator, one per line
	Slow    bool      `json:"slow,omitempty"`  // the external system did not respond in time

	unreachable bool // the node did not respond
}

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodConfirm.Handle(mux, func(ctx context.Context, _ peer.Empty) (peer.Empty, error) {
		return peer.Empty{}, s.store.Refresh(ctx)
	})
	methodCheck.Handle(mux, func(ctx context.Context, body json.RawMessage) (outcome, error) {
		var r checkRequest
		if err := json.Unmarshal(body, &r); err != nil || len(r.Versions) == 0 { // it may be from a later version
			return outcome{}, errs.New(errs.Unsupported, "this node cannot parse the resource: %w", err)
		}
		ctx = login.WithRequestStart(ctx, time.Now().Add(-r.Elapsed))
		return s.connectivity.checkLocal(ctx, &r.Resource, nil, r.Timeout), nil
	})
}

// checkLocal checks a resource on this node. by is the schema view to use, or nil for the current one. It returns
// before the caller's deadline even if a driver ignores the timeout, or the caller would see an unknown outcome.
func (cn *connectivity) checkLocal(
	ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration,
) outcome {
	var overdue <-chan time.Time
	if deadline, limited := ctx.Deadline(); limited {
		overdue = time.After((timeout + time.Until(deadline)) / 2)
	}
	done := make(chan outcome, 1)
	go func() { done <- cn.runCheck(ctx, r, by, timeout) }()
	select {
	case o := <-done:
		return o
	case <-overdue:
		return outcome{Code: errs.Unavailable, Message: "the check timed out; verify the address and the TLS settings", Slow: true}
	}
}

// runCheck is like checkLocal, but waits for the driver. It has nothing to report for an unknown kind.
func (cn *connectivity) runCheck(
	ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration,
) (o outcome) {
	k, is := cn.checkers[r.Kind].(connectorChecker)
	if !is { // the request is from a later version
		return outcome{}
	}
	deadline := time.Now().Add(timeout)
	var notes []string
	err := errs.Guard(func() (err error) {
		notes, err = k.try(ctx, r, by, timeout)
		return err
	})
	errs.LogPanic(cn.logger.With(r.Kind, r.Name), err)
	if o.Notes = strings.Join(notes, "\n"); err != nil {
		// driver errors can span several lines
		o.Code, o.Message = errs.CodeOf(err), strings.Join(strings.Fields(err.Error()), " ")
		o.Slow = o.Code != errs.Invalid && (subscription.IsTimeout(err) || !time.Now().Before(deadline))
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

// nodesFor returns the IDs of the nodes on which a resource must be checked. For a SQLite sink, this is the node that
// stores the file. For a resource that connects to an external system, it is every node, because any node can become a
// shard's leader. Otherwise it is this node.
func (cn *connectivity) nodesFor(a *connectivityCheck) ([]string, error) {
	all := append([]string{cn.self}, cn.nodes.Peers()...)
	if a.fileNode != nil {
		return ownerOf(*a.fileNode, all)
	}
	if a.IsExternal() {
		return all, nil
	}
	return all[:1], nil
}

// ownerOf returns the node that stores a SQLite file. The name may be omitted in a single-node cluster.
func ownerOf(name string, all []string) ([]string, error) {
	switch {
	case slices.Contains(all, name):
		return []string{name}, nil
	case name == "" && len(all) == 1:
		return all, nil
	}
	slices.Sort(all)
	return nil, errs.New(errs.Invalid, "node_id is %q; it must be the node that stores the sink's SQLite file, one of: %s",
		name, strings.Join(all, ", "))
}

// checkOnNodes checks a resource concurrently on every node that may run it.
func (cn *connectivity) checkOnNodes(
	ctx context.Context, a *connectivityCheck, by event.SchemaView, deadline time.Time,
) ([]*finding, error) {
	nodes, err := cn.nodesFor(a)
	if err != nil {
		return nil, err
	}
	r := a.New
	r.Versions = r.Versions[len(r.Versions)-1:]
	found := make([]outcome, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			if node == cn.self {
				found[i] = cn.checkLocal(ctx, &r, by, checkTimeout(deadline))
				return
			}
			found[i] = cn.checkRemote(ctx, node, &r, deadline)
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

// checkRemote checks a resource on another node. A node that is still starting counts as unreachable.
func (cn *connectivity) checkRemote(ctx context.Context, node string, r *resource.Resource, deadline time.Time) outcome {
	body, err := json.Marshal(checkRequest{*r, checkTimeout(deadline), time.Since(login.RequestStart(ctx))})
	if err != nil {
		return outcome{Code: errs.Internal, Message: err.Error()}
	}
	o, err := methodCheck.Send(ctx, cn.nodes.Sender(node).WithTimeout(time.Until(deadline)), body)
	if err != nil {
		return outcome{unreachable: true}
	}
	return o
}
