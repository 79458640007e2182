package query

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// A query that reads a view which this node has not built, or which is stalled here, is sent to the other nodes in turn,
// until one answers it. That node authorizes and runs the whole statement, so it reads all views at one position. It never
// forwards the query again. If no node can answer, the query waits for the view, and asks again at intervals. A query that
// lacks the disk space for its temporary files is forwarded too, but does not wait.
//
// The query's own error is part of the response. An error of the call means only that the peer cannot answer, for example
// because its view is stalled too, or because it maintains no views.

const (
	// maxForwardedBytes limits a forwarded result, which is sent as one message.
	maxForwardedBytes = 4 * limits.MiB
	// forwardInterval is how long a query waits for its views before it asks the other nodes again.
	forwardInterval = 500 * time.Millisecond
	// finalWait is the time before its deadline in which a query only waits, so that its error names the view.
	finalWait = 2 * time.Second
)

// Cluster connects an Engine to those of the other nodes.
type Cluster interface {
	// Connected returns the other nodes that are reachable.
	Connected() []peer.Sender
	// RulesIndex identifies the resources and the access control state that this node has.
	RulesIndex() uint64
	// AwaitRules waits until this node enforces at least the state that another node's RulesIndex identifies.
	AwaitRules(ctx context.Context, index uint64) error
}

var methodForward = peer.NewMethod[forwardedQuery, forwardedResult]("views/query")

var (
	errUnbuilt       = errs.New(errs.Unavailable, "this node has not built a view of the query")
	errStalled       = errs.New(errs.Unavailable, "a view of the query is stalled on this node")
	errForwardedSize = errs.New(errs.TooLarge, "the result is too large to be forwarded")
	// errUseAnotherNode makes a client retry elsewhere. Unlike a build, a stall may last until an operator intervenes.
	errUseAnotherNode = errs.New(errs.Unavailable, "%v, and %v; use another node", errStalled, errForwardedSize)
)

// forwarding is a query's part in forwarding.
type forwarding struct {
	// request is what to forward. It is nil if the query must be answered on this node.
	request *gestav1.QueryRequest
	// notBefore is when the other nodes may be asked again.
	notBefore time.Time
	// fromPeer is set if another node has forwarded the query.
	fromPeer bool
}

// isForwardable reports whether another node may answer a query. A stale one asks for what this node has.
func isForwardable(in *gestav1.QueryRequest) bool { return !in.GetStale() && !in.GetFollow() }

// allowForwarding lets other nodes answer a client's query, or the executions of its live query.
func (q *request) allowForwarding(in *gestav1.QueryRequest) {
	if q.stale {
		return
	}
	q.forwarding.request = in
	if q.follow {
		first := proto.CloneOf(in)
		first.Follow = false
		q.forwarding.request = first
		q.repetition = proto.CloneOf(first)
		q.repetition.After = ""
	}
}

// mayGiveUp reports whether another node is to answer the query if this one cannot.
func (q *request) mayGiveUp() bool {
	if q.running { // the execution may be shared; see forwardIfStalled
		return false
	}
	f := &q.forwarding
	return f.fromPeer || (f.request != nil && !time.Now().Before(f.notBefore) && len(q.Cluster.Connected()) > 0)
}

// checkBuilt returns errUnbuilt if the query is not to wait for the build of one of its views.
func (x *execution) checkBuilt() error {
	isBuilding := func(t *tables.Entry) bool { return !t.IsBuilt() }
	if slices.ContainsFunc(x.statement.views, isBuilding) && x.mayGiveUp() {
		return errUnbuilt
	}
	return nil
}

// beforeWait implements view.Request.BeforeWait.
func (x *execution) beforeWait(stalled bool) error {
	if x.Views.Catalog() != x.catalog { // the statement's names may now refer to other tables
		return errRestart
	}
	if err := x.checkBuilt(); err != nil || !stalled {
		return err
	}
	return x.onStall()
}

// onStall returns errStalled if the query is not to wait for a stalled view.
func (q *request) onStall() error {
	if q.mayGiveUp() {
		return errStalled
	}
	return nil
}

// needsPeer reports whether a query that has failed with err is to be forwarded.
func (x *execution) needsPeer(err error) bool {
	if x.forwarding.fromPeer || x.sent {
		return false
	}
	return errors.Is(err, errUnbuilt) || errors.Is(err, errStalled) || errs.CodeOf(err) == errs.NoSpace && x.mayGiveUp()
}

