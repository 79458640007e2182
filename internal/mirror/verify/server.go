package verify

import (
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store holds the resources. The meta group implements it.
type Store interface {
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	Resource(kind, name string) (resource.Resource, bool)
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
}

// Sources provides access to the sources of the whole cluster.
type Sources interface {
	ListSources(context.Context, *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error)
	// Drain waits until a source has committed every change that was made upstream before the call.
	Drain(ctx context.Context, name string) error
}

// Subscriptions provides access to the subscriptions of the whole cluster.
type Subscriptions interface {
	ListSubscriptions(context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error)
	WaitForSubscription(context.Context, *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error)
}

// Options holds the dependencies of a Server.
type Options struct {
	Store         Store
	Sources       Sources
	Subscriptions Subscriptions
	// OpenSource connects to the database of a source.
	OpenSource func(ctx context.Context, r *resource.Resource, s *resource.Source) (tabledef.SourceReader, error)
	// OpenMirror connects to the target of the subscription with the given ID.
	OpenMirror func(ctx context.Context, id string, s *resource.Subscription) (tabledef.RowReader, error)
	// IsLocalNode reports whether this node stores the SQLite files that are assigned to the given node ID.
	IsLocalNode func(node string) bool
	// CallPeers sends a request to all other nodes.
	CallPeers peer.Broadcaster
	Logger    *slog.Logger
}

const (
	// maxRuns limits the comparisons in progress on a node, and thereby their memory and connections.
	maxRuns = 2
	// pollTimeout is how long a call waits for a run to finish before it returns the progress.
	pollTimeout = 500 * time.Millisecond
	// idleTimeout is how long a run and its result outlive the last poll.
	idleTimeout = time.Minute
)

// Server serves VerifySubscription. A run executes on the node that receives the first call or, for a SQLite target, on
// the node that stores the file. Any node can be polled.
type Server struct {
	opts    Options
	workers sync.WaitGroup

	mu     sync.Mutex
	runs   map[string]*run
	active int
	closed bool
}

// run is a comparison in progress, or its result.
type run struct {
	id, subscription string
	report           report
	cancel           context.CancelCauseFunc
	expiry           *time.Timer
	done             chan struct{}
	err              error // set before done is closed
}

// NewServer returns a Server. The caller must close it.
func NewServer(o Options) *Server { return &Server{opts: o, runs: map[string]*run{}} }

var (
	errCanceled = errs.New(errs.Unavailable, "the verification was canceled")
	errClosed   = errs.New(errs.Unavailable, "the node that runs the verification is shutting down; verify again")
)

// Close cancels all runs and waits until they have released their connections.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	for _, r := range s.runs {
		r.expiry.Stop()
		r.cancel(errClosed)
	}
	s.mu.Unlock()
	s.workers.Wait()
}

// VerifySubscription starts, polls or cancels a run.
func (s *Server) VerifySubscription(
	ctx context.Context, q *gestav1.VerifySubscriptionRequest,
) (*gestav1.VerifySubscriptionResponse, error) {
	if q.GetCancel() && q.GetRun() == "" {
		return nil, errs.New(errs.Invalid, "cancel requires the ID of a run").With("field", "run")
	}
	if response, err := s.serve(ctx, q); response != nil || err != nil {
		return response, err
	}
	return s.forward(ctx, q)
}

// forward sends a request to the other nodes, and returns the response of the one that is responsible for it.
func (s *Server) forward(
	ctx context.Context, q *gestav1.VerifySubscriptionRequest,
) (*gestav1.VerifySubscriptionResponse, error) {
	failure := errs.New(errs.NotFound, "run %.80q of subscription %.80q not found: it has expired, or its node has "+
		"restarted; verify again", q.GetRun(), q.GetName()).With("field", "run")
	if q.GetRun() == "" {
		failure = errs.New(errs.Unavailable, "the node that stores the SQLite file of subscription %s is unreachable "+
			"or still starting; retry", q.GetName())
	}
	var err error = failure
	for _, a := range methodVerify.Broadcast(ctx, s.opts.CallPeers, q) {
		switch errs.CodeOf(a.Err) {
		case errs.Unsupported: // a node that is starting has yet to register the method
		case errs.Unavailable, errs.UnknownOutcome: // may come from an unrelated node, so any other result has priority
			if err == error(failure) {
				err = errs.New(errs.Unavailable, "%w", a.Err)
			}
		default:
			if a.Err != nil {
				err = a.Err
			} else if proto.Size(a.Response) > 0 {
				return a.Response, nil
			}
		}
	}
	return nil, err
}

// methodVerify is the peer method that forwards a request. The response is empty if the node is not responsible for it.
var methodVerify = peer.NewMethod[*gestav1.VerifySubscriptionRequest, *gestav1.VerifySubscriptionResponse](gestav1.Subscriptions_VerifySubscription_FullMethodName)

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) { methodVerify.Handle(mux, s.serve) }

// serve handles a request on this node. It returns neither a response nor an error if another node is responsible.
func (s *Server) serve(
	ctx context.Context, q *gestav1.VerifySubscriptionRequest,
) (*gestav1.VerifySubscriptionResponse, error) {
	if q.GetRun() == "" {
		m, err := s.findMirror(ctx, q.GetName())
		if err != nil || m.spec.To.SQLite != nil && !s.opts.IsLocalNode(m.spec.To.SQLite.NodeID) {
			return nil, err
		}
		r, err := s.start(m, q.GetTables())
		if err != nil {
			return nil, err
		}
		return r.poll(ctx)
	}
	s.mu.Lock()
	r := s.runs[q.GetRun()]
	s.mu.Unlock()
	if r == nil || r.subscription != q.GetName() {
		return nil, nil
	}
	if r.expiry.Reset(idleTimeout); q.GetCancel() {
		r.cancel(errCanceled)
	}
	return r.poll(ctx)
}

// start starts a run in the background.
func (s *Server) start(m *mirror, tables []string) (*run, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return nil, errClosed
	case s.active == maxRuns:
		return nil, errs.New(errs.Busy, "this node is already running %d verifications; wait for one to finish", maxRuns)
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	r := &run{id: strings.ToLower(rand.Text()), subscription: m.Name, cancel: cancel, done: make(chan struct{})}
	r.expiry = time.AfterFunc(idleTimeout, func() {
		cancel(errCanceled)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.runs, r.id)
	})
	s.runs[r.id] = r
	s.active++
	s.workers.Go(func() {
		defer close(r.done)
		r.err = errs.Guard(func() error { return s.compare(ctx, m, tables, &r.report) })
		errs.LogPanic(s.opts.Logger, r.err)
		if ctx.Err() != nil {
			r.err = context.Cause(ctx)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.active--
	})
	return r, nil
}

// poll waits briefly for the run to finish, and returns its progress or result.
func (r *run) poll(ctx context.Context) (*gestav1.VerifySubscriptionResponse, error) {
	wait := pollTimeout
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case <-r.done:
	case <-ctx.Done():
		return &gestav1.VerifySubscriptionResponse{Run: r.id, State: Running, Tables: r.report.tables()}, nil
	}
	response := &gestav1.VerifySubscriptionResponse{Run: r.id, State: Canceled, Tables: r.report.tables()}
	switch r.err {
	case nil:
		response.State = verdict(response.GetTables())
	case errCanceled:
	default:
		return nil, r.err
	}
	return response, nil
}
