// Package healthadmin collects the problems of all members and serves the Problems service.
//
// It asks the members directly, so it needs no quorum. A member that does not answer is itself a problem, because an
// empty list must mean that everything was checked.
package healthadmin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
)

const (
	// checkTimeout limits a node's own checks, and collectTimeout the wait for the other members. A status command must
	// finish within the timeout of a container's health check even if a member hangs.
	checkTimeout   = 2 * time.Second
	collectTimeout = checkTimeout + time.Second/2
	// checkInterval is how often Run evaluates the checks.
	checkInterval = time.Second
)

var methodProblems = peer.NewMethod[peer.Empty, []health.Problem]("health.problems")

// Options configures a Server.
type Options struct {
	Node     string // this node's ID
	Registry *health.Registry
	Others   peer.Broadcaster
	// IsAdmin reports whether a caller may see the names of tokens.
	IsAdmin func(admin.Caller) bool
}

// Server implements the Problems service.
type Server struct {
	gestav1.UnimplementedProblemsServer
	o Options
	// checking admits one evaluation at a time, so that a check that hangs blocks only one goroutine.
	checking chan struct{}
}

// NewServer returns a server that also answers the other members through mux.
func NewServer(o Options, mux *peer.Mux) *Server {
	s := &Server{o: o, checking: make(chan struct{}, 1)}
	methodProblems.Handle(mux, func(ctx context.Context, _ peer.Empty) ([]health.Problem, error) { return s.Local(ctx), nil })
	return s
}

// Run evaluates the checks periodically until ctx is done, so that the registry knows when each condition began.
func (s *Server) Run(ctx context.Context) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.Local(ctx)
		}
	}
}

// Local returns this node's problems. If the checks do not finish in time, that is the only problem.
func (s *Server) Local(ctx context.Context) []health.Problem {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	done := make(chan []health.Problem, 1)
	select {
	case s.checking <- struct{}{}:
		go func() {
			defer func() { <-s.checking }()
			done <- s.o.Registry.Problems()
		}()
	case <-ctx.Done():
	}
	select {
	case problems := <-done:
		return problems
	case <-ctx.Done():
		return []health.Problem{s.unchecked(s.o.Node, fmt.Sprintf("its checks did not finish within %s; it is overloaded or its disk hangs", checkTimeout))}
	}
}

func (s *Server) unchecked(node, reason string) health.Problem {
	return health.Problem{Code: health.NodeUnchecked, Subject: node, Since: s.o.Registry.Now(), Cause: "the problems of node " + node + " are unknown: " + reason}.WithDefaults()
}

// collect returns the problems of all members, unmerged.
func (s *Server) collect(ctx context.Context) (all []health.Problem) {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	add := func(node string, problems ...health.Problem) {
		for _, p := range problems {
			p.Nodes = []string{node}
			all = append(all, p)
		}
	}
	local := make(chan []health.Problem, 1)
	go func() { local <- s.Local(ctx) }()
	results := methodProblems.Broadcast(ctx, s.o.Others, peer.Empty{})
	add(s.o.Node, <-local...)
	for _, r := range results {
		add(r.Node, r.Response...)
	}
	for _, r := range results {
		isDown := func(p health.Problem) bool { return p.Code == health.NodeDown && p.Subject == r.Node }
		switch {
		case r.Err == nil || slices.ContainsFunc(all, isDown):
		case errs.CodeOf(r.Err) == errs.Unsupported:
			add(s.o.Node, s.unchecked(r.Node, "it is still starting"))
		default:
			add(s.o.Node, s.unchecked(r.Node, "it did not answer: "+r.Err.Error()))
		}
	}
	return all
}

// ListProblems returns the merged problems of all members. The gateway resolves the sensitive parts of their causes.
func (s *Server) ListProblems(ctx context.Context, _ *gestav1.ListProblemsRequest) (*gestav1.ListProblemsResponse, error) {
	problems := s.collect(ctx)
	if !s.o.IsAdmin(admin.CallerOf(ctx)) {
		for i, p := range problems {
			if p.Code == health.TokenExpiring {
				problems[i].Subject = ""
			}
		}
	}
	list := &gestav1.ListProblemsResponse{}
	for _, p := range health.Merge(problems) {
		list.Problems = append(list.Problems, &gestav1.ClusterProblem{
			Code: string(p.Code), Severity: string(p.Severity), Kind: p.Code.Definition().Kind, Subject: p.Subject,
			Since: timestamppb.New(p.Since), Cause: p.Cause, Remedy: p.Remedy, Nodes: p.Nodes,
		})
	}
	return list, nil
}