// forward calls askPeers. If there is no answer, it decides whether and when to ask again.
func (q *request) forward(ctx, wait context.Context) (*forwardedResult, error) {
	f := &q.forwarding
	result, err := q.askPeers(ctx, f.request)
	if result != nil {
		return result, nil
	}
	f.notBefore = time.Now().Add(forwardInterval)
	if deadline, _ := wait.Deadline(); err != nil || deadline.Sub(f.notBefore) < finalWait {
		f.request = nil
	}
	return nil, err
}

// askPeers returns the answer of another node, or nil if there is none. An error means that there will never be one.
func (q *request) askPeers(ctx context.Context, request *gestav1.QueryRequest) (*forwardedResult, error) {
	encoded, err := proto.Marshal(request)
	if err != nil { // it has invalid UTF-8, which only this node can receive
		return nil, err
	}
	forwarded := forwardedQuery{Request: encoded, Caller: forwardedCallerOf(q.caller), Rules: q.Cluster.RulesIndex()}
	ctx, cancel := context.WithTimeout(ctx, 2*q.Limits.Time+finalWait) // beyond the peer's limits to wait and to run
	defer cancel()
	peers := q.Cluster.Connected()
	first := q.forwards.Add(1) // spreads the load
	for i := range uint64(len(peers)) {
		result, err := methodForward.Send(ctx, peers[(first+i)%uint64(len(peers))], forwarded)
		if err == nil {
			return &result, nil
		}
		if errs.CodeOf(err) == errs.TooLarge {
			return nil, errForwardedSize
		}
	}
	return nil, nil
}

// relay passes another node's answer to the caller.
func (q *request) relay(ctx context.Context, result *forwardedResult, send func(*gestav1.QueryResponse) error) error {
	if result.Failure != nil {
		return result.Failure.err()
	}
	if len(result.Parts) > 1 { // a client that stops reading keeps them in memory
		select {
		case q.relaying <- struct{}{}:
			defer func() { <-q.relaying }()
		default:
			return q.errTooManyLong()
		}
	}
	for _, encoded := range result.Parts {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		part := &gestav1.QueryResponse{}
		if err := proto.Unmarshal(encoded, part); err != nil {
			return errs.New(errs.Internal, "cannot decode the result from another node: %w", err)
		}
		if err := send(part); err != nil {
			return err
		}
	}
	return nil
}

// ServePeers registers the handler for the queries that other nodes forward.
func (e *Engine) ServePeers(mux *peer.Mux) { methodForward.Handle(mux, e.answerPeer) }

func (e *Engine) answerPeer(ctx context.Context, in forwardedQuery) (result forwardedResult, err error) {
	request := &gestav1.QueryRequest{}
	if err := proto.Unmarshal(in.Request, request); err != nil {
		return result, err
	}
	if hasNewerOption := len(request.ProtoReflect().GetUnknown()) > 0; hasNewerOption || !isForwardable(request) {
		return result, errs.New(errs.Unsupported, "this node does not support an option of the forwarded query")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.open, cancel)()
	// Otherwise, a new token could be refused here, or a rule that the forwarding node has deleted could still apply.
	refresh, cancelRefresh := context.WithTimeout(ctx, refreshTimeout)
	defer cancelRefresh()
	if err := e.Cluster.AwaitRules(refresh, in.Rules); err != nil {
		return result, err
	}
	result.Parts, err = e.runForPeer(ctx, in.Caller.caller(), request)
	if err == nil || ctx.Err() != nil || concernsThisNode(err) {
		return result, err
	}
	return forwardedResult{Failure: forwardedErrorOf(err)}, nil
}

// runForPeer authorizes and runs a forwarded query, and returns the parts of its result.
func (e *Engine) runForPeer(ctx context.Context, caller gateway.Caller, in *gestav1.QueryRequest) (parts [][]byte, err error) {
	if err := e.Gateway.Allow(caller, authz.Discover, nil); err != nil {
		return nil, err
	}
	q, err := e.newRequest(ctx, caller, in)
	if err != nil {
		return nil, err
	}
	q.forwarding.fromPeer = true
	size := 0
	_, err = q.run(ctx, func(part *gestav1.QueryResponse) error {
		size += proto.Size(part)
		if size > maxForwardedBytes {
			return errForwardedSize
		}
		encoded, err := proto.Marshal(part)
		parts = append(parts, encoded)
		return err
	})
	return parts, err
}

// concernsThisNode reports whether a query that has failed here may succeed on another node.
func concernsThisNode(err error) bool {
	switch e := errs.As(err); e.Code {
	case errs.Busy, errs.NoLeader, errs.NoSpace:
		return true
	case errs.Unavailable:
		return errors.Is(err, errUnbuilt) || errors.Is(err, errStalled) || e.Details["reason"] == "draining"
	}
	return errors.Is(err, errForwardedSize)
}
